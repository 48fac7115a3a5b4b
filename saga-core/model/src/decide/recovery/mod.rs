//! The decisions of a run whose store has lost commits.
//!
//! The run may have continued in the lost period: that is its *lost execution*. Until it has caught up with that:
//!
//! - each step starts in doubt, so the usual rules repeat it, look it up or open a review;
//! - it does nothing final before it knows that its effects were not undone ([`undos`]);
//! - it neither stops nor chooses a path if the lost execution may have effects that it would not repeat ([`paths`]);
//! - a signal that is sent again counts as on time ([`signals`]);
//! - a person checks the requests and choices that it made before the recovery started ([`unguarded`]).

mod paths;
mod reviews;
mod signals;
mod undos;
mod unguarded;

pub(super) use signals::resume;

use super::lost_inputs::{self, starts_in_doubt};
use super::{Blocker, Next, Situation, children};
use crate::contract::{Idempotency, StepContract};
use crate::definition::Definition;
use crate::journal::{By, CatchUp, Cause, End, Entry, Phase, RecoveryEvent, RunPhase, StepStatus, WaitKind};
use crate::payload::Payload;
use crate::recovery::Concern;
use crate::run::CallNumber;

fn write(event: RecoveryEvent) -> Next {
    Next::Write(vec![Entry::Recovery(event)])
}

/// Records that the run may have lost progress, or that it cannot have made any. This precedes all other decisions.
pub(super) fn record(at: &Situation<'_>) -> Option<Next> {
    let run = at.run;
    // A held child has nothing to do until it is recalled, and its parent answers for its effects.
    if let Some(lost) =
        at.recovery.and_then(|recovery| run.unrecorded_loss(recovery)).filter(|_| run.waits_for_parent().is_none())
    {
        return Some(write(RecoveryEvent::Started(lost)));
    }
    let state = run.catch_up().filter(|_| run.open_review().is_none())?;
    let mut open = run.idle_steps().iter().filter_map(|call| Some((*call, run.step(*call)?)));
    let undoubted = open.find(|(call, step)| {
        !state.doubted.contains_key(call)
            && run.goes_forward(*call)
            && !step.is_being_neutralised()
            && run.missing_claim(*call).is_none()
            && starts_in_doubt(at, &step.step)
    });
    if let Some((call, _)) = undoubted {
        return Some(write(RecoveryEvent::Doubted(call)));
    }
    let has_only_waited = lost_inputs::are_complete(at) && run.has_only_waited()
        // A parent can undo its child without any lost input, for example at its deadline.
        && run.parent.is_none_or(|parent| !parent.holds) && !lost_inputs::has_resent_cancel(at);
    (has_only_waited && unguarded::review(at, state).is_none()).then(|| catch_up_unless(at, state, || None))?
}

/// Ends the recovery of a run that the lost execution cannot have overtaken.
pub(super) fn catch_up(at: &Situation<'_>) -> Option<Next> {
    let state = at.run.catch_up()?;
    if let Some(review) = unguarded::review(at, state) {
        return Some(review);
    }
    if at.stop_cause().is_some() || at.has_pending_command() {
        return None;
    }
    if has_overtaken(at, state) {
        return Some(write(RecoveryEvent::CaughtUp));
    }
    // A sleeping run need not ask about a lost cancel yet: the recovery may be finished before it wakes.
    let delay = at.run.delayed_until.filter(|_| at.run.calls.is_empty());
    let is_due = at.run.open_waits().filter_map(|(_, wait)| wait.until).chain(delay).any(|until| until <= at.now)
        || children::open_with_report(at).next().is_some();
    let obstacle = || check_wait(at, state).or_else(|| undos::confirm(at, state));
    if is_due || lost_inputs::are_complete(at) {
        return catch_up_unless(at, state, obstacle);
    }
    // The recovery must not be finished while the run only seems to wait long enough.
    let waits_beyond = at.run.phase == RunPhase::Forward
        && at.run.open_undos().next().is_none()
        && at.run.open_waits().next().is_some()
        && at.run.waits_beyond(state.lost);
    let review = (waits_beyond || signals::outlast_the_loss(at, state)).then(|| check_wait(at, state))??;
    signals::receive(at).or(Some(review))
}

