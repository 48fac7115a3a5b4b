//! Reviews what a run has done before it knew of the loss.
//!
//! For example, the database is restored at 12:10, and an operator starts the recovery at 12:15. For five minutes, the
//! workers have continued the run without the rules of a recovery, so that work is *unguarded*. The journal does not
//! show where the restore was, so every entry between the start of the lost period and the recovery counts.

use super::{Precondition, divergence, lookups, paths, repeats, reviews};
use crate::contract::{KeyMemory, StepContract};
use crate::decide::Situation;
use crate::decide::attempts::key_expiry::is_forgotten;
use crate::decide::inputs::lost_inputs::starts_in_doubt;
use crate::journal::{CatchUp, ChildReport, Phase, RunPhase, StepState};
use crate::recovery::Concern;
use crate::run::CallNumber;

/// Passes if the unguarded requests and choices were harmless, or a person has reviewed them.
pub(super) fn require_review(at: &Situation<'_>, state: &CatchUp) -> Precondition {
    if !state.has_dismissed(Concern::Twice) {
        reviews::about(at, state, Concern::Twice, unsafe_requests(at, state))?;
    }
    review_choices(at, state)
}

/// Returns the steps whose unguarded requests or undos have done harm if the lost execution had sent them too.
fn unsafe_requests(at: &Situation<'_>, state: &CatchUp) -> Vec<&'static str> {
    let has_other_values = unguarded_results(at, state).any(|call| paths::may_differ(at, state, call));
    let mut names = Vec::new();
    for &(call, phase, sent) in &state.unguarded_requests {
        let Some(step) = at.run.step(call) else { continue };
        let Some(contract) = at.definition.step(&step.step) else { continue };
        if !starts_in_doubt(at, &step.step) {
            continue;
        }
        let key_had_expired =
            KeyMemory::of(contract).is_some_and(|memory| is_forgotten(at.run, memory, state.lost.since, sent));
        let is_unsafe_step = phase == Phase::Forward && is_unsafe_to_repeat(at, call, step, contract, has_other_values);
        if key_had_expired || is_unsafe_step {
            names.push(contract.name);
        }
    }
    names
}

fn is_unsafe_to_repeat(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
    has_other_values: bool,
) -> bool {
    // Another run may have had the same claim in the lost period, and its request had another key.
    let declares_once = at.run.claim(call).is_some();
    let sends_values = step.inputs.bytes() != b"{}" || !step.needs.is_empty() || !step.consumes.is_empty();
    !contract.may_be_sent_again()
        || declares_once
        || repeats::may_overwrite(at, contract, || sends_values && has_other_values)
}

/// Opens one review for all unguarded choices, if the lost execution may have made others.
fn review_choices(at: &Situation<'_>, state: &CatchUp) -> Precondition {
    let run = at.run;
    if state.has_dismissed(Concern::Path) {
        return Ok(());
    }
    if run.phase != RunPhase::Forward {
        // The run has given up at its deadline, for example, whereas the lost execution may have completed.
        if state.has_unguarded_unwind {
            return lookups::ask_about_nodes(at, state, Concern::Path, at.definition.effects());
        }
        return Ok(());
    }
    if run.held.is_some() {
        return Ok(());
    }
    let mut sagas = Vec::new();
    if may_have_had_other_inputs(at, state) {
        sagas.push(at.definition.name);
    }
    sagas.extend(doubtful_children(at, state));
    reviews::about(at, state, Concern::Path, sagas)?;
    if unguarded_results(at, state).next().is_some() {
        divergence::require_same_path(at, state)?;
    }
    Ok(())
}

/// A parent has started this run without knowing of the loss, for example. In the lost period, it may have started the
/// same child with other inputs. The parent may have ended since, so the child has to ask.
fn may_have_had_other_inputs(at: &Situation<'_>, state: &CatchUp) -> bool {
    let run = at.run;
    let start_was_unguarded = state.lost.since < run.started && !run.has_checked_start(state.lost);
    start_was_unguarded && run.is_started_by_the_engine() && paths::inputs_matter(at.definition, &run.inputs)
}

/// Returns the calls that got their results in the unguarded time.
fn unguarded_results(at: &Situation<'_>, state: &CatchUp) -> impl Iterator<Item = CallNumber> {
    let is_unguarded = |call: &CallNumber| at.run.calls[call.0 as usize].settled() <= Some(state.unguarded_entries);
    at.run.untrusted_results().iter().copied().take_while(is_unguarded)
}

/// Returns the children that have reported in the unguarded time, and may have had other effects in the lost period.
/// Such a child has finished, so it does not recover by itself.
fn doubtful_children(at: &Situation<'_>, state: &CatchUp) -> Vec<&'static str> {
    let mut names = Vec::new();
    for call in unguarded_results(at, state) {
        if let Some(step) = at.run.step(call) {
            names.extend(child_with_other_effects(at, step, step.output().is_some()));
        }
    }
    // These reports are still in the inbox.
    for (call, report) in at.reports.within(state.lost) {
        if let Some(step) = at.run.step(call) {
            names.extend(child_with_other_effects(at, step, matches!(report, ChildReport::Completed { .. })));
        }
    }
    names
}

fn child_with_other_effects(at: &Situation<'_>, step: &StepState, has_completed: bool) -> Option<&'static str> {
    let child = at.definition.child(&step.step)?;
    let has_repeated_every_effect = has_completed && !child.has_several_paths();
    if child.effects().is_empty() || has_repeated_every_effect { None } else { Some(child.name) }
}
