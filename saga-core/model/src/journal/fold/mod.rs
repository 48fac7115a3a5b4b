//! Folds entries into the state of a run. An entry that the engine cannot have written is rejected with a reason.
//!
//! [`Run::apply`] takes three steps:
//!
//! 1. `admit` rejects an entry that cannot occur at this point, whatever its fields are.
//! 2. `transition` has one line for each kind of entry. The method that it calls validates the entry first, and only
//!    then changes the run.
//! 3. `update_derived_state` updates the indexes and histories that entries of many kinds affect. It cannot fail.

mod attempts;
mod breakers;
mod calls;
mod children;
mod commit_times;
mod failures;
mod index;
mod keys;
mod length;
mod lifecycle;
mod once;
mod pauses;
mod recovery;
mod reviews;
mod rewinds;
mod steps;
mod undos;

pub(crate) use attempts::worker_lost;

use super::entries::{Entry, HandoverEvent, LargePayloads, RecoveryEvent, Review};
use super::error::Broken;
use super::state::{CallRecord, CallState, ClaimStatus, ConvertedValues, Handover, OptionalState, Run};
use crate::run::{CallNumber, Timestamp};
use steps::Intent;

/// The rule that a rejected entry violates.
type Rejection = &'static str;

/// The counts of a run before an entry, which show what the entry has added.
#[derive(Clone, Copy)]
struct Before {
    results: usize,
    /// The size in memory of the entry's own call.
    call_size: usize,
}

impl Run {
    /// Applies an entry that was written at `at`. An entry that cannot follow the previous ones is rejected, and leaves
    /// the run unchanged.
    pub fn apply(&mut self, entry: &Entry, at: Timestamp) -> Result<(), Broken> {
        let sequence = self.next_sequence();
        let before = Before { results: self.settled_calls().len(), call_size: self.call_size(entry) };
        let reject = |why| Broken::Foreign { sequence, kind: entry.kind(), why };
        self.admit(entry).map_err(reject)?;
        self.transition(entry, at).map_err(reject)?;
        self.update_derived_state(entry, at, before);
        self.length = sequence;
        self.updated = at;
        Ok(())
    }

    fn admit(&self, entry: &Entry) -> Result<(), Rejection> {
        if self.ended().is_some() {
            return Err("the run is over");
        }
        if !is_allowed_in_review(entry) && self.open_review().is_some() {
            return Err("the run cannot continue while a review is open");
        }
        self.admit_while_held(entry)?;
        self.admit_for_child_call(entry)
    }

