//! Folds the recovery of a run that may have lost progress.

use super::catch_up::{CatchUp, RecoveryEvent};
use super::entry::Entry;
use super::entry_fields::{By, Look, Phase, WaitKind};
use super::review::Decision;
use super::state::{Attempts, CallState, RetryCause, Run, StepState, StepStatus, WaitState};
use crate::identity::{is_derived_run, is_keyed_run};
use crate::recovery::{Concern, LostPeriod, PROPAGATION, Recovery};
use crate::run::{CallNumber, Timestamp};
use std::time::Duration;

/// The deadline leaves a recovering run this much time after each result. The time of a restore must not stop it.
const GRACE: Duration = Duration::from_secs(300);

impl Run {
    /// Returns the state of the latest recovery, which may be over.
    pub(crate) fn last_catch_up(&self) -> Option<&CatchUp> {
        self.rare.as_ref()?.catch_up.as_deref()
    }

    pub(crate) fn catch_up(&self) -> Option<&CatchUp> {
        self.last_catch_up().filter(|state| !state.is_over)
    }

    fn catch_up_mut(&mut self) -> Option<&mut CatchUp> {
        self.rare.as_mut()?.catch_up.as_deref_mut().filter(|state| !state.is_over)
    }

    /// Returns the period in which the run's next calls may have happened already. The runs that it starts inherit it.
    #[doc(hidden)]
    pub fn lost_period(&self) -> Option<LostPeriod> {
        self.catch_up().map(|state| LostPeriod { since: state.reached, ..state.lost })
    }

    /// Returns the period in which the run may have lost progress, unless its journal has that already.
    pub(crate) fn unrecorded_loss(&self, recovery: &Recovery) -> Option<LostPeriod> {
        // Only a worker that knows of the loss can tell a new start from the repetition of a lost one.
        let may_repeat = || self.may_be_repeated() && recovery.was_unfinished_at(self.started);
        let is_new = |lost: &LostPeriod| {
            !self.has_checked_start(*lost) && self.last_catch_up().is_none_or(|state| state.lost.until < lost.until)
        };
        let lost = Some(recovery.lost).filter(|lost| is_new(lost) && (self.started <= lost.until || may_repeat()))?;
        let earliest_start = if self.may_be_repeated() { self.started.minus(PROPAGATION) } else { self.started };
        let missed = recovery.history.iter().filter(|earlier| is_new(earlier) && earliest_start <= earlier.until);
        let since = missed.map(|earlier| earlier.since).fold(lost.since, Timestamp::min);
        Some(LostPeriod { since: if self.may_be_repeated() { since } else { since.max(self.started) }, ..lost })
    }

    /// Returns whether a worker that knew of this loss has started the run.
    pub(crate) fn has_checked_start(&self, lost: LostPeriod) -> bool {
        self.rare.as_ref().is_some_and(|rare| rare.checked_loss >= Some(lost.until))
    }

    /// Returns the first events of a child, a detached run or a turn that this run starts `now`.
    #[doc(hidden)]
    pub fn events_for_new_run(&self, recovery: Option<&Recovery>, now: Timestamp) -> Vec<RecoveryEvent> {
        // The worker may have read the recovery only after it decided on the start.
        let known = recovery.filter(|recovery| self.unrecorded_loss(recovery).is_none());
        RecoveryEvent::for_new_run(known.and_then(|recovery| recovery.loss_to_check(now)), self.lost_period())
    }

    /// Returns whether the run recovers from this loss, or will do so when it is next due.
    #[doc(hidden)]
    pub fn is_affected_by(&self, recovery: &Recovery) -> bool {
        self.ended().is_none() && (self.catch_up().is_some() || self.unrecorded_loss(recovery).is_some())
    }

    /// Returns whether another run or a schedule may have started this run.
    pub(crate) fn is_started_by_the_engine(&self) -> bool {
        self.parent.is_some() || self.previous_turn.is_some() || is_derived_run(self.id)
    }

    /// Returns whether the lost period may have had an earlier start of the same run.
    fn may_be_repeated(&self) -> bool {
        is_keyed_run(self.id) || self.is_started_by_the_engine()
    }

