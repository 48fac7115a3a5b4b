//! Folds entries into the state of a run. An entry that the engine cannot have written is rejected with a reason.

use super::amount::Amount;
use super::catch_up::RecoveryEvent;
use super::entry::Entry;
use super::entry_fields::{By, End, PauseCause, Phase, WaitKind};
use super::error::Broken;
use super::index_fields::Index;
use super::review::Review;
use super::rules_version::RulesVersion;
use super::shared_inputs::LargePayloads;
use super::state::{
    Attempts, CallState, ChildState, ClaimStatus, ConvertedValues, RetryCause, Run, RunPhase, StepState, StepStatus,
    Takeover, ValueKind, ValueState,
};
use crate::contract::Class;
use crate::exchange::{FailureReport, KEY_FORGOTTEN};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};

impl Run {
    /// Creates a run from its first entry. Fails if that entry is not `started`.
    pub fn begin(id: RunId, first: &Entry, at: Timestamp) -> Result<Run, Broken> {
        let Entry::Started { saga, version, fingerprint, tenant, inputs, deadline, parent } = first else {
            return Err(Broken::NoBeginning);
        };
        let mut run = Run {
            id,
            saga: saga.clone(),
            version: *version,
            fingerprint: *fingerprint,
            tenant: tenant.clone(),
            inputs: inputs.clone(),
            started: at,
            delayed_until: None,
            turn: 1,
            next_turn: None,
            previous_turn: None,
            shown: None,
            labels: Vec::new(),
            trace: None,
            first_input: None,
            deadline: deadline.map(|duration| at.plus(duration)),
            parent: *parent,
            held: None,
            released: false,
            length: 1,
            updated: at,
            worker: None,
            calls: Vec::new(),
            phase: RunPhase::Forward,
            cause: None,
            cancel: None,
            reviews: Vec::new(),
            inbox_taken: Vec::new(),
            rules: RulesVersion::CURRENT,
            key_forms: Vec::new(),
            rare: None,
            index: Index::default(),
        };
        run.note_large_payload(1, first);
        Ok(run)
    }

    /// Applies an entry that was written at `at`. An entry that cannot follow the previous ones is rejected, and leaves
    /// the run unchanged.
    pub fn apply(&mut self, entry: &Entry, at: Timestamp) -> Result<(), Broken> {
        let sequence = self.length + 1;
        let size_of_call = |run: &Run| Some(run.calls.get(entry.call()?.0 as usize)?.size());
        let size_before = size_of_call(self).unwrap_or(0);
        let counts_before = (self.calls.len(), self.settled_calls().len());
        self.fold(entry, at).map_err(|why| Broken::Foreign { sequence, kind: entry.kind(), why })?;
        self.index.size += size_of_call(self).unwrap_or(0).saturating_sub(size_before);
        self.index.last_taken = self.index.last_taken.max(self.inbox_taken.last().copied().unwrap_or(0));
        let affected = match entry {
            Entry::ReviewSettled { review, .. } => {
                self.reviews.iter().find(|known| known.number == *review).and_then(|known| known.call)
            }
            _ => entry.call(),
        };
        if let Some(call) = affected {
            self.reindex(call);
            self.reindex_claim(call);
            self.track_failure(call, entry, at);
            self.settle_finished_undos();
        }
        if let Some(worker) = entry.worker() {
            self.worker = Some(worker.to_owned());
        }
        self.count_entry(entry);
        self.index_identity(entry);
        self.track_delays(entry, at);
        self.track_handover(entry, at);
        self.track_recovery(entry, at, counts_before);
        self.note_large_payload(sequence, entry);
        self.length = sequence;
        self.updated = at;
        Ok(())
    }

    /// Takes the commit time `at` of an entry that is already applied. Recomputes `updated`, the end of a wait and the
    /// start of a retry from that time, so that they match those of a run that is loaded from the journal.
    pub fn written(&mut self, entry: &Entry, at: Timestamp) {
        self.updated = at;
        if let Entry::WaitStarted { call, wait } = entry
            && let Some(CallState::Wait(state)) = self.calls.get_mut(call.0 as usize)
        {
            state.until = wait.until(at);
        }
        if let Entry::AttemptStarted { call, phase: Phase::Forward, attempt: 2.., .. } = entry {
            self.rare().retries.insert(*call, at);
        }
    }