/// Returns whether the run has just sent a step at which the lost execution must have stopped, at the latest.
fn has_overtaken(at: &Situation<'_>, state: &CatchUp) -> bool {
    let latest = at.run.results_since_loss().last().filter(|call| call.0 as usize + 1 == at.run.calls.len());
    let Some((call, step)) = latest.and_then(|call| Some((*call, at.run.step(*call)?))) else { return false };
    // Such a step is sent only after a check or a person has found no effect, and no undo can have removed one.
    let was_absent =
        at.definition.step(&step.step).is_some_and(|step| !step.may_be_sent_again() && !step.is_compensable())
            && state.doubted.contains_key(&call)
            && matches!(step.status, StepStatus::Done { by: By::Reply, .. });
    was_absent
        && lost_inputs::are_complete(at)
        && at.run.phase == RunPhase::Forward
        && at.run.parent.is_none()
        && !at.definition.has_branches()
        && state.deadline.is_none()
        && paths::after_failure(at, call).is_empty()
        && undos::confirm(at, state).is_none()
}

fn catch_up_unless(at: &Situation<'_>, state: &CatchUp, obstacle: impl FnOnce() -> Option<Next>) -> Option<Next> {
    if at.run.cancel.is_some() || !signals::outlast_the_loss(at, state) {
        return None;
    }
    match signals::branches_are_idle(at) {
        Ok(true) if at.run.is_attempting() => Some(Next::Suspend { until: None }),
        Ok(true) => check_path(at, state).or_else(obstacle).or(Some(write(RecoveryEvent::CaughtUp))),
        Ok(false) => None,
        Err(replay) => Some(replay),
    }
}

/// Returns whether an idempotent step has to be looked up, instead of repeated.
pub(super) fn needs_lookup(at: &Situation<'_>, call: CallNumber, contract: &StepContract) -> bool {
    let Some(state) = at.run.catch_up().filter(|_| at.run.is_only_doubted(call)) else { return false };
    reveals_an_unwind(contract) || may_overwrite(at, contract, || paths::has_other_values(at, state))
}

/// Returns whether a repeated request has no key, and could overwrite a later holder's work or carry other values.
fn may_overwrite(at: &Situation<'_>, contract: &StepContract, has_other_values: impl FnOnce() -> bool) -> bool {
    contract.idempotency == Idempotency::Idempotent && (at.permits.is_exclusive || has_other_values())
}

/// Returns whether finding the step's effect shows that the lost execution did not unwind.
fn reveals_an_unwind(contract: &StepContract) -> bool {
    contract.is_irreversible() && contract.verification.is_some()
}

/// Replaces `next` with a check or a review if it is safe only for a run that has lost nothing.
pub(super) fn guard(at: &Situation<'_>, next: Next) -> Next {
    let instead = match (&next, at.run.catch_up()) {
        (Next::Write(entries), state) => entries
            .first()
            .and_then(|entry| state.and_then(|state| guard_entry(at, state, entry)).or_else(|| guard_claim(at, entry))),
        (_, None) => None,
        _ if at.run.phase != RunPhase::Forward || at.run.held.is_some() => None,
        // The checks may need the same permit as the call that waits for them.
        (Next::Blocked { on: Blocker::Limits(_), .. }, Some(state)) => undos::next_check(at, state),
        (Next::Suspend { .. }, Some(state)) if at.run.open_waits().next().is_some() => {
            (!paths::waits_before_an_effect(at)).then(|| check_skipped(at, state)).flatten()
        }
        _ => None,
    };
    instead.unwrap_or(next)
}

/// A claim proves nothing for a recovering run: another one may have had it in the lost period. The same holds for new
/// runs, until the runs that are missing altogether have been reconciled.
fn guard_claim(at: &Situation<'_>, entry: &Entry) -> Option<Next> {
    let recovery = lost_inputs::current_recovery(at);
    let open = recovery.filter(|recovery| recovery.finished.is_none()).map(|recovery| recovery.lost);
    let is_trusted = || recovery.is_some_and(|recovery| recovery.trusted_sagas.contains(&at.run.saga));
    let lost = open.or(at.run.lost_period()).filter(|_| !is_trusted())?;
    let step = match entry {
        Entry::StepIntended { step, .. } => step,
        Entry::AttemptStarted { call, phase: Phase::Forward, .. } if at.run.is_only_doubted(*call) => {
            &at.run.step(*call)?.step
        }
        _ => return None,
    };
    let is_dismissed = || match entry {
        Entry::StepIntended { .. } => at.run.trusts_claim(at.run.calls.len()),
        _ => at.run.catch_up().is_some_and(|state| state.has_dismissed(Concern::Claim)),
    };
    (at.permits.once.contains(&step.as_str()) && !is_dismissed())
        .then(|| reviews::open(at, lost, Concern::Claim, None, &[step]))
}