    /// The table of transitions.
    fn transition(&mut self, entry: &Entry, at: Timestamp) -> Result<(), Rejection> {
        match *entry {
            // The start of the run, and what it inherits: `lifecycle`.
            Entry::Started { .. } => return Err("the run has already started"),
            Entry::StartDelayed { delay } => self.delay_start(delay, at)?,
            Entry::TurnBegan { turn, previous, ref first_input } => self.begin_turn(turn, previous, first_input)?,
            Entry::FirstTurn { run } => self.name_first_turn(run)?,
            Entry::StateCarriedOver { ref state } => self.carry_state_over(state)?,
            Entry::Prioritized { priority } => self.prioritize(priority)?,
            Entry::ContextSet(ref pairs) => self.set_context(pairs)?,
            Entry::UsesBlobs { ref owners } => self.optional_mut().inherited.blob_owners.extend(owners),
            Entry::Labelled { ref name, ref value } => self.labels.push((name.clone(), value.clone())),
            Entry::Traced { ref context } => self.trace = Some(Box::new(context.clone())),
            Entry::DeadlineSet { until } => self.deadline = Some(until),

            // Its end: `lifecycle`.
            Entry::CancelTaken { request, ref by, ref reason } => self.take_cancel(request, by, reason),
            Entry::UnwindStarted { ref cause } => self.start_unwind(cause)?,
            Entry::BeganAgain { next, .. } => self.end_turn(next)?,
            Entry::Ended { ref end } => self.end_run(end)?,

            // A step, from its intent to its outcome: `steps`, `keys`.
            Entry::StepIntended {
                call,
                ref step,
                ref inputs,
                ref needs,
                ref consumes,
                pivot,
                transactional,
                child,
                ref key,
                ..
            } => {
                self.intend_step(call, Intent { step, inputs, needs, consumes, pivot, transactional, child, key }, at)?
            }
            Entry::StepQueued { call } => self.queue_step(call)?,
            Entry::Valued { call, ref amount } => self.set_amount(call, amount)?,
            Entry::StepDone { call, ref output, by } => self.complete_step(call, output.clone(), by)?,
            Entry::StepFailed { call, ref error } => self.fail_step(call, error)?,
            Entry::StepSkipped(call) => self.skip_step(call)?,
            Entry::EffectReported { call, item, applied, .. } => self.take_effect_report(call, item, applied)?,
            Entry::FailureIdentified { call, at, ref evidence } => self.identify_failure(call, at, evidence),
            Entry::KeyRenewed { call } => self.renew_key(call)?,

            // The attempts of a step, its check and its undo: `attempts`, `breakers`.
            Entry::AttemptStarted { call, phase, attempt, .. } => self.start_attempt(call, phase, attempt, at)?,
            Entry::ValuesConverted { call, phase, ref digest, is_lossy } => {
                self.convert_values(call, phase, ConvertedValues { digest: digest.clone(), is_lossy })?
            }
            Entry::CheckpointSaved(ref saved) => self.save_checkpoint(saved, at)?,
            Entry::AttemptFailed { call, phase, ref report, ref error, again_in } => {
                self.fail_attempt(call, phase, report, error, again_in, at)?
            }
            Entry::AttemptDeferred { call, phase, ref report, ref error, again_in } => {
                self.defer_attempt(call, phase, report, error, again_in, at)?
            }
            Entry::OwnCodeUsed { call, phase } => self.note_own_code(call, phase)?,
            Entry::AttemptInterrupted { call, phase } => self.interrupt_attempt(call, phase, at)?,
            Entry::AttemptLost { call, phase } => self.lose_attempt(call, phase, at)?,
            Entry::TakenOver { call, phase, lease_end } => self.take_over(call, phase, lease_end)?,
            Entry::Looked { call, found, again_in } => self.end_check(call, found, again_in, at)?,
            Entry::BackoffEnded { call, phase, item, .. } => self.end_backoff(call, phase, item)?,
            Entry::BreakerAwaited(ref hold) => self.await_breaker(hold, at)?,
            Entry::BreakerPassed(ref pass) => self.pass_breaker(pass)?,
            Entry::BreakerOverdue(call) => self.note_overdue_wait(call)?,

            // `once` claims: `once`.
            Entry::ClaimRequested { call, ref name, ref key, remembered, handles_duplicate } => {
                self.request_claim(call, name, key, remembered, handles_duplicate, at)?
            }
            Entry::ClaimTaken { call } => self.answer_claim(call, ClaimStatus::Taken)?,
            Entry::ClaimDenied { call, holder, in_progress, can_unwind } => {
                self.answer_claim(call, ClaimStatus::Denied { holder, in_progress, can_unwind })?
            }
            Entry::DuplicateFound { call, holder } => self.find_duplicate(call, holder)?,
            Entry::ClaimReleased { call } => self.release_claim(call)?,

            // Undos: `undos`, `rewinds`.
            Entry::Undone { call, by } => self.confirm_undo(call, by, at)?,
            Entry::Kept { call } => self.keep_effect(call)?,
            Entry::BranchesLost { call, ref lost } => self.lose_branches(call, lost)?,
            Entry::WentBack { call, to, item, .. } => self.rewind(call, to, item)?,

            // The body's other calls: `calls`.
            Entry::WaitStarted { call, ref wait } => self.start_wait(call, wait.clone(), wait.until(at))?,
            Entry::WaitStartedUntil { call, ref signal, until } => self.start_wait_until(call, signal, until, at)?,
            Entry::SignalReceived { call, signal, ref payload } => self.receive_signal(call, signal, payload)?,
            Entry::WaitElapsed { call } => self.end_wait(call, None)?,
            Entry::ValueDrawn { call, ref kind, ref value } => self.draw_value(call, kind, value)?,
            Entry::StateShown { call, ref state } => self.publish_state(call, state)?,
            Entry::RequestAnswered { call, request, .. } => self.answer_request(call, request)?,
            Entry::Detached { call, ref saga, run, .. } => self.start_detached(call, saga, run)?,

            // The run as a parent, and as a child: `children`.
            Entry::ChildRecalled { call } => self.recall_child(call)?,
            Entry::ChildReported { call, item, ref report } => self.take_child_report(call, item, report, at)?,
            Entry::Held { ref output } => self.hold_for_parent(output)?,
            Entry::Released { request } => self.take_release(request),

            // Reviews: `reviews`.
            Entry::ReviewOpened { review, call, reason, ref owner, ref last, ref first, ref actions } => self
                .start_review(Review {
                    number: review,
                    call,
                    reason,
                    owner: owner.clone(),
                    last: last.clone(),
                    first: first.clone(),
                    actions: actions.clone(),
                    open: true,
                })?,
            Entry::ReviewSettled { review, request, ref decision, .. } => {
                self.settle_review(review, request, decision)?
            }

            // Pauses: `pauses`.
            Entry::Paused { item, ref by, ref why } => self.take_pause(item, by, why, at),
            Entry::Resumed { item, .. } => self.take_resume(item),
            Entry::PausedWithFamily { item, cause, ref by, ref why, .. } => {
                self.take_family_pause(item, cause, by, why, at)
            }
            Entry::PauseEnded { item, cause, ref by, .. } => self.end_pause(item, cause, by, at),

            // A loss of commits: `recovery`.
            Entry::Recovery(RecoveryEvent::StartChecked(until)) => self.note_checked_start(until),
            Entry::Recovery(RecoveryEvent::Started(lost)) => self.start_recovery(lost),
            Entry::Recovery(RecoveryEvent::Doubted(call)) => self.doubt_step(call, at)?,
            Entry::Recovery(RecoveryEvent::DoubtedByServerChange { call, changed }) => {
                self.doubt_step_after_server_change(call, changed, at)?
            }
            Entry::Recovery(RecoveryEvent::Confirmed(call)) => self.confirm_effect(call)?,
            Entry::Recovery(RecoveryEvent::ChildCaughtUp { call, item, was_idle }) => {
                self.note_child_caught_up(call, item, was_idle)?
            }
            Entry::Recovery(RecoveryEvent::SameOutcome { .. }) => self.note_same_outcome()?,
            Entry::Recovery(RecoveryEvent::ChildHasSameOutcome { call, item, completes }) => {
                self.note_child_outcome(call, item, completes)?
            }
            Entry::Recovery(RecoveryEvent::CaughtUp) => self.end_recovery()?,

            // Entries that only consume an inbox item.
            Entry::DecisionRefused { request, .. } => self.inbox_taken.push(request),
            Entry::Dismissed { item, .. } | Entry::SignalDiscarded { item, .. } => self.inbox_taken.push(item),

            // Every other entry affects a handover too, so `track_handover` handles all of them.
            Entry::Handover(_) => {}
        }
        Ok(())
    }

