//! Folds the recovery of a run that may have lost progress. `state::recovery` explains the terms.

use super::{Before, Rejection};
use crate::contract::Class;
use crate::exchange::FailureReport;
use crate::journal::entries::{By, Decision, Entry, Look, Phase, RecoveryEvent};
use crate::journal::state::{
    Attempts, CallState, CatchUp, Doubted, RetryCause, Run, StepStatus, UnansweredAttempt, Written,
};
use crate::recovery::{Concern, LostPeriod};
use crate::run::{CallNumber, Timestamp};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The deadline leaves a recovering run this much time after each result. The time of a restore must not stop it.
const GRACE: Duration = Duration::from_secs(300);

const NOT_RECOVERING: Rejection = "the run is not in recovery";

/// The start of a recovery.
impl Run {
    pub(super) fn note_checked_start(&mut self, until: Timestamp) {
        self.optional_mut().recovery.checked_loss = Some(until);
    }

    pub(super) fn start_recovery(&mut self, lost: LostPeriod) {
        let state = self.new_catch_up(lost);
        self.optional_mut().recovery.latest = Some(Box::new(state));
        // A person may have checked a claim for an earlier loss, which says nothing about this one.
        for call in self.open_calls_with_claims() {
            self.update_existing_record(call, |record| {
                record.unreviewed_claim.get_or_insert(lost.since);
            });
        }
        // The lost execution may have undone a completed step, so each needs a new check.
        for call in &mut self.calls {
            if let CallState::Step(step) = call
                && step.output().is_some()
                && !step.check.running
            {
                step.forget_checks();
            }
        }
    }

    fn open_calls_with_claims(&self) -> Vec<CallNumber> {
        self.open_steps().map(|(call, _)| call).filter(|call| self.claim(*call).is_some()).collect()
    }

    fn new_catch_up(&self, lost: LostPeriod) -> CatchUp {
        // A store can be restored again while the run is still catching up. The new recovery then covers both losses.
        let unfinished = self.active_recovery();
        let since = unfinished.map_or(lost.since, |earlier| earlier.lost.since.min(lost.since));

        let count_shared = |times: &[Written]| times.iter().take_while(|written| written.time <= since).count();
        let shared_results = count_shared(&self.index.result_times);
        let is_passed_pivot =
            |call: &CallNumber| self.has_passed(*call) && self.step(*call).is_some_and(|step| step.pivot);

        // The results that the previous recovery has checked stay checked, unless the new period starts earlier. If
        // that recovery was for 10:00 and this one is for 9:00, it took the results of that hour for shared ones.
        let trusted_results = match self.latest_recovery() {
            Some(previous) if previous.lost.since <= since => previous.trusted_results,
            _ => 0,
        };
        CatchUp {
            lost: LostPeriod { since, ..lost },
            is_over: false,
            // A run with a delayed start cannot have made a call before that delay was over.
            reached: self.lost_start(lost).map_or(since, |start| start.min(lost.until).max(since)),
            deadline: unfinished.map_or(self.deadline, |earlier| earlier.deadline),
            shared_calls: count_shared(&self.index.call_times),
            shared_results,
            unguarded_calls: self.calls.len(),
            unguarded_entries: self.length,
            unguarded_requests: self.unguarded_requests(since),
            has_unguarded_unwind: self.has_unguarded_unwind(since, lost.until),
            earlier_reviews: self.reviews.len(),
            trusted_results: trusted_results.max(shared_results),
            path_reviews: 0,
            has_pivot: self.settled_calls()[..shared_results].iter().any(is_passed_pivot),
            doubted: BTreeMap::new(),
            found: BTreeSet::new(),
            absent: BTreeSet::new(),
            child_outcomes: BTreeMap::new(),
            has_vouched: false,
            children: BTreeMap::new(),
            confirmed: BTreeSet::new(),
            dismissed: BTreeSet::new(),
        }
    }

    /// Returns the requests that a new recovery has to review, if its lost period starts at `since`.
    fn unguarded_requests(&self, since: Timestamp) -> Vec<(CallNumber, Phase, Timestamp)> {
        let mut requests = Vec::new();
        // A step is sent at 10:40. A first recovery doubts it, which moves its `intended` back to 10:00, and a second
        // loss follows before anyone has reviewed that request. `requests_after` no longer finds it, so carry it over.
        if let Some(unfinished) = self.active_recovery()
            && !unfinished.has_dismissed(Concern::Twice)
        {
            requests.extend_from_slice(&unfinished.unguarded_requests);
        }
        requests.extend(self.requests_after(since));
        requests
    }

    fn has_unguarded_unwind(&self, since: Timestamp, until: Timestamp) -> bool {
        let Some(unwind) = self.index.unwind_time else { return false };
        // A held child records a loss only after its parent has recalled it, which can be days later. Its unwind always
        // precedes its recovery, so it counts only if it started within the lost period.
        let is_late_recall = self.held.is_some() && unwind.time >= until;
        since < unwind.time && !is_late_recall
    }
}