    /// Returns whether only a signal, a child or a parent can have continued or stopped the run in this period.
    #[doc(hidden)]
    pub fn waits_beyond(&self, lost: LostPeriod) -> bool {
        let deadline = self
            .catch_up()
            .map_or(self.deadline, |state| state.deadline)
            .filter(|_| !self.past_pivot() && self.held.is_none());
        let start = self.lost_start(lost).filter(|_| self.calls.is_empty());
        let timeouts = self.open_waits().filter_map(|(call, wait)| self.lost_timeout(call, wait));
        self.open_steps().all(|(_, step)| step.child.is_some())
            && timeouts.chain(deadline).chain(start).all(|time| time > lost.until)
    }

    /// Returns whether the step has not been sent since a recovery put it in doubt.
    pub(crate) fn is_only_doubted(&self, call: CallNumber) -> bool {
        let doubted = self.catch_up().and_then(|state| state.doubted.get(&call));
        doubted.zip(self.step(call)).is_some_and(|((_, attempts), step)| step.forward.started == *attempts)
    }

    /// Returns the calls that have got their results since the start of the lost period.
    pub(crate) fn results_since_loss(&self) -> &[CallNumber] {
        self.catch_up().map_or(&[], |state| &self.settled_calls()[state.shared_results..])
    }

    /// Returns those of them that no person has compared with the lost execution.
    pub(crate) fn untrusted_results(&self) -> &[CallNumber] {
        self.catch_up().map_or(&[], |state| &self.settled_calls()[state.trusted_results..])
    }

    /// Returns those of them that no call has followed yet.
    pub(crate) fn unused_results(&self) -> &[CallNumber] {
        self.catch_up().map_or(&[], |state| &self.settled_calls()[state.used_results.max(state.trusted_results)..])
    }

    /// Returns whether the run and its children are at the same waits as before the latest loss, with time to spare.
    pub(crate) fn has_only_waited(&self) -> bool {
        self.last_catch_up().is_some_and(|state| {
            self.settled_calls().len() == state.shared_results
                && state.deadline.is_none_or(|deadline| deadline > state.lost.until)
                && self.open_steps().all(|(call, _)| state.children.get(&call) == Some(&true))
        })
    }

    /// Returns the earliest time at which this wait can have elapsed in the lost execution.
    pub(crate) fn lost_timeout(&self, call: CallNumber, wait: &WaitState) -> Option<Timestamp> {
        match (self.catch_up().filter(|state| call.0 as usize >= state.shared_calls), &wait.kind) {
            (Some(state), WaitKind::Sleep { length } | WaitKind::Signal { within: Some(length), .. }) => {
                Some(state.reached.plus(*length))
            }
            _ => wait.until,
        }
    }

    /// Returns the earliest end of the start delay in the lost execution. A repeated start counts its delay anew.
    pub(crate) fn lost_start(&self, lost: LostPeriod) -> Option<Timestamp> {
        let until = self.delayed_until?;
        let is_original = self.started <= lost.since || !self.may_be_repeated();
        Some(if is_original { until } else { lost.since.plus(until.since(self.started)) })
    }

    /// Returns whether a person has ruled out a lost `once` claim for the call with this number.
    pub(crate) fn trusts_claim(&self, call: usize) -> bool {
        self.rare.as_ref().is_some_and(|rare| rare.trusted_claim == Some(call))
    }