    fn update_derived_state(&mut self, entry: &Entry, at: Timestamp, before: Before) {
        self.index.size += self.call_size(entry).saturating_sub(before.call_size);
        self.index.last_taken = self.index.last_taken.max(self.inbox_taken.last().copied().unwrap_or(0));
        if let Some(call) = self.affected_call(entry) {
            self.reindex(call);
            self.reindex_claim(call);
            self.track_failures(call, entry, at);
            self.settle_finished_undos();
        }
        // The entry may have given calls their results, so these two follow the indexes.
        self.index_times(entry, at);
        self.track_recovery(entry, at, before);

        if let Some(worker) = entry.worker() {
            self.worker = Some(worker.to_owned());
        }
        self.count_against_limit(entry);
        self.track_identities(entry);
        self.track_delays(entry, at);
        self.track_handover(entry, at);
        self.note_large_payload(self.next_sequence(), entry);
    }

    /// Returns the call whose state the entry may have changed.
    fn affected_call(&self, entry: &Entry) -> Option<CallNumber> {
        match entry {
            Entry::ReviewSettled { review, .. } => self.blocking_review(*review)?.call,
            _ => entry.call(),
        }
    }

    /// Returns the size in memory of the entry's call, or 0 if there is no such call.
    fn call_size(&self, entry: &Entry) -> usize {
        let Some(call) = entry.call() else { return 0 };
        self.calls.get(call.0 as usize).map_or(0, CallState::size)
    }

