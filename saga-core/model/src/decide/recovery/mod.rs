//! The decisions of a run whose store has lost commits.
//!
//! A database is restored to 12:00 at 12:10, for example. Its journals end at 12:00, but the services still have the
//! effects of those ten minutes, the *lost period*. What a run has done in that period is its *lost execution*. Nobody
//! knows what that was, so the run *recovers*: it continues from its journal, and assumes that each of its next moves
//! may have happened already. It has *caught up* when it is past anything that the lost execution can have reached.
//!
//! Until then:
//!
//! - each step starts in doubt, so the usual rules repeat it, look it up or open a review ([`repeats`]);
//! - it does nothing final before it knows that its effects were not undone ([`undos`]);
//! - it neither stops nor chooses a path if the lost execution may have effects that it would not repeat
//!   ([`divergence`], which computes those effects with [`paths`]);
//! - it asks about that only if its checks cannot rule those effects out ([`lookups`], with the checks that
//!   [`evidence`] admits), and [`reviews`] limits how often;
//! - it does not trust its `once` claims ([`claims`]);
//! - a signal that is sent again counts as on time ([`signals`]);
//! - a person checks the requests and choices that it made before it knew of the loss ([`unguarded`]).
//!
//! A run therefore completes without a review if each step can be repeated or looked up, checks confirm the effects that
//! could have been undone, no other path could have left an effect, it sends no `once` step, and it did nothing unsafe
//! before it knew of the loss.
//!
//! A change of the store's server may be such a loss too. [`server_change`] has the one rule for that.
//!
//! This file starts and ends a run's recovery. `gates::recovery` applies the rules above to each decision.

pub(super) mod claims;
pub(super) mod divergence;
mod evidence;
pub(super) mod lookups;
mod paths;
pub(super) mod repeats;
mod reviews;
pub(super) mod server_change;
mod signals;
pub(super) mod undos;
mod unguarded;

pub(super) use repeats::needs_lookup;
pub(super) use signals::resume;

use self::signals::Branches;
use crate::contract::Defaults;
use crate::decide::calls::children;
use crate::decide::inputs::lost_inputs::{self, starts_in_doubt};
use crate::decide::{Next, Situation};
use crate::journal::{By, CatchUp, Entry, RecoveryEvent, RunPhase, StepStatus};
use crate::run::CallNumber;

/// `Ok` if the run may go ahead. Otherwise the error is what it has to do first: a check, a wait or a review.
pub(super) type Precondition = Result<(), Next>;

fn write(event: RecoveryEvent) -> Next {
    Next::Write(vec![Entry::Recovery(event)])
}

/// Records that the run may have lost progress, or that it cannot have made any. The run does this before it takes
/// anything from its inbox.
pub(super) fn record(at: &Situation<'_>) -> Option<Next> {
    let run = at.run;
    // A held child has nothing to do until it is recalled, and its parent answers for its effects.
    if let Some(recovery) = at.recovery
        && let Some(lost) = run.unrecorded_loss(recovery)
        && run.waits_for_parent().is_none()
    {
        return Some(write(RecoveryEvent::Started(lost)));
    }
    let state = run.active_recovery()?;
    if run.open_review().is_some() {
        return None;
    }
    if let Some(call) = run.idle_steps().iter().find(|call| has_yet_to_be_doubted(at, state, **call)) {
        return Some(write(RecoveryEvent::Doubted(*call)));
    }
    if has_only_waited(at) && unguarded::require_review(at, state).is_ok() {
        return catch_up_at_wait(at, state, || Ok(()));
    }
    None
}

/// Returns whether the lost execution may have sent this open step, and the journal does not say so yet.
fn has_yet_to_be_doubted(at: &Situation<'_>, state: &CatchUp, call: CallNumber) -> bool {
    let Some(step) = at.run.step(call) else { return false };
    let is_to_be_sent =
        at.run.goes_forward(call) && !step.is_being_neutralised() && at.run.missing_claim(call).is_none();
    is_to_be_sent && !state.doubted.contains_key(&call) && starts_in_doubt(at, &step.step)
}

/// Returns whether nothing can have moved the run in the lost period. For example, it has been waiting for an approval
/// since yesterday, and an operator has confirmed that all lost signals and cancels were sent again.
fn has_only_waited(at: &Situation<'_>) -> bool {
    // A parent can undo its child without any lost input, for example at its deadline.
    let parent_may_have_undone_it = at.run.parent.is_some_and(|parent| parent.holds);
    lost_inputs::are_complete(at)
        && at.run.has_only_waited()
        && !parent_may_have_undone_it
        && !lost_inputs::has_resent_cancel(at)
}