    /// Returns the large payloads of the journal so far.
    #[doc(hidden)]
    pub fn large_payloads(&self) -> &LargePayloads {
        self.rare.as_ref().map_or(LargePayloads::NONE, |rare| &rare.large_payloads)
    }

    fn note_large_payload(&mut self, sequence: u64, entry: &Entry) {
        if LargePayloads::would_note(entry) {
            self.rare().large_payloads.note(sequence, entry);
        }
    }

    pub(super) fn push_call(&mut self, call: CallState) {
        if self.calls.is_empty() {
            // Many runs stay at their first call for a long time, so do not over-allocate.
            self.calls.reserve_exact(1);
        }
        self.index.has_branched |= self.open_steps().next().is_some() || self.open_waits().next().is_some();
        self.calls.push(call);
    }

    fn fold(&mut self, entry: &Entry, at: Timestamp) -> Result<(), &'static str> {
        if self.ended().is_some() {
            return Err("the run is over");
        }
        let allowed_in_review = matches!(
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
                | Entry::Recovery(RecoveryEvent::Started(_) | RecoveryEvent::ChildCaughtUp { .. })
        );
        if !allowed_in_review && self.open_review().is_some() {
            return Err("the run cannot continue while a review is open");
        }
        self.validate_for_child(entry)?;
        let forward = self.phase == RunPhase::Forward;
        match entry {
            Entry::Started { .. } => return Err("the run has already started"),
            Entry::StartDelayed { .. } | Entry::TurnBegan { .. } if self.length > 1 => {
                return Err("it can only be the second entry");
            }
            Entry::StartDelayed { delay } => self.delay(*delay, at),
            Entry::TurnBegan { turn, previous, first_input } => {
                self.previous_turn = Some(*previous);
                (self.turn, self.first_input) = (*turn, Some(Box::new(first_input.clone())));
            }
            Entry::BeganAgain { next, .. } => self.begin_again(*next)?,
            Entry::StepIntended { call, step, inputs, needs, consumes, pivot, transactional, child, key, .. } => {
                if !forward {
                    return Err("no forward work may begin during an unwind");
                }
                self.is_next(*call)?;
                needs.iter().chain(consumes).try_for_each(|evidence| self.is_evidence(*evidence))?;
                // This entry starts a child atomically, so a child has no attempt that could be in doubt.
                let attempts = u32::from(child.is_none());
                let child = child.map(|run| ChildState { run, recalled: false, gone: false });
                self.push_call(CallState::Step(Box::new(StepState {
                    step: step.clone(),
                    inputs: inputs.clone(),
                    needs: needs.clone(),
                    consumes: consumes.clone(),
                    pivot: *pivot,
                    transactional: *transactional,
                    child,
                    key: key.clone(),
                    intended: at,
                    status: StepStatus::Open,
                    settled: None,
                    forward: Attempts { started: attempts, running: attempts > 0, ..Attempts::default() },
                    check: Attempts::default(),
                    undo: Attempts::default(),
                    doubt: None,
                    first_unknown: None,
                    neutralise: false,
                    consumed_by: None,
                    undone: None,
                    kept: false,
                })));
            }
            Entry::StepQueued { call } => self.queue(*call)?,
            Entry::BreakerAwaited(hold) => self.await_breaker(hold, at)?,
            Entry::BreakerPassed(pass) => self.pass_breaker(pass, at)?,
            Entry::AttemptStarted { call, phase, attempt, .. } => {
                self.attempt_started(*call, *phase, *attempt)?;
                if !self.is_in_doubt(*call) {
                    self.forget_pending(*call);
                }
                match phase {
                    Phase::Forward if *attempt > 1 => drop(self.rare().retries.insert(*call, at)),
                    // Time spent queued does not count against `total_timeout`, `expires_after` or the lifetime of the
                    // key.
                    Phase::Forward => self.step_mut(*call)?.intended = at,
                    Phase::Undo => self.rare().undos.push((*call, at)),
                    Phase::Check => {}
                }
            }
            Entry::AttemptFailed { call, phase, report, error, again_in } => {
                self.running_mut(*call, *phase)?.attempts_mut(*phase).failed += 1;
                self.attempt_ended(*call, *phase, (report, error), again_in.map(|duration| at.plus(duration)), at)?;
                self.note_failed_attempt(*call, *phase, report.class);
            }
            Entry::AttemptDeferred { call, phase, report, error, again_in } => {
                self.attempt_ended(*call, *phase, (report, error), Some(at.plus(*again_in)), at)?;
                self.note_postponement(*call, *phase, *again_in);
                self.note_failed_attempt(*call, *phase, report.class);
            }
            &Entry::BackoffEnded { call, phase, item, .. } => self.end_backoff(call, phase, item)?,
            Entry::AttemptLost { call, phase } => {
                self.attempt_dropped(*call, *phase, lost(), at)?.lost += 1;
                self.note_unanswered(*call, *phase, self.attempt_start(*call, *phase).unwrap_or(at), at);
            }
            &Entry::TakenOver { call, phase, lease_end } => self.take_over(Takeover { call, phase, lease_end })?,
            Entry::AttemptInterrupted { call, phase } => {
                let message = "the worker was asked to stop before the step answered";
                let report = FailureReport::internal(Class::Unknown, "interrupted", message);
                self.attempt_dropped(*call, *phase, report, at)?;
                self.note_unanswered(*call, *phase, at, at);
            }
            Entry::Looked { call, found, again_in } => {
                self.looked(*call, *found, again_in.map(|duration| at.plus(duration)), at)?;
            }
            Entry::StepDone { call, output, by } => self.step_done(*call, output.clone(), *by)?,
            Entry::StepFailed { call, error } => {
                let sequence = self.length + 1;
                let step = self.open(*call)?;
                if step.running().is_some() {
                    return Err("an attempt of the step is still running");
                }
                step.status = StepStatus::Failed { error: error.clone() };
                step.settled = Some(sequence);
                if step.doubt.take().is_some() {
                    self.rare().failed_in_doubt.insert(*call);
                }
            }
            Entry::Undone { call, by } => {
                self.step_undone(*call, *by)?;
                if *by == By::Person {
                    self.mark_undone(*call, at);
                }
            }
            Entry::Kept { call } => {
                let step = self.step_mut(*call)?;
                step.can_be_undone()?;
                if step.output().is_none() {
                    return Err("only a confirmed effect can be kept");
                }
                step.kept = true;
            }
            Entry::ChildRecalled { call } => self.recall_child(*call)?,
            Entry::ChildReported { call, item, report } => self.apply_child_report(*call, *item, report, at)?,
            Entry::Held { output } => self.hold(output)?,
            Entry::Released { request } => {
                self.inbox_taken.push(*request);
                self.released = true;
            }
            Entry::WaitStarted { call, wait } => self.begin_wait(*call, wait.clone(), wait.until(at))?,
            Entry::WaitStartedUntil { call, signal, until } => {
                let kind = match signal {
                    Some(name) => WaitKind::Signal { name: name.clone(), within: Some(until.since(at)) },
                    None => WaitKind::Sleep { length: until.since(at) },
                };
                self.begin_wait(*call, kind, Some(*until))?;
            }
            Entry::FirstTurn { run } => self.name_first_turn(*run)?,
            Entry::StateCarriedOver { state } => self.carry_state_over(state)?,
            Entry::UsesBlobs { owners } => self.rare().blob_owners.extend(owners),
            Entry::Labelled { name, value } => self.labels.push((name.clone(), value.clone())),
            Entry::Prioritized { priority } => self.prioritize(*priority)?,
            Entry::ContextSet(pairs) => self.set_context(pairs)?,
            Entry::Traced { context } => self.trace = Some(Box::new(context.clone())),
            Entry::Valued { call, amount } => self.set_amount(*call, amount)?,
            Entry::EffectReported { call, item, applied, .. } => {
                self.take_report(*call, *applied)?;
                self.inbox_taken.push(*item);
            }
            Entry::WentBack { call, to, item, .. } => {
                self.rewind(*call, *to)?;
                self.inbox_taken.push(*item);
            }
            Entry::FailureIdentified { call, at, evidence } => {
                self.rare().reported_failures.push((*call, *at, evidence.clone()));
            }
            Entry::Paused { item, by, why } => {
                self.begin_pause(PauseCause::Operator { run: self.id, item: *item }, by, why, at);
                self.inbox_taken.push(*item);
            }
            Entry::PausedWithFamily { item, cause, by, why, .. } => {
                self.begin_pause(*cause, by, why, at);
                self.inbox_taken.push(*item);
            }
            Entry::Resumed { item, .. } => {
                let id = self.id;
                self.end_pauses(|cause| cause.is_request_for(id));
                self.inbox_taken.push(*item);
            }
            Entry::PauseEnded { item, cause, by, .. } => {
                // The end of a pause can arrive before its start. Record the pause, so that the late start is ignored.
                self.begin_pause(*cause, by, "", at);
                self.end_pauses(|known| known == *cause);
                self.inbox_taken.extend(item);
            }
            &Entry::ValuesConverted { call, phase, ref digest, is_lossy } => {
                self.running_mut(call, phase)?;
                self.note_conversion(call, phase, ConvertedValues { digest: digest.clone(), is_lossy });
            }
            Entry::CheckpointSaved(saved) => self.save_checkpoint(saved, at)?,
            Entry::KeyRenewed { call } => self.renew_key(*call)?,
            Entry::ClaimRequested { call, name, key, remembered } => {
                self.request_claim(*call, name, key, *remembered)?
            }
            Entry::ClaimTaken { call } => self.answer_claim(*call, ClaimStatus::Taken)?,
            &Entry::ClaimDenied { call, holder, in_progress, can_unwind } => {
                self.answer_claim(call, ClaimStatus::Denied { holder, in_progress, can_unwind })?
            }
            Entry::ClaimReleased { call } => self.release_claim(*call)?,
            Entry::Recovery(event) => self.recover(*event, at)?,
            Entry::Handover(_) => {}
            Entry::DeadlineSet { until } => self.deadline = Some(*until),
            Entry::StateShown { call, state } => self.show(*call, state)?,
            Entry::RequestAnswered { call, request, .. } => self.answer(*call, *request)?,
            Entry::BranchesLost { call, lost } => self.lose(*call, lost)?,
            Entry::Detached { call, saga, run, .. } => self.detach(*call, saga, *run)?,
            Entry::SignalReceived { call, signal, payload } => {
                self.end_wait(*call, Some(payload.clone()))?;
                self.inbox_taken.push(*signal);
            }
            Entry::WaitElapsed { call } => self.end_wait(*call, None)?,
            Entry::ValueDrawn { call, kind, value } => {
                self.is_next(*call)?;
                let (kind, mut settled) = (ValueKind::parse(kind), Some(self.length + 1));
                if let ValueKind::Undo(step) = kind {
                    self.step_mut(step)?.can_be_undone()?;
                    settled = None;
                }
                self.push_call(CallState::Value(Box::new(ValueState::new(kind, value.clone(), settled))));
            }
            Entry::CancelTaken { request, by, reason } => {
                self.inbox_taken.push(*request);
                self.cancel.get_or_insert_with(|| Box::new((by.clone(), reason.clone())));
            }
            Entry::UnwindStarted { cause } => {
                if !forward {
                    return Err("the unwind has already begun");
                }
                if self.has_unconsumed_pivot() {
                    return Err("a run cannot unwind past its pivot");
                }
                self.cause = Some(Box::new(cause.clone()));
                self.phase = RunPhase::Unwinding(cause.clone());
                self.end_pauses(|_| true);
            }
            Entry::ReviewOpened { review, call, reason, owner, last, first, actions } => {
                if *review as usize != self.reviews.len() + 1 {
                    return Err("reviews are numbered from 1 without gaps");
                }
                if self.is_attempting() {
                    return Err("an attempt is still running");
                }
                self.validate_actions(*call, *reason, actions)?;
                self.reviews.push(Review {
                    number: *review,
                    call: *call,
                    reason: *reason,
                    owner: owner.clone(),
                    last: last.clone(),
                    first: first.clone(),
                    actions: actions.clone(),
                    open: true,
                });
                if let Some(call) = call.filter(|_| last.code.as_deref() == Some(KEY_FORGOTTEN)) {
                    self.note_key_warning(call);
                }
            }
            Entry::ReviewSettled { review, request, decision, .. } => {
                self.settle_review(*review, *request, decision)?
            }
            Entry::DecisionRefused { request: item, .. }
            | Entry::Dismissed { item, .. }
            | Entry::SignalDiscarded { item, .. } => self.inbox_taken.push(*item),
            Entry::Ended { end } => {
                let legal = match end {
                    End::Completed { .. } => forward,
                    End::Refused { .. } | End::Cancelled => !forward,
                    End::Abandoned { .. } => true,
                };
                if !legal {
                    return Err("the run cannot end this way in its current phase");
                }
                self.phase = RunPhase::Ended(end.clone());
            }
        }
        Ok(())
    }

    /// Reverts the first attempt, which `step_intended` counted as started, because the step still waits for a permit.
    fn queue(&mut self, call: CallNumber) -> Result<(), &'static str> {
        let is_last = call.0 as usize + 1 == self.calls.len();
        let step = self.step_mut(call)?;
        if !is_last || step.forward.started != 1 || !step.forward.running {
            return Err("a step can be queued only right after its `step_intended` entry");
        }
        step.forward = Attempts::default();
        Ok(())
    }

    fn set_amount(&mut self, call: CallNumber, amount: &Amount) -> Result<(), &'static str> {
        if call.0 as usize + 1 != self.calls.len() || self.step(call).is_none() || self.amount(call).is_some() {
            return Err("an amount can be recorded only once, and only for a step that is the latest call");
        }
        self.rare().amounts.push((call, amount.clone()));
        Ok(())
    }

    fn attempt_started(&mut self, call: CallNumber, phase: Phase, attempt: u32) -> Result<(), &'static str> {
        // During an unwind, a retry can still ask for the result of a request that is in progress.
        if phase == Phase::Forward && !self.goes_forward(call) && !self.is_in_doubt(call) {
            return Err("no forward work may begin during an unwind");
        }
        let may_confirm = phase == Phase::Check && self.catch_up().is_some();
        let step = self.step_mut(call)?;
        if step.running().is_some() {
            return Err("another attempt of the call is running");
        }
        if phase != Phase::Undo && step.status != StepStatus::Open && !(may_confirm && step.output().is_some()) {
            return Err("the step is settled");
        }
        if phase == Phase::Undo {
            step.can_be_undone()?;
        }
        let attempts = step.attempts_mut(phase);
        if attempt != attempts.started + 1 {
            return Err("attempts are numbered from 1 without gaps");
        }
        attempts.started = attempt;
        attempts.running = true;
        attempts.again = None;
        attempts.urge = RetryCause::None;
        if phase == Phase::Undo && step.status == StepStatus::Open {
            step.neutralise = true;
        } else if phase == Phase::Forward && step.undo.started == 0 {
            // Up to release 0.1.2, a retry of an undo without attempts sent the step instead.
            (step.neutralise, step.undo.urge) = (false, RetryCause::None);
        }
        Ok(())
    }

    pub(super) fn step_done(&mut self, call: CallNumber, output: Payload, by: By) -> Result<(), &'static str> {
        for consumed in self.open(call)?.consumes.clone() {
            self.step_mut(consumed)?;
        }
        let sequence = self.length + 1;
        let step = self.open(call)?;
        for phase in [Phase::Forward, Phase::Check, Phase::Undo] {
            step.attempts_mut(phase).running = false;
        }
        step.status = StepStatus::Done { output, by };
        step.settled = Some(sequence);
        step.doubt = None;
        for consumed in step.consumes.clone() {
            self.step_mut(consumed)?.consumed_by = Some(call);
            self.reindex(consumed);
        }
        Ok(())
    }

    fn attempt_ended(
        &mut self,
        call: CallNumber,
        phase: Phase,
        (report, error): (&FailureReport, &Option<Payload>),
        again: Option<Timestamp>,
        at: Timestamp,
    ) -> Result<(), &'static str> {
        let step = self.running_mut(call, phase)?;
        let attempts = step.attempts_mut(phase);
        (attempts.running, attempts.lost, attempts.again) = (false, 0, again);
        attempts.last = Some(Box::new((report.clone(), error.clone())));
        if phase == Phase::Forward && report.class == Class::Unknown {
            step.start_doubt(at, report.clone());
        } else if phase == Phase::Forward && step.doubt.is_some() {
            // A check could not tell while the request was in progress, and a retry is declined later. Another can.
            step.forget_checks();
        }
        if report.class == Class::Unknown {
            self.note_unanswered(call, phase, at, at);
        } else if phase == Phase::Forward && report.class == Class::Refused {
            self.forget_pending(call);
        }
        Ok(())
    }

    /// Records a lost or interrupted attempt, whose outcome is unknown. Returns the attempts of its phase.
    fn attempt_dropped(
        &mut self,
        call: CallNumber,
        phase: Phase,
        report: FailureReport,
        at: Timestamp,
    ) -> Result<&mut Attempts, &'static str> {
        let step = self.running_mut(call, phase)?;
        let attempts = step.attempts_mut(phase);
        attempts.running = false;
        attempts.last = Some(Box::new((report.clone(), None)));
        attempts.urge = RetryCause::Repeat;
        if phase == Phase::Forward {
            step.start_doubt(at, report);
        }
        Ok(step.attempts_mut(phase))
    }

    pub(super) fn is_next(&self, call: CallNumber) -> Result<(), &'static str> {
        if call.0 as usize == self.calls.len() { Ok(()) } else { Err("calls are numbered from 0 without gaps") }
    }

    /// Evidence must come from a completed step that was neither consumed nor withdrawn.
    fn is_evidence(&self, call: CallNumber) -> Result<(), &'static str> {
        match self.step(call) {
            Some(step) if step.output().is_some() && step.consumed_by.is_none() && !self.has_lost(call) => Ok(()),
            _ => Err("the entry refers to evidence that does not exist"),
        }
    }

    pub(super) fn step_mut(&mut self, call: CallNumber) -> Result<&mut StepState, &'static str> {
        match self.calls.get_mut(call.0 as usize) {
            Some(CallState::Step(step)) => Ok(step),
            _ => Err("there is no such step"),
        }
    }

    fn open(&mut self, call: CallNumber) -> Result<&mut StepState, &'static str> {
        let step = self.step_mut(call)?;
        if step.status == StepStatus::Open { Ok(step) } else { Err("the step is settled") }
    }

    pub(super) fn running_mut(&mut self, call: CallNumber, phase: Phase) -> Result<&mut StepState, &'static str> {
        let step = self.step_mut(call)?;
        if step.attempts(phase).running { Ok(step) } else { Err("no such attempt is running") }
    }
}

impl StepState {
    /// Rejects a step that was undone, consumed or kept, or is known not to be applied.
    pub(super) fn can_be_undone(&self) -> Result<(), &'static str> {
        let settled = self.undone.is_some() || self.consumed_by.is_some() || self.kept;
        if settled || matches!(self.status, StepStatus::Failed { .. }) {
            return Err("there is nothing left to undo");
        }
        Ok(())
    }

    /// Puts the step in doubt and resets its checks, because earlier checks prove nothing about this attempt.
    pub(super) fn start_doubt(&mut self, at: Timestamp, report: FailureReport) {
        if self.transactional {
            return;
        }
        self.doubt = self.doubt.max(Some(at));
        self.first_unknown.get_or_insert_with(|| Box::new(report));
        self.forget_checks();
    }

    pub(super) fn forget_checks(&mut self) {
        self.check = Attempts { started: self.check.started, ..Attempts::default() };
    }
}

pub(crate) fn lost() -> FailureReport {
    FailureReport::internal(Class::Unknown, "worker_lost", "the worker was lost before the step's answer was recorded")
}