fn guard_entry(at: &Situation<'_>, state: &CatchUp, entry: &Entry) -> Option<Next> {
    let (run, confirm) = (at.run, || undos::confirm(at, state));
    let lasts = |step: &str| at.definition.step(step).filter(|step| at.definition.has_lasting_effect(step));
    match entry {
        Entry::AttemptStarted { call, phase: Phase::Undo, .. } => {
            let step = run.step(*call)?;
            let path = match step.output() {
                _ if run.phase != RunPhase::Forward => None,
                Some(_) => check_skipped(at, state),
                None => reviews::about_nodes(at, state, Concern::Path, paths::after_success(at, *call, step)),
            };
            path.or_else(|| undos::check_key(at, state, *call, step))
        }
        _ if run.phase != RunPhase::Forward || run.held.is_some() => None,
        Entry::AttemptStarted { call, phase: Phase::Forward, .. } => {
            lasts(&run.step(*call)?.step).and_then(|_| confirm())
        }
        Entry::StepIntended { step, inputs, .. } => check_path(at, state)
            .or_else(|| check_inputs(at, state, at.definition.child(step)?, inputs))
            .or_else(|| lasts(step).filter(|contract| !reveals_an_unwind(contract)).and_then(|_| confirm())),
        Entry::Detached { saga, inputs, .. } => check_path(at, state)
            .or_else(|| check_inputs(at, state, at.definition.child(saga)?, inputs))
            .or_else(confirm),
        Entry::BeganAgain { inputs, .. } => {
            check_path(at, state).or_else(|| check_inputs(at, state, at.definition, inputs)).or_else(confirm)
        }
        Entry::Held { .. } | Entry::Ended { end: End::Completed { .. } } => {
            check_path(at, state).or_else(|| check_skipped(at, state)).or_else(confirm)
        }
        Entry::UnwindStarted { cause: Cause::Refused { .. } } => {
            check_path(at, state).or_else(|| check_skipped(at, state))
        }
        Entry::UnwindStarted { .. } => check_path(at, state).or_else(|| check_stop(at, state)),
        Entry::WaitElapsed { .. } if run.open_waits().any(|(_, wait)| matches!(wait.kind, WaitKind::Signal { .. })) => {
            if lost_inputs::are_complete(at) {
                signals::receive(at)
            } else {
                check_stop(at, state)
            }
        }
        Entry::BranchesLost { .. } if at.definition.has_branches() => {
            reviews::about_nodes(at, state, Concern::Path, paths::ahead(at, state))
        }
        _ if entry.call().is_some_and(|call| call.0 as usize == run.calls.len()) => check_path(at, state),
        _ => None,
    }
}

fn check_path(at: &Situation<'_>, state: &CatchUp) -> Option<Next> {
    reviews::about_nodes(at, state, Concern::Path, paths::on_other_paths(at, state))
}

/// Checks the inputs of a new run, which assumes that its lost execution had the same ones, and started no earlier.
fn check_inputs(at: &Situation<'_>, state: &CatchUp, saga: &Definition, inputs: &Payload) -> Option<Next> {
    let matters = paths::inputs_matter(saga, inputs) || state.reached > state.lost.since;
    let may_differ = matters && paths::has_other_values(at, state);
    reviews::about(at, state, Concern::Path, may_differ.then_some(saga.name))
}

fn check_skipped(at: &Situation<'_>, state: &CatchUp) -> Option<Next> {
    reviews::about_nodes(at, state, Concern::Path, paths::skipped(at, state))
}

/// Checks waits that seem to outlast the loss. With other values, the lost execution may have computed shorter ones.
fn check_wait(at: &Situation<'_>, state: &CatchUp) -> Option<Next> {
    let is_computed = at.run.open_waits().any(|(_, wait)| wait.until.is_some()) && paths::has_other_values(at, state);
    let effects = if is_computed { paths::ahead(at, state) } else { paths::skipped(at, state) };
    reviews::about_nodes(at, state, Concern::Path, effects).or_else(|| {
        reviews::about(at, state, Concern::Path, paths::may_have_completed(at, state).then_some(at.definition.name))
    })
}

fn check_stop(at: &Situation<'_>, state: &CatchUp) -> Option<Next> {
    if signals::outlast_the_loss(at, state) && !at.definition.has_branches() {
        return check_wait(at, state);
    }
    let may_continue = at.run.cancel.is_none() && at.run.paused().is_none();
    let received = may_continue.then(|| signals::receive(at)).flatten();
    // A child may have completed, and its parent continued. A parent that recalls it has ruled that out.
    let cancelled_by = at.run.cancel.as_deref().map(|(by, _)| by);
    let parent = at.run.parent.filter(|parent| cancelled_by != Some(&children::recaller(parent.run)));
    received
        .or_else(|| reviews::about_nodes(at, state, Concern::Stop, paths::ahead(at, state)))
        .or_else(|| reviews::about(at, state, Concern::Stop, parent.map(|_| at.definition.name)))
}