/// Ends the run's recovery if it has caught up, or returns what it must do before that.
pub(super) fn try_to_catch_up(at: &Situation<'_>) -> Option<Next> {
    let state = at.run.active_recovery()?;
    if let Err(review) = unguarded::require_review(at, state) {
        return Some(review);
    }
    if at.stop_cause().is_some() || at.has_pending_command() {
        return None;
    }
    if at.retries.version() == Defaults::V0 && is_past_lost_execution(at, state) {
        return Some(write(RecoveryEvent::CaughtUp));
    }
    // A run that sleeps for a week need not ask about a lost cancel now. By the time it wakes, an operator has probably
    // finished the store's recovery, and the question no longer arises.
    if is_due(at) || lost_inputs::are_complete(at) {
        return catch_up_at_wait(at, state, || {
            divergence::require_same_wait(at, state)?;
            undos::require_standing_effects(at, state)
        });
    }
    // An operator may finish the store's recovery once all runs wait beyond the lost period. If this run's wait only
    // seems to be that long, the operator must learn of that now.
    if (waits_beyond_lost_period(at, state) || signals::outlast_the_loss(at, state))
        && let Err(review) = divergence::require_same_wait(at, state)
    {
        return Some(signals::receive(at).unwrap_or(review));
    }
    None
}

/// Returns whether the run has just completed a step that the lost execution cannot have completed.
///
/// For example, a check finds no trace of an email that cannot be undone, so the run sends it. The lost execution must
/// then have stopped before that email, and none of the later steps can have happened.
///
/// Only [`Defaults::V0`] concludes this. The step may have written to a table that was restored too, and the run would
/// then repeat the later steps without looking them up.
fn is_past_lost_execution(at: &Situation<'_>, state: &CatchUp) -> bool {
    let run = at.run;
    let Some(&call) = run.results_since_loss().last() else { return false };
    let Some(step) = run.step(call) else { return false };
    let Some(contract) = at.definition.step(&step.step) else { return false };

    let is_latest_call = call.0 as usize + 1 == run.calls.len();
    // A step in doubt that is unsafe to repeat is sent only after a check or a person has found no effect.
    let was_found_absent = !contract.may_be_sent_again()
        && state.doubted.contains_key(&call)
        && matches!(step.status, StepStatus::Done { by: By::Reply, .. });
    let cannot_have_been_undone = !contract.is_compensable() && evidence::has_effect_elsewhere(contract);
    if !(is_latest_call && was_found_absent && cannot_have_been_undone) {
        return false;
    }

    // The lost execution must also have had no way around the step, and no reason to unwind before it.
    let has_one_path = run.phase == RunPhase::Forward && !at.definition.has_branches();
    let cannot_have_been_stopped = lost_inputs::are_complete(at) && run.parent.is_none() && state.deadline.is_none();
    has_one_path
        && cannot_have_been_stopped
        && paths::after_failure(at, call).is_empty()
        && undos::require_standing_effects(at, state).is_ok()
}

/// Returns whether a timer has expired or a child has reported, so that the run is about to continue.
fn is_due(at: &Situation<'_>) -> bool {
    let has_passed = |time: Option<_>| time.is_some_and(|time| time <= at.now);
    let start_is_due = at.run.calls.is_empty() && has_passed(at.run.delayed_until);
    start_is_due
        || at.run.open_waits().any(|(_, wait)| has_passed(wait.until))
        || children::open_with_report(at).next().is_some()
}

fn waits_beyond_lost_period(at: &Situation<'_>, state: &CatchUp) -> bool {
    let run = at.run;
    run.phase == RunPhase::Forward
        && run.open_undos().next().is_none()
        && run.open_waits().next().is_some()
        && run.waits_beyond(state.lost)
}

/// Ends the recovery of a run whose waits the lost execution cannot have passed, such as a sleep until tomorrow.
fn catch_up_at_wait(
    at: &Situation<'_>,
    state: &CatchUp,
    further_preconditions: impl FnOnce() -> Precondition,
) -> Option<Next> {
    if at.run.cancel.is_some() || !signals::outlast_the_loss(at, state) {
        return None;
    }
    match signals::branches(at) {
        Branches::Busy => return None,
        Branches::UnknownUntil(replay) => return Some(replay),
        Branches::Idle => {}
    }
    if at.run.is_attempting() {
        return Some(Next::Suspend { until: None });
    }
    if let Err(review) = divergence::require_same_path(at, state) {
        return Some(review);
    }
    if let Err(first) = further_preconditions() {
        return Some(first);
    }
    Some(write(RecoveryEvent::CaughtUp))
}
