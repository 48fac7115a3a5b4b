//! The state of a run whose store has lost commits. `decide::recovery` has the rules.
//!
//! For example, a store fails at 10:30, and is restored from its backup of 10:00. The loss is recorded at 11:00, so the
//! *lost period* is from 10:00 to 11:00. What a run did from 10:00 to 10:30 is its *lost execution*. The run's journal
//! then has three parts:
//!
//! 1. The *shared* part, until 10:00. The lost execution started from here.
//! 2. The *unguarded* part. A worker may have continued the run on the restored store, without knowing of the loss.
//! 3. The recovery, from [`RecoveryEvent::Started`] until the run has *caught up*: it has reached a point that the lost
//!    execution cannot have passed.

mod catch_up;
mod unguarded;

pub(crate) use catch_up::CatchUp;

use super::{Run, WaitState};
use crate::identity::{is_derived_run, is_keyed_run};
use crate::journal::entries::{RecoveryEvent, WaitKind};
use crate::recovery::{LostPeriod, PROPAGATION, Recovery};
use crate::run::{CallNumber, Timestamp};
use std::collections::BTreeMap;

/// A run's knowledge of lost commits.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct RecoveryState {
    /// The run's latest recovery, which may be over.
    pub(crate) latest: Option<Box<CatchUp>>,
    /// The end of the latest lost period that was known when the run was started.
    pub(crate) checked_loss: Option<Timestamp>,
    /// The steps that a change of the store's server has put in doubt, without a recovery.
    pub(crate) doubted_by_server_change: BTreeMap<CallNumber, Doubted>,
}

/// The moment at which a step was put in doubt, because lost commits may have sent it.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Doubted {
    /// The step's `total_timeout` counts from this time.
    pub(crate) at: Timestamp,
    /// The number of its attempts, which grows if it is sent again.
    pub(crate) attempts: u32,
}

/// Whether a run has to recover.
impl Run {
    /// Returns the state of the recovery that is under way, if any.
    pub(crate) fn active_recovery(&self) -> Option<&CatchUp> {
        self.latest_recovery().filter(|state| !state.is_over)
    }

    /// Returns the state of the latest recovery, which may be over.
    pub(crate) fn latest_recovery(&self) -> Option<&CatchUp> {
        self.optional().recovery.latest.as_deref()
    }

    /// Returns whether the run recovers from this loss, or will do so when it is next due.
    #[doc(hidden)]
    pub fn is_affected_by(&self, recovery: &Recovery) -> bool {
        self.ended().is_none() && (self.active_recovery().is_some() || self.unrecorded_loss(recovery).is_some())
    }

    /// Returns the period in which the run may have lost progress, unless its journal has that already.
    pub(crate) fn unrecorded_loss(&self, recovery: &Recovery) -> Option<LostPeriod> {
        let lost = recovery.lost;
        if self.knows_of(lost) {
            return None;
        }
        let started_after_the_loss = self.started > lost.until;
        if started_after_the_loss && !self.may_repeat_a_lost_start(recovery) {
            return None;
        }
        Some(LostPeriod { since: self.earliest_lost_progress(recovery), ..lost })
    }

    /// Returns whether the journal has a recovery from this loss or a later one, or a start that was checked for it.
    fn knows_of(&self, lost: LostPeriod) -> bool {
        self.has_checked_start(lost) || self.latest_recovery().is_some_and(|state| state.lost.until >= lost.until)
    }

    /// Returns whether a worker that knew of this loss has started the run.
    pub(crate) fn has_checked_start(&self, lost: LostPeriod) -> bool {
        self.optional().recovery.checked_loss >= Some(lost.until)
    }

    /// Returns whether this run, which started after the loss, may be the second execution of a run that was lost.
    ///
    /// For example, a parent started a child in the lost period, and starts it again after the restore. Only a worker
    /// that knows of the loss can tell that from a new start, and it records that it has checked.
    fn may_repeat_a_lost_start(&self, recovery: &Recovery) -> bool {
        self.may_be_repeated() && recovery.was_unfinished_at(self.started)
    }

    /// Returns the time from which the journal may be incomplete.
    fn earliest_lost_progress(&self, recovery: &Recovery) -> Timestamp {
        let may_be_repeated = self.may_be_repeated();
        // A worker can start a run shortly after a loss was recorded, before it has read that record.
        let earliest_start = if may_be_repeated { self.started.minus(PROPAGATION) } else { self.started };
        let mut since = recovery.lost.since;
        // A run that sleeps for a month can miss an earlier recovery altogether. It then recovers from both losses.
        for earlier in &recovery.history {
            if !self.knows_of(*earlier) && earliest_start <= earlier.until {
                since = since.min(earlier.since);
            }
        }
        // A run that cannot have had an earlier start has lost nothing from before its own.
        if may_be_repeated { since } else { since.max(self.started) }
    }

    /// Returns whether this run, or an earlier start of it whose commit was lost, may be older than `time`.
    pub(crate) fn may_precede(&self, time: Timestamp) -> bool {
        self.started <= time || self.may_be_repeated()
    }

    /// Returns whether the lost period may have had an earlier start of the same run.
    fn may_be_repeated(&self) -> bool {
        is_keyed_run(self.id) || self.is_started_by_the_engine()
    }

    /// Returns whether another run or a schedule may have started this run.
    pub(crate) fn is_started_by_the_engine(&self) -> bool {
        self.parent.is_some() || self.previous_turn.is_some() || is_derived_run(self.id)
    }
}

