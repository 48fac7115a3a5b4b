//! The signals, cancels and requests that a loss of commits may have erased. `recovery` has the decisions about them.
//!
//! The store is restored at noon from a backup of 11:00. The signals and cancels of that hour are gone, and so is the
//! record of the steps that were sent in it. Their senders repeat the signals and cancels, and an operator *finishes*
//! the recovery to confirm that all have done so. Until then, any inbox item may be such a repetition.

use crate::contract::{OnUnknown, StepContract};
use crate::decide::{Command, Situation};
use crate::journal::{Run, WaitState};
use crate::recovery::{Concern, Recovery};
use crate::run::Timestamp;

/// Returns the worker's copy of the store's latest recovery, unless that copy is out of date.
pub(crate) fn current_recovery<'a>(at: &Situation<'a>) -> Option<&'a Recovery> {
    let recovery = at.recovery?;
    // The store was restored a second time. Another worker has told the run, and this one has not read of it yet.
    let is_outdated = at.run.lost_period().is_some_and(|lost| lost.until > recovery.lost.until);
    if is_outdated { None } else { Some(recovery) }
}

/// Returns whether an operator has confirmed that all lost signals and cancels were sent again.
pub(crate) fn are_complete(at: &Situation<'_>) -> bool {
    current_recovery(at).is_some_and(|recovery| recovery.finished.is_some())
}

/// Returns whether an operator has trusted the run's saga: see [`Recovery::trusted_sagas`].
pub(crate) fn is_trusted(at: &Situation<'_>) -> bool {
    current_recovery(at).is_some_and(|recovery| recovery.trusted_sagas.contains(&at.run.saga))
}

/// Returns whether an inbox item may repeat a lost one: it is not known to have arrived after the recovery's finish.
pub(crate) fn may_be_resent(at: &Situation<'_>, item: u64) -> bool {
    let Some(finished) = current_recovery(at).and_then(|recovery| recovery.finished) else { return true };
    at.arrival_of(item).is_none_or(|arrived| arrived <= finished)
}

/// Returns whether the inbox has a cancel that may repeat a lost one.
pub(crate) fn has_resent_cancel(at: &Situation<'_>) -> bool {
    at.inbox.iter().any(|item| matches!(item.command, Command::Cancel { .. }) && may_be_resent(at, item.number))
}

/// Returns whether a late item may repeat one that reached this wait in time.
///
/// An approval arrives at 11:10 for a wait that times out at 11:30. It is lost, and sent again at 12:15. It counts,
/// because the lost execution may have acted on it.
pub(crate) fn counts_as_on_time(at: &Situation<'_>, wait: &WaitState, item: u64) -> bool {
    let Some(catch_up) = at.run.active_recovery() else { return false };
    let times_out_after_loss_began = wait.until.is_some_and(|timeout| timeout > catch_up.lost.since);
    times_out_after_loss_began && may_be_resent(at, item)
}

/// Returns whether the open review is one that a signal, an answer or a child's report settles.
///
/// A restored run is about to stop because its wait has timed out, and a review holds it back. If the lost signal is
/// then sent again, the run goes on without a decision, unless it has been cancelled or paused.
pub(crate) fn is_held_for_signal(run: &Run) -> bool {
    let is_stop_under_review = run.open_review().is_some_and(|review| Concern::of(&review.last) == Some(Concern::Stop));
    is_stop_under_review && run.cancel.is_none() && run.paused().is_none()
}

/// Returns whether a call of this step may already have an effect that the store does not know of.
///
/// That is so while the run catches up, with three exceptions. A child recovers by itself, a read-only step has no
/// effect, and the effect of a transactional step was lost together with its record.
pub(crate) fn starts_in_doubt(at: &Situation<'_>, step: &str) -> bool {
    let is_catching_up = at.run.active_recovery().is_some();
    if !is_catching_up || at.definition.child(step).is_some() {
        return false;
    }
    at.definition.step(step).is_some_and(|contract| !contract.is_read_only() && !contract.is_transactional())
}

/// Returns the time of a change of the store's server, if a call of this step has to be looked up because of it.
pub(crate) fn server_change_to_rule_out(at: &Situation<'_>, step: &str) -> Option<Timestamp> {
    let changed = at.server_change?;
    // A recovery puts every step in doubt anyway.
    if !at.run.may_precede(changed) || at.run.active_recovery().is_some() {
        return None;
    }
    let contract = at.definition.step(step)?;
    let is_child = at.definition.child(step).is_some();
    if is_protected_by_its_check(contract) && !is_child { Some(changed) } else { None }
}

/// Returns whether a second request would double the step's effect, and a check can prevent that without a person.
pub fn is_protected_by_its_check(contract: &StepContract) -> bool {
    let can_be_doubled = !contract.may_be_sent_again() && !contract.is_read_only() && !contract.is_transactional();
    can_be_doubled && contract.verification.is_some() && contract.unknown == OnUnknown::Resolve
}