/// The other entries of a recovery.
impl Run {
    pub(super) fn doubt_step(&mut self, call: CallNumber, at: Timestamp) -> Result<(), Rejection> {
        let lost = self.active_recovery().ok_or(NOT_RECOVERING)?.lost;
        let report = Concern::Step.report(lost, &format!("`{}` may have been sent since", self.step_mut(call)?.step));
        let attempts = self.add_lost_attempt(call, lost, report)?;
        self.catch_up_mut().ok_or(NOT_RECOVERING)?.doubted.insert(call, Doubted { at, attempts });
        Ok(())
    }

    pub(super) fn doubt_step_after_server_change(
        &mut self,
        call: CallNumber,
        changed: Timestamp,
        at: Timestamp,
    ) -> Result<(), Rejection> {
        let step = &self.step_mut(call)?.step;
        let message = format!("the store's server changed at {changed}: `{step}` may have been sent before that");
        let report = Concern::Step.code().report(Class::Unknown, message);
        let lost = LostPeriod { since: self.started.min(changed), until: changed };
        let attempts = self.add_lost_attempt(call, lost, report)?;
        self.optional_mut().recovery.doubted_by_server_change.insert(call, Doubted { at, attempts });
        Ok(())
    }

    /// Gives the step an unanswered attempt that was made at some time in this period. Returns its number of attempts.
    fn add_lost_attempt(
        &mut self,
        call: CallNumber,
        lost: LostPeriod,
        report: FailureReport,
    ) -> Result<u32, Rejection> {
        let step = self.step_mut(call)?;
        if step.status != StepStatus::Open || step.running().is_some() || step.child.is_some() {
            return Err("only an open step without an attempt can be doubted");
        }
        let started = step.forward.started.max(1);
        let last = Some(Box::new((report.clone(), None)));
        step.forward = Attempts { started, last, urge: RetryCause::Repeat, ..Attempts::default() };
        // Assume the worst of both ends: the key may have been in use since the start of the period, and the request
        // may have been sent at its end.
        step.intended = step.intended.min(lost.since);
        step.start_doubt(lost.until, report);
        let last_seen = step.doubt.unwrap_or(lost.until);
        self.note_unanswered(call, Phase::Forward, UnansweredAttempt::seen_at(last_seen));
        Ok(started)
    }

    pub(super) fn confirm_effect(&mut self, call: CallNumber) -> Result<(), Rejection> {
        if !self.step(call).is_some_and(|step| step.check.running && step.output().is_some()) {
            return Err("no check of a completed step is running");
        }
        self.catch_up_mut().ok_or(NOT_RECOVERING)?.confirmed.insert(call);
        self.step_mut(call)?.forget_checks();
        Ok(())
    }

    pub(super) fn note_child_caught_up(
        &mut self,
        call: CallNumber,
        item: u64,
        was_idle: bool,
    ) -> Result<(), Rejection> {
        if self.step(call).is_none_or(|step| step.child.is_none()) {
            return Err("the call has no child");
        }
        self.catch_up_mut().ok_or(NOT_RECOVERING)?.children.insert(call, was_idle);
        self.inbox_taken.push(item);
        Ok(())
    }

    pub(super) fn note_same_outcome(&mut self) -> Result<(), Rejection> {
        self.catch_up_mut().ok_or(NOT_RECOVERING)?.has_vouched = true;
        Ok(())
    }

    pub(super) fn note_child_outcome(&mut self, call: CallNumber, item: u64, completes: bool) -> Result<(), Rejection> {
        self.catch_up_mut().ok_or(NOT_RECOVERING)?.child_outcomes.insert(call, completes);
        self.inbox_taken.push(item);
        Ok(())
    }

    pub(super) fn end_recovery(&mut self) -> Result<(), Rejection> {
        let state = self.catch_up_mut().ok_or(NOT_RECOVERING)?;
        state.is_over = true;
        self.deadline = state.deadline;
        Ok(())
    }

    fn catch_up_mut(&mut self) -> Option<&mut CatchUp> {
        self.optional.as_mut()?.recovery.latest.as_deref_mut().filter(|state| !state.is_over)
    }
}

/// The effect of ordinary entries on a recovery.
impl Run {
    /// Updates the recovery for an entry that was just folded.
    pub(super) fn track_recovery(&mut self, entry: &Entry, at: Timestamp, before: Before) {
        self.track_reviewed_claims(entry);
        if self.active_recovery().is_none() {
            return;
        }
        match entry {
            Entry::WaitElapsed { call } => self.track_elapsed_wait(*call),
            Entry::Looked { call, found: Look::NotApplied, .. } => self.track_absent_effect(*call),
            Entry::StepDone { call, by, .. } => self.track_completed_step(*call, *by),
            Entry::SignalReceived { .. } | Entry::ChildReported { .. } => self.forget_dismissed_stop(),
            Entry::ReviewSettled { review, decision, .. } => self.dismiss_concern(*review, decision, before),
            _ => {}
        }
        if self.earns_more_time(entry, before) {
            self.extend_deadline(at);
        }
    }