/// The runs that a recovering run starts.
impl Run {
    /// Returns the period in which the run's next calls may have happened already. The runs that it starts inherit it.
    #[doc(hidden)]
    pub fn lost_period(&self) -> Option<LostPeriod> {
        self.active_recovery().map(|state| LostPeriod { since: state.reached, ..state.lost })
    }

    /// Returns the first events of a child, a detached run or a turn that this run starts `now`.
    #[doc(hidden)]
    pub fn events_for_new_run(&self, recovery: Option<&Recovery>, now: Timestamp) -> Vec<RecoveryEvent> {
        // A worker can decide to start a child, and read the recovery only before it commits. This run has then not
        // recorded the loss, and the child's start does not count as checked.
        let checked = match recovery {
            Some(recovery) if self.unrecorded_loss(recovery).is_none() => recovery.loss_to_check(now),
            _ => None,
        };
        RecoveryEvent::for_new_run(checked, self.lost_period())
    }
}

/// How far the lost execution can have come.
impl Run {
    /// Returns whether only a signal, a child or a parent can have continued or stopped the run in this period.
    #[doc(hidden)]
    pub fn waits_beyond(&self, lost: LostPeriod) -> bool {
        if self.open_steps().any(|(_, step)| step.child.is_none()) {
            return false;
        }
        let timeouts = self.open_waits().filter_map(|(call, wait)| self.lost_timeout(call, wait));
        let delayed_start = if self.calls.is_empty() { self.lost_start(lost) } else { None };
        timeouts.chain(self.lost_deadline()).chain(delayed_start).all(|time| time > lost.until)
    }

    /// Returns whether the run's unwind had started by this time.
    pub(crate) fn was_unwinding_at(&self, time: Timestamp) -> bool {
        self.index.unwind_time.is_some_and(|unwind| unwind.time <= time)
    }

    /// Returns the deadline that could have stopped the lost execution at this point.
    fn lost_deadline(&self) -> Option<Timestamp> {
        if self.past_pivot() || self.held.is_some() {
            return None;
        }
        match self.active_recovery() {
            Some(state) => state.deadline,
            None => self.deadline,
        }
    }

    /// Returns the earliest time at which this wait can have elapsed in the lost execution.
    pub(crate) fn lost_timeout(&self, call: CallNumber, wait: &WaitState) -> Option<Timestamp> {
        // A sleep that starts at 11:05, after the restore, may have started at 10:05 in the lost execution.
        if let Some(state) = self.active_recovery()
            && call.0 as usize >= state.shared_calls
            && let WaitKind::Sleep { length } | WaitKind::Signal { within: Some(length), .. } = &wait.kind
        {
            return Some(state.reached.plus(*length));
        }
        wait.until
    }

    /// Returns the earliest end of the start delay in the lost execution.
    pub(crate) fn lost_start(&self, lost: LostPeriod) -> Option<Timestamp> {
        let until = self.delayed_until?;
        let is_original = self.started <= lost.since || !self.may_be_repeated();
        if is_original {
            return Some(until);
        }
        // A repeated start counts its delay anew. The first one may have been at the very start of the lost period.
        let delay = until.since(self.started);
        Some(lost.since.plus(delay))
    }

    /// Returns whether the run and its children are at the same waits as before the latest loss, with time to spare.
    pub(crate) fn has_only_waited(&self) -> bool {
        let Some(state) = self.latest_recovery() else { return false };
        let has_no_new_result = self.settled_calls().len() == state.shared_results;
        let has_time_to_spare = state.deadline.is_none_or(|deadline| deadline > state.lost.until);
        let is_idle_child = |call| state.children.get(&call) == Some(&true);
        has_no_new_result && has_time_to_spare && self.open_steps().all(|(call, _)| is_idle_child(call))
    }
}

/// The progress of a recovery.
impl Run {
    /// Returns when the recovery that is under way, or else a change of server, has put the step in doubt.
    pub(crate) fn doubted(&self, call: CallNumber) -> Option<Doubted> {
        let doubted = match self.active_recovery() {
            Some(state) => &state.doubted,
            None => &self.optional().recovery.doubted_by_server_change,
        };
        doubted.get(&call).copied()
    }

    pub(crate) fn was_doubted_by_server_change(&self, call: CallNumber) -> bool {
        self.optional().recovery.doubted_by_server_change.contains_key(&call)
    }

    /// Returns whether the step has not been sent since a recovery or a change of server put it in doubt.
    pub(crate) fn is_in_doubt_only_from_restore(&self, call: CallNumber) -> bool {
        let Some(doubted) = self.doubted(call) else { return false };
        self.step(call).is_some_and(|step| step.forward.started == doubted.attempts)
    }

    /// Returns the calls that have got their results since the start of the lost period.
    pub(crate) fn results_since_loss(&self) -> &[CallNumber] {
        let Some(state) = self.active_recovery() else { return &[] };
        &self.settled_calls()[state.shared_results..]
    }

    /// Returns those of [`Run::results_since_loss`] that no person has compared with the lost execution.
    pub(crate) fn untrusted_results(&self) -> &[CallNumber] {
        let Some(state) = self.active_recovery() else { return &[] };
        &self.settled_calls()[state.trusted_results..]
    }

    /// Returns whether the step has a `once` claim that no person has checked, and would now be sent under it for the
    /// first time since the loss.
    pub(crate) fn needs_review_of_claim(&self, call: CallNumber) -> bool {
        self.record(call).unreviewed_claim.is_some() && !self.is_sent_by_this_execution(call)
    }

    /// Returns whether the step was sent, apart from the request that a recovery assumes.
    fn is_sent_by_this_execution(&self, call: CallNumber) -> bool {
        self.step(call).is_some_and(|step| step.forward.started > 0) && !self.is_in_doubt_only_from_restore(call)
    }
}