    pub(super) fn recover(&mut self, event: RecoveryEvent, at: Timestamp) -> Result<(), &'static str> {
        const NOT_RECOVERING: &str = "the run is not in recovery";
        match event {
            RecoveryEvent::Started(lost) => self.start_catch_up(lost),
            RecoveryEvent::StartChecked(until) => self.rare().checked_loss = Some(until),
            RecoveryEvent::Doubted(call) => self.doubt(call, self.catch_up().ok_or(NOT_RECOVERING)?.lost, at)?,
            RecoveryEvent::Confirmed(call) => {
                let step = self.step(call).filter(|step| step.check.running && step.output().is_some());
                step.ok_or("no check of a completed step is running")?;
                self.catch_up_mut().ok_or(NOT_RECOVERING)?.confirmed.insert(call);
                self.step_mut(call)?.forget_checks();
            }
            RecoveryEvent::ChildCaughtUp { call, item, was_idle } => {
                self.step(call).and_then(|step| step.child).ok_or("the call has no child")?;
                self.catch_up_mut().ok_or(NOT_RECOVERING)?.children.insert(call, was_idle);
                self.inbox_taken.push(item);
            }
            RecoveryEvent::CaughtUp => {
                let state = self.catch_up_mut().ok_or(NOT_RECOVERING)?;
                state.is_over = true;
                self.deadline = state.deadline;
            }
        }
        Ok(())
    }

    fn start_catch_up(&mut self, lost: LostPeriod) {
        let earlier = self.catch_up();
        let since = earlier.map_or(lost.since, |earlier| earlier.lost.since.min(lost.since));
        // A recovery with a later start has trusted some results without checking them.
        let last = self.last_catch_up().filter(|last| last.lost.since <= since);
        let count_shared = |times: &[(u64, Timestamp)]| times.iter().take_while(|(_, time)| *time <= since).count();
        let shared_results = count_shared(&self.index.result_times);
        let mut shared_steps = self.settled_calls()[..shared_results].iter().filter_map(|call| self.step(*call));
        let unreviewed = earlier.filter(|earlier| !earlier.has_dismissed(Concern::Twice));
        let unreviewed = unreviewed.into_iter().flat_map(|earlier| earlier.unguarded_requests.iter().copied());
        let state = CatchUp {
            lost: LostPeriod { since, ..lost },
            is_over: false,
            reached: self.lost_start(lost).map_or(since, |start| start.min(lost.until).max(since)),
            shared_calls: count_shared(&self.index.call_times),
            shared_results,
            unguarded_calls: self.calls.len(),
            unguarded_entries: self.length,
            earlier_reviews: self.reviews.len(),
            // A held child records a loss only after its recall, however late that is.
            has_unguarded_unwind: self
                .index
                .unwind_time
                .is_some_and(|(_, time)| since < time && (self.held.is_none() || time < lost.until)),
            // A doubt has replaced the times of the requests that an earlier recovery found.
            unguarded_requests: unreviewed.chain(self.requests_after(since)).collect(),
            used_results: last.map_or(0, |last| last.used_results).max(shared_results),
            trusted_results: last.map_or(0, |last| last.trusted_results).max(shared_results),
            path_reviews: 0,
            deadline: earlier.map_or(self.deadline, |earlier| earlier.deadline),
            has_pivot: shared_steps.any(|step| step.pivot && step.output().is_some()),
            doubted: Default::default(),
            children: Default::default(),
            confirmed: Default::default(),
            dismissed: Default::default(),
        };
        self.rare().catch_up = Some(Box::new(state));
        self.rare().trusted_claim = None;
        for call in &mut self.calls {
            if let CallState::Step(step) = call
                && step.output().is_some()
                && !step.check.running
            {
                step.forget_checks();
            }
        }
    }

    /// Gives the step an unanswered attempt that was made at some time in the lost period.
    fn doubt(&mut self, call: CallNumber, lost: LostPeriod, at: Timestamp) -> Result<(), &'static str> {
        let step = self.step_mut(call)?;
        if step.status != StepStatus::Open || step.running().is_some() || step.child.is_some() {
            return Err("only an open step without an attempt can be doubted");
        }
        let report = Concern::Step.report(lost, &format!("`{}` may have been sent since", step.step));
        let started = step.forward.started.max(1);
        let last = Some(Box::new((report.clone(), None)));
        step.forward = Attempts { started, last, urge: RetryCause::Repeat, ..Attempts::default() };
        step.intended = step.intended.min(lost.since);
        step.start_doubt(lost.until, report);
        let last_seen = step.doubt.unwrap_or(lost.until);
        self.note_unanswered(call, Phase::Forward, last_seen, last_seen);
        self.catch_up_mut().map(|state| state.doubted.insert(call, (at, started)));
        Ok(())
    }

    /// Takes the commit time of the latest entries. Unlike [`Run::written`], this also covers the times of a recovery.
    #[doc(hidden)]
    pub fn committed(&mut self, entries: &[Entry], at: Timestamp) {
        entries.iter().for_each(|entry| self.written(entry, at));
        let (length, index) = (self.length.saturating_sub(entries.len() as u64), &mut self.index);
        let (unwind, hold) = (index.unwind_time.as_mut_slice(), index.hold_time.as_mut_slice());
        for times in [&mut index.call_times[..], &mut index.result_times[..], unwind, hold] {
            times.iter_mut().rev().take_while(|(sequence, _)| *sequence > length).for_each(|(_, time)| *time = at);
        }
    }

    /// Updates the recovery for an entry that was just folded. The run had `calls` calls and `results` results before it.
    pub(super) fn track_recovery(&mut self, entry: &Entry, at: Timestamp, (calls, results): (usize, usize)) {
        let written = (self.length + 1, at);
        self.index.call_times.resize(self.calls.len(), written);
        self.index.result_times.resize(self.index.settled.len(), written);
        match entry {
            Entry::UnwindStarted { .. } => self.index.unwind_time = Some(written),
            Entry::Held { .. } => self.index.hold_time = Some(written),
            Entry::ClaimRequested { call, .. } if !self.trusts_claim(call.0 as usize) => {
                self.rare().unreviewed_claims.push(at);
            }
            Entry::ReviewSettled { decision: Decision::Retry, .. }
                if self.reviews.last().is_some_and(|review| Concern::of(&review.last) == Some(Concern::Claim)) =>
            {
                self.rare().trusted_claim = Some(calls);
            }
            _ => {}
        }
        if self.catch_up().is_none() {
            return;
        }
        let slept_until = match entry {
            Entry::WaitElapsed { call } if let Some(CallState::Wait(wait)) = self.calls.get(call.0 as usize) => {
                let was_alone = self.open_waits().next().is_none() && self.open_steps().next().is_none();
                self.lost_timeout(*call, wait).filter(|_| was_alone)
            }
            _ => None,
        };
        let Some(mut state) = self.rare().catch_up.take() else { return };
        state.reached = slept_until.map_or(state.reached, |until| until.min(state.lost.until).max(state.reached));
        if self.calls.len() > calls {
            state.used_results = results;
        }
        let has_new_result = self.settled_calls().len() > results;
        if has_new_result {
            state.dismissed.remove(&(Concern::Path, None));
        }
        let mut extends_deadline = has_new_result || matches!(entry, Entry::Recovery(RecoveryEvent::Started(_)));
        match entry {
            Entry::StepDone { call, by, .. } if let Ok(step) = self.step_mut(*call) => {
                state.has_pivot |= step.pivot && *by != By::Reply;
                step.forget_checks();
            }
            // The run has moved on, so the next stop needs its own review.
            Entry::SignalReceived { .. } | Entry::ChildReported { .. } => {
                state.dismissed.remove(&(Concern::Stop, None));
            }
            Entry::ReviewSettled { review, decision, .. } => {
                let settled = self.reviews.iter().find(|known| known.number == *review);
                let concern = settled.and_then(|review| Concern::of(&review.last));
                extends_deadline = concern.is_some_and(|concern| concern != Concern::Stop);
                // An unwind need not ask about the same requests again.
                let dismisses = *decision == Decision::Retry
                    || *decision == Decision::Compensate && concern == Some(Concern::Twice);
                match concern.filter(|_| dismisses && self.reviews.len() > state.earlier_reviews) {
                    Some(Concern::Missing) => state.confirmed.extend(self.missing_effects()),
                    Some(Concern::Path) => state.trust_path(results),
                    Some(concern) => drop(state.dismissed.insert((concern, settled.and_then(|review| review.call)))),
                    None => {}
                }
            }
            _ => {}
        }
        if extends_deadline && state.deadline > Some(state.lost.since) {
            self.deadline = self.deadline.max(Some(at.plus(GRACE)));
        }
        self.rare().catch_up = Some(state);
    }

    fn missing_effects(&self) -> impl Iterator<Item = CallNumber> {
        self.unsettled_steps().filter(|(_, step)| step.is_missing()).map(|(call, _)| call)
    }
}

impl StepState {
    /// During a recovery, returns whether a check no longer finds the effect of this completed step.
    pub(crate) fn is_missing(&self) -> bool {
        self.output().is_some() && self.check.look == Some(Look::NotApplied)
    }
}