    /// A review asks whether a lost call had a `once` claim of the run's open steps. With `retry`, the operator rules
    /// that out. A run that is new since the loss gets that review too.
    fn track_reviewed_claims(&mut self, entry: &Entry) {
        if let Entry::ReviewSettled { decision: Decision::Retry, .. } = entry
            && let Some(review) = self.reviews.last()
            && Concern::of(&review.last) == Some(Concern::Claim)
        {
            for call in self.open_calls_with_claims() {
                self.update_existing_record(call, |record| record.unreviewed_claim = None);
            }
        }
    }

    fn track_absent_effect(&mut self, call: CallNumber) {
        let is_own_doing = self.step(call).is_some_and(|step| step.undo.started > 0);
        if !is_own_doing && let Some(state) = self.catch_up_mut() {
            state.absent.insert(call);
        }
    }

    /// The lost execution had to sit out this wait too, so it cannot have made the next call before that. This does not
    /// hold if the run has other open calls, because their branches may have gone on in the meantime.
    fn track_elapsed_wait(&mut self, call: CallNumber) {
        if let Some(CallState::Wait(wait)) = self.calls.get(call.0 as usize)
            && !self.has_open_call()
            && let Some(elapsed) = self.lost_timeout(call, wait)
            && let Some(state) = self.catch_up_mut()
        {
            state.reached = state.reached.max(elapsed.min(state.lost.until));
        }
    }

    fn track_completed_step(&mut self, call: CallNumber, by: By) {
        // The effect may be this execution's own if it has sent the step, even before it knew of the loss.
        if by != By::Reply
            && self.is_in_doubt_only_from_restore(call)
            && let Some(state) = self.catch_up_mut()
            && state.unguarded_requests.iter().all(|(sent, ..)| *sent != call)
        {
            state.found.insert(call);
            self.update_existing_record(call, |record| record.unreviewed_claim = None);
        }
        let Ok(step) = self.step_mut(call) else { return };
        // From here on, the checks of the step ask whether its effect still exists.
        step.forget_checks();
        let has_found_pivot = step.pivot && by != By::Reply;
        if has_found_pivot && let Some(state) = self.catch_up_mut() {
            state.has_pivot = true;
        }
    }

    /// A person has allowed the run to stop at one wait, but a signal or a child's report moves it on. A stop at a
    /// later point needs its own review.
    fn forget_dismissed_stop(&mut self) {
        if let Some(state) = self.catch_up_mut() {
            state.dismissed.remove(&(Concern::Stop, None));
        }
    }

    /// Records that a person has ruled out the concern of a review, if the decision says so.
    fn dismiss_concern(&mut self, number: u32, decision: &Decision, before: Before) {
        let Some(review) = self.blocking_review(number) else { return };
        let Some(concern) = Concern::of(&review.last) else { return };
        let is_dismissed = match decision {
            Decision::Retry => true,
            // The operator has seen the requests that may be doubled, and unwinds. The unwind need not ask again.
            Decision::Compensate => concern == Concern::Twice,
            _ => false,
        };
        // A review that was already open when this recovery started was about an earlier loss.
        let is_about_this_loss = self.active_recovery().is_some_and(|state| self.reviews.len() > state.earlier_reviews);
        if !is_dismissed || !is_about_this_loss {
            return;
        }
        if concern == Concern::Missing {
            self.confirm_missing_effects();
            return;
        }
        let call = review.call;
        let Some(state) = self.catch_up_mut() else { return };
        if concern == Concern::Path {
            state.trusted_results = before.results;
            state.path_reviews += 1;
        }
        state.dismissed.insert((concern, call));
    }

    /// Records that, according to a person, the effects that the checks did not find exist after all.
    fn confirm_missing_effects(&mut self) {
        let missing = self.unsettled_steps().filter(|(_, step)| step.is_missing());
        let calls: Vec<CallNumber> = missing.map(|(call, _)| call).collect();
        if let Some(state) = self.catch_up_mut() {
            state.confirmed.extend(calls);
        }
    }

    /// Returns whether the entry gives the run another [`GRACE`] before its deadline.
    fn earns_more_time(&self, entry: &Entry, before: Before) -> bool {
        match entry {
            Entry::Recovery(RecoveryEvent::Started(_)) => true,
            // The time that a person took for a review of the recovery does not count. But a review about a stop asks
            // whether the deadline may end the run, so its answer must not postpone that.
            Entry::ReviewSettled { review, .. } => {
                let concern = self.blocking_review(*review).and_then(|review| Concern::of(&review.last));
                concern.is_some_and(|concern| concern != Concern::Stop)
            }
            _ => self.settled_calls().len() > before.results,
        }
    }

    fn extend_deadline(&mut self, at: Timestamp) {
        // A deadline that had passed before the lost period has stopped the lost execution too, and is not extended.
        if self.active_recovery().is_some_and(|state| state.deadline > Some(state.lost.since)) {
            self.deadline = self.deadline.max(Some(at.plus(GRACE)));
        }
    }
}
