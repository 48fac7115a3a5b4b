//! Reviews the requests and choices that a run has made between the start of the lost period and its recovery.
//!
//! Workers may have continued the run on the restored store in that time, without the guards of a recovery. The journal
//! does not show where the restore was, so any entry of the period may be from that time.

use super::{paths, reviews};
use crate::contract::KeyMemory;
use crate::decide::key_expiry::is_forgotten;
use crate::decide::{Next, Situation};
use crate::definition::NodeSet;
use crate::journal::{CatchUp, ChildReport, Phase, RunPhase};
use crate::recovery::Concern;
use crate::run::CallNumber;

/// Opens the next review about that time, if any.
pub(super) fn review(at: &Situation<'_>, state: &CatchUp) -> Option<Next> {
    reviews::about(at, state, Concern::Twice, unsafe_requests(at, state)).or_else(|| review_choices(at, state))
}

/// Returns the steps whose requests or undos have done harm if the lost execution had sent them too.
fn unsafe_requests(at: &Situation<'_>, state: &CatchUp) -> impl Iterator<Item = &'static str> {
    let has_other_values = results(at, state).any(|call| paths::may_differ(at, state, call));
    state.unguarded_requests.iter().filter_map(move |&(call, phase, sent)| {
        let step = at.run.step(call).filter(|step| super::starts_in_doubt(at, &step.step))?;
        let contract = at.definition.step(&step.step)?;
        let has_expired =
            KeyMemory::of(contract).is_some_and(|memory| is_forgotten(at.run, memory, state.lost.since, sent));
        let has_values = step.inputs.bytes() != b"{}" || !step.needs.is_empty() || !step.consumes.is_empty();
        let may_overwrite = super::may_overwrite(at, contract, || has_values && has_other_values);
        let is_unsafe = !contract.may_be_sent_again() || at.run.claim(call).is_some() || may_overwrite;
        (has_expired || phase == Phase::Forward && is_unsafe).then_some(contract.name)
    })
}

/// Opens one review for all the choices, if the lost execution may have made others.
fn review_choices(at: &Situation<'_>, state: &CatchUp) -> Option<Next> {
    let run = at.run;
    if state.path_reviews > 0 {
        return None;
    }
    if run.phase != RunPhase::Forward {
        let effects = if state.has_unguarded_unwind { at.definition.effects() } else { NodeSet::NONE };
        return reviews::about_nodes(at, state, Concern::Path, effects);
    }
    if run.held.is_some() {
        return None;
    }
    // The run that started this one has checked the inputs only if it was recovering, and it may have ended since.
    let has_other_inputs = state.lost.since < run.started
        && !run.has_checked_start(state.lost)
        && run.is_started_by_the_engine()
        && paths::inputs_matter(at.definition, &run.inputs);
    let sagas = has_other_inputs.then_some(at.definition.name).into_iter().chain(doubtful_children(at, state));
    reviews::about(at, state, Concern::Path, sagas)
        .or_else(|| results(at, state).next().and_then(|_| super::check_path(at, state)))
}

/// Returns the calls that got their results in that time.
fn results(at: &Situation<'_>, state: &CatchUp) -> impl Iterator<Item = CallNumber> {
    let is_unguarded = |call: &CallNumber| at.run.calls[call.0 as usize].settled() <= Some(state.unguarded_entries);
    at.run.untrusted_results().iter().copied().take_while(is_unguarded)
}

/// Returns the children that reported in that time, and may have had other effects. They do not recover themselves.
fn doubtful_children(at: &Situation<'_>, state: &CatchUp) -> impl Iterator<Item = &'static str> {
    let read = results(at, state).filter_map(|call| at.run.step(call)).map(|step| (step, step.output().is_some()));
    let unread = at
        .reports
        .within(state.lost)
        .filter_map(|(call, report)| Some((at.run.step(call)?, matches!(report, ChildReport::Completed { .. }))));
    read.chain(unread).filter_map(|(step, has_completed)| {
        let child = at.definition.child(&step.step).filter(|child| !child.effects().is_empty())?;
        (!has_completed || child.has_several_paths()).then_some(child.name)
    })
}