    /// Adds a worker to the search for one that can read the run. Any other entry ends that search.
    fn track_handover(&mut self, entry: &Entry, at: Timestamp) {
        if let Entry::Handover(HandoverEvent::Left { worker, .. }) = entry {
            let handover = self.optional_mut().handover.get_or_insert(Handover { since: at, workers: Vec::new() });
            handover.workers.push(worker.clone());
        } else if let Some(optional) = &mut self.optional {
            optional.handover = None;
        }
    }

    fn note_large_payload(&mut self, sequence: u64, entry: &Entry) {
        if LargePayloads::would_note(entry) {
            self.optional_mut().large_payloads.note(sequence, entry);
        }
    }

    /// Returns the sequence number of the entry that is being applied.
    fn next_sequence(&self) -> u64 {
        self.length + 1
    }

    /// Returns the optional state, and allocates it if necessary.
    fn optional_mut(&mut self) -> &mut OptionalState {
        self.optional.get_or_insert_default()
    }

    /// Changes the record of a call, and allocates it if necessary.
    fn update_record(&mut self, call: CallNumber, change: impl FnOnce(&mut CallRecord)) {
        self.optional_mut().calls.update(call, change);
    }

    /// Changes the record of a call only if it has one. Use this to remove state, because it allocates nothing.
    fn update_existing_record(&mut self, call: CallNumber, change: impl FnOnce(&mut CallRecord)) {
        if self.optional().calls.get(call).is_some() {
            self.update_record(call, change);
        }
    }
}

/// Returns whether an entry may be written while a blocking review is open. None of these starts an attempt.
fn is_allowed_in_review(entry: &Entry) -> bool {
    matches!(
        entry,
        Entry::ReviewSettled { .. }
            | Entry::DecisionRefused { .. }
            | Entry::CancelTaken { .. }
            | Entry::Released { .. }
            | Entry::EffectReported { .. }
            | Entry::Paused { .. }
            | Entry::Resumed { .. }
            | Entry::PausedWithFamily { .. }
            | Entry::PauseEnded { .. }
            | Entry::FailureIdentified { .. }
            | Entry::Dismissed { .. }
            | Entry::SignalDiscarded { .. }
            | Entry::UsesBlobs { .. }
            | Entry::ClaimRequested { .. }
            | Entry::ClaimTaken { .. }
            | Entry::ClaimDenied { .. }
            | Entry::ClaimReleased { .. }
            | Entry::Handover(_)
            | Entry::Recovery(
                RecoveryEvent::Started(_)
                    | RecoveryEvent::ChildCaughtUp { .. }
                    | RecoveryEvent::ChildHasSameOutcome { .. }
            )
    )
}
