//! Starts attempts, waits for them, and records their outcomes.
//!
//! An attempt is sent only when its start is durable and the lease is still valid.

use super::attempts::{AttemptInfo, InFlight, StoreFailures};
use super::execution::perform;
use super::{RunDriver, Stop};
use crate::authoring::reporter::ReporterGuard;
use crate::authoring::step::{AttemptEnd, AttemptResult, Commit, unrecordable};
use crate::authoring::step_table::AttemptFuture;
use crate::authoring::{AttemptCx, CancelFlag, Fence, StoreFailure};
use crate::encoding::Encoding;
use crate::key_forms::AttemptForms;
use crate::runtime::hooks::{self, HookChain};
use crate::runtime::shared::Shared;
use crate::telemetry::metrics::count_store_error;
use crate::telemetry::spans::{AttemptSpans, Fields};
use saga_model::contract::duration::LONGEST;
use saga_model::contract::{Class, StepContract};
use saga_model::decide::{AttemptStart, AuthoredOutcome, Outcome, outcome};
use saga_model::exchange::{CheckResult, Code};
use saga_model::journal::{Entry, Phase, Reason};
use saga_model::run::{CallNumber, Timestamp};
use saga_store::metrics;
use saga_store::{LeaseAction, Refused};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// A finished transactional attempt whose transaction is still open.
type Uncommitted = (AttemptInfo, AuthoredOutcome, Commit);

impl RunDriver {
    /// Commits the start entries of the due attempts, and then sends the attempts.
    pub(super) async fn send_due_attempts(&mut self, shared: &Shared) -> Result<(), Stop> {
        let due = self.attempts.take_due();
        // A cancel that arrives now must prevent a step, but need not delay an undo or a check. Unseen inbox items
        // therefore fail the commit only if they could change a decision.
        let guarded = !self.journal.decisions().iter().all(is_independent);
        let persisted = self.persist(shared, LeaseAction::Keep, guarded).await;
        if let Err(stop) = persisted {
            match stop {
                // The start entries are still buffered, so the attempts are still due.
                Stop::Redecide => due.into_iter().for_each(|start| self.attempts.add_due(start)),
                // This lease may still send the attempts after it has decided again, so they must not count as unsent.
                Stop::Reload(_) | Stop::Restarted => {}
                // The start entries may have been stored despite the error. Remember that nothing was sent, in case
                // this worker takes the run again.
                _ => shared.unsent.remember(self.id(), self.lease.fence, due),
            }
            return Err(stop);
        }
        for (index, start) in due.iter().enumerate() {
            // Check each time, because the lease may expire between two attempts.
            if !self.lease.may_act() {
                shared.unsent.remember(self.id(), self.lease.fence, due[index..].to_vec());
                return Err(Stop::Gone);
            }
            self.send_attempt(shared, *start, StoreFailures::default())?;
        }
        Ok(())
    }

    /// Records the attempts that this worker journaled but never sent because its lease had expired. This avoids having
    /// to resolve them as unknown outcomes.
    pub(super) fn record_unsent(&mut self, shared: &Shared) -> Result<(), Stop> {
        let unsent = shared.unsent.take(self.id(), self.lease.fence);
        self.record_not_sent(shared, unsent, "the worker lost its lease before it sent this attempt")?;
        self.journal.mark_as_facts();
        Ok(())
    }

    /// Journals that these attempts were never sent, so that they can be retried at once.
    pub(super) fn record_not_sent(
        &mut self,
        shared: &Shared,
        starts: Vec<AttemptStart>,
        reason: &str,
    ) -> Result<(), Stop> {
        for AttemptStart { call, phase, attempt } in starts {
            let Some(state) = self.run.step(call) else { continue };
            // The start entry may never have been stored, or the journal may have the attempt's end already.
            let is_running = state.attempts(phase).started == attempt && state.running() == Some(phase);
            if !is_running {
                continue;
            }
            let Some(step) = self.registered.steps.get(&state.step) else { continue };
            let contract = &shared.registry.retries.apply(step.contract());
            let report = Code::NotSent.report(Class::Transient, reason);
            let unsent = Outcome::Deferred(report, None, Duration::ZERO);
            let started_at = shared.clock.now();
            for entry in outcome(&self.run, contract, call, phase, unsent, started_at, shared.random.jitter()) {
                self.write(shared, entry)?;
            }
        }
        Ok(())
    }

    /// Puts one attempt in flight. Its start must be durable. `failures` are those of the store in earlier tries of it.
    fn send_attempt(&mut self, shared: &Shared, start: AttemptStart, failures: StoreFailures) -> Result<(), Stop> {
        let AttemptStart { call, phase, attempt } = start;
        let Some(state) = self.run.step(call) else { return Ok(()) };
        let Some(step) = self.registered.steps.get(&state.step).cloned() else {
            let cause = format!("this worker has no step `{}`", state.step);
            return Err(Stop::Broken(Reason::DefinitionMissing, cause));
        };
        let contract = step.contract();
        // A check sends the key of the effect that it looks for. An undo has its own key.
        let effect_key: Arc<str> = self.run.key(call, Phase::Forward).into();
        let own_key = if phase == Phase::Undo { self.run.key(call, phase).into() } else { effect_key.clone() };
        let input = self.attempt_input(state);
        let cancelled: Arc<CancelFlag> = Arc::default();
        let fields = Fields::of(shared.registry.retries.version());
        let spans = AttemptSpans::new(contract.name, start, &effect_key, state.key.is_none(), fields);
        let started_at = shared.clock.now();
        let forms = Arc::new(self.attempt_forms(shared, contract, start, started_at));
        let reporter = ReporterGuard(self.reporter(shared, contract, start));
        let cx = AttemptCx {
            run: self.id(),
            // The default is shared, so that runs without a tenant do not allocate.
            tenant: if self.run.tenant.is_empty() { Arc::default() } else { self.run.tenant.as_str().into() },
            context: self.run.context().clone(),
            call,
            key: own_key,
            effect_key,
            attempt,
            store: shared.store.clone(),
            store_id: shared.store_id.get().copied(),
            encoding: shared.encoding.clone(),
            blobs: shared.encoding.blob_access(self.id(), contract.is_transactional()),
            fence: Fence { epoch: self.lease.fence, deadline: self.lease.until().into_std() },
            deadline: Instant::now() + failures.backoff() + contract.timeout,
            needs_described_not_found: phase == Phase::Check
                && shared.registry.retries.version().needs_described_not_found(contract),
            forms: forms.clone(),
            cancelled: cancelled.clone(),
            span: spans.attempt.clone(),
            reporter: reporter.0.clone(),
        };
        let future = perform(&*step, phase, cx, input, self.hook_chain(shared, contract.name, start));
        let future = after_backoff(failures.backoff(), future);
        let future = self.with_ticket(shared, start, future);
        let info = AttemptInfo { call, phase, contract, started_at, failures, spans, forms, reporter };
        self.attempts.add_in_flight(InFlight { info, cancelled, future });
        Ok(())
    }

    /// Returns the record of the forms in which an attempt sends its key.
    fn attempt_forms(
        &self,
        shared: &Shared,
        contract: &'static StepContract,
        start: AttemptStart,
        started_at: Timestamp,
    ) -> AttemptForms {
        // A transactional attempt may hold the store's only write lock, so it writes no register.
        let (worker_forms, register) = if contract.is_transactional() {
            (None, None)
        } else {
            (shared.key_forms.clone(), Some(shared.write_ahead.register(self.id(), start)))
        };
        AttemptForms::new(&self.run, start.call, start.phase, contract, started_at, worker_forms, register)
    }

    fn hook_chain(&self, shared: &Shared, step: &'static str, start: AttemptStart) -> Option<HookChain> {
        if shared.hooks.is_empty() {
            return None;
        }
        let AttemptStart { call, phase, attempt } = start;
        let info = hooks::AttemptInfo {
            run: self.id(),
            saga: self.registered.definition.name,
            tenant: self.run.tenant.clone(),
            context: self.run.context().clone(),
            step,
            call,
            phase,
            attempt,
        };
        Some(HookChain { hooks: shared.hooks.clone(), info: Arc::new(info) })
    }

    /// Commits, and then waits until an attempt ends, `until` passes, the lease is lost, or a cancel or stop arrives.
    pub(super) async fn commit_and_wait(&mut self, shared: &Shared, until: Option<Timestamp>) -> Result<(), Stop> {
        // Commit first, so that known outcomes become durable without waiting for the attempts in flight.
        self.commit(shared).await?;
        self.wait_for_attempts(shared, until).await
    }

    /// Returns whether a transactional attempt may hold the store's only write lock.
    ///
    /// Until that attempt ends, the run must not wait for a write, because nothing would poll the attempt meanwhile.
    /// The outcomes of other attempts are committed in that attempt's transaction.
    pub(super) fn may_hold_write_lock(&self, shared: &Shared) -> bool {
        self.attempts.has_transaction() && shared.store.has_one_writer()
    }

    /// Like [`RunDriver::commit_and_wait`], without the commit.
    pub(super) async fn wait_for_attempts(&mut self, shared: &Shared, until: Option<Timestamp>) -> Result<(), Stop> {
        let only_transactions = self.journal.is_full();
        let lease = self.lease.clone();
        let until = until.map(|until| Instant::now() + until.since(shared.clock.now()).min(LONGEST));
        let ended = loop {
            // One timer for all deadlines and one notification for all events keep the future of a waiting run small.
            let next = until.into_iter().chain(shared.grace()).fold(lease.until(), Instant::min);
            tokio::select! {
                biased;
                ended = self.attempts.any_ended(&lease, &shared.leases.polls, self.run.id, only_transactions) => break ended,
                () = lease.changed.notified() => {
                    Box::pin(self.read_inbox(shared)).await?;
                    if self.inbox.has_cancel() {
                        self.attempts.signal_cancel();
                    }
                    return Ok(());
                }
                () = tokio::time::sleep_until(next) => {}
            }
            let now = Instant::now();
            let is_grace_over = shared.grace().is_some_and(|end| end <= now);
            if is_grace_over {
                break Some(self.interrupt_at_stop(shared));
            }
            if until.is_some_and(|until| until <= now) {
                return Ok(());
            }
        };
        let Some(ended) = ended else {
            // The lease has expired, so another worker may be executing the run already.
            metrics::counter!("saga_leases_lost_total").increment(1);
            self.attempts.interrupt().iter().for_each(|info| info.spans.fail("lease_lost"));
            return Err(Stop::Gone);
        };
        let in_transactions = self.record_outcomes(shared, ended)?;
        if in_transactions.is_empty() {
            Ok(())
        } else {
            Box::pin(self.commit_transactions(shared, in_transactions)).await
        }
    }

    /// Drops the attempts that are still in flight when the grace period of a shutdown ends, and returns their
    /// outcomes.
    fn interrupt_at_stop(&mut self, shared: &Shared) -> Vec<(AttemptInfo, AttemptEnd)> {
        let mut interrupted = Vec::new();
        for info in self.attempts.interrupt() {
            let outcome = self.outcome_at_stop(shared, &info);
            interrupted.push((info, Ok(outcome.into())));
        }
        interrupted
    }

    /// Records the outcomes of attempts, and returns those whose transactions still need a commit.
    fn record_outcomes(
        &mut self,
        shared: &Shared,
        ended: Vec<(AttemptInfo, AttemptEnd)>,
    ) -> Result<Vec<Uncommitted>, Stop> {
        shared.crash_throttle.ended(self.id());
        let mut in_transactions = Vec::new();
        for (ended, result) in ended {
            let result = result.inspect_err(|_| ended.spans.fail("unreadable"));
            let result = result.map_err(|error| Stop::Broken(Reason::JournalBroken, error.to_string()))?;
            let AttemptResult { outcome, author, store_failed, commit, .. } = encode_outcome(&shared.encoding, result);
            let result = AuthoredOutcome { outcome, author };
            match (store_failed, commit) {
                (Some(when), _) => self.handle_store_failure(shared, ended, when, result)?,
                (None, Some(commit)) => in_transactions.push((ended, result, commit)),
                (None, None) => self.record_outcome(shared, &ended, result)?,
            }
        }
        self.release_permits();
        self.journal.mark_as_facts();
        Ok(in_transactions)
    }

    /// Handles a store failure during a transactional step. The step left no effect, so the failure does not count
    /// against it. If the run still needs the attempt, it is retried after a backoff, without a journal entry.
    fn handle_store_failure(
        &mut self,
        shared: &Shared,
        ended: AttemptInfo,
        when: StoreFailure,
        failed: AuthoredOutcome,
    ) -> Result<(), Stop> {
        let AttemptInfo { call, phase, mut failures, .. } = ended;
        let attempt = self.run.step(call).map_or(1, |step| step.attempts(phase).started);
        failures.add(when);
        if failures.are_caused_by_step() {
            return self.record_outcome(shared, &ended, failed);
        }
        if !self.still_needs_attempt(shared, call, phase) {
            return self.record_outcome(shared, &ended, Outcome::Interrupted.into());
        }
        if let Outcome::Failed(report, _) = &failed.outcome {
            warn!(run = %self.id(), call = call.0, error = report.message, "the store failed, not the step: the worker repeats the same attempt");
        }
        ended.spans.fail("store_failed");
        self.send_attempt(shared, AttemptStart { call, phase, attempt }, failures)
    }

    fn still_needs_attempt(&self, shared: &Shared, call: CallNumber, phase: Phase) -> bool {
        if shared.is_stopping() {
            return false;
        }
        if phase == Phase::Undo {
            return true;
        }
        !self.must_stop(shared) && !self.run.has_lost(call)
    }

    /// Returns whether the run has to stop going forward: it is cancelled or past its deadline, and not past its pivot.
    fn must_stop(&self, shared: &Shared) -> bool {
        if self.run.past_pivot() {
            return false;
        }
        let is_cancelled = self.run.cancel.is_some() || self.inbox.has_cancel();
        is_cancelled || self.run.deadline.is_some_and(|deadline| deadline <= shared.clock.now())
    }

    async fn commit_transactions(&mut self, shared: &Shared, in_transactions: Vec<Uncommitted>) -> Result<(), Stop> {
        let mut remaining = in_transactions.into_iter();
        while let Some((ended, outcome, commit)) = remaining.next() {
            let mut committed = self.commit_transaction(shared, ended, outcome, commit).await;
            if let Err(Stop::Reload(facts)) = &mut committed {
                // The other transactions are rolled back. Without an outcome, each would count as a crash.
                let rolled_back = remaining.by_ref().map(|(ended, ..)| (ended.call, ended.phase));
                facts.extend(rolled_back.map(|(call, phase)| Entry::AttemptInterrupted { call, phase }));
            }
            committed?;
        }
        Ok(())
    }

    /// Buffers the entries that end an attempt.
    fn record_outcome(&mut self, shared: &Shared, ended: &AttemptInfo, result: AuthoredOutcome) -> Result<(), Stop> {
        let AttemptInfo { call, phase, contract, started_at, .. } = *ended;
        let contract = &shared.registry.retries.apply(contract);
        ended.spans.record(&result.outcome);
        self.run.note_key_forms(call, phase, &result.needed_later(contract, ended.forms.used()));
        self.journal.obsolete_registers.extend(ended.forms.take_written_register());
        self.record_report(shared, ended)?;
        let service_failure = self.report_to_breaker(shared, ended, &result);
        let jitter = shared.random.jitter();
        for mut entry in result.entries(&self.run, contract, call, phase, started_at, jitter) {
            // The service behind a breaker is down. The failure may then become a deferral, which uses up no attempt.
            if let Some(failure) = service_failure {
                entry = failure.defer_during_outage(&self.run, contract, entry, jitter);
            }
            self.write(shared, entry)?;
        }
        self.note_if_keeps_failing(shared, ended);
        Ok(())
    }

    /// Commits a step's transaction together with its outcome and all other buffered facts. On a single-writer store,
    /// those facts cannot be written earlier, because the transaction holds the write lock.
    ///
    /// If the commit fails, the effect does not exist. The attempt then has no recorded outcome, and is retried.
    async fn commit_transaction(
        &mut self,
        shared: &Shared,
        ended: AttemptInfo,
        result: AuthoredOutcome,
        commit: Commit,
    ) -> Result<(), Stop> {
        // These are stored even if the transaction is rolled back, so they must not include its outcome.
        let mut facts = self.journal.entries().to_vec();
        self.record_outcome(shared, &ended, result)?;
        let append = self.journal.append(&self.run, self.lease.fence, None, LeaseAction::Keep);
        match commit(append).await.inspect_err(|_| count_store_error("commit")) {
            // The database has rejected the writes at the commit, as a deferred constraint does. The step has failed.
            Ok(Err(Refused::Rejected(message))) => {
                let AttemptInfo { call, phase, contract, started_at, .. } = ended;
                let failed = Outcome::Failed(Code::Rejected.report(Class::Refused, message), None);
                ended.spans.record(&failed);
                facts.extend(outcome(&self.run, contract, call, phase, failed, started_at, 0.0));
                Err(Stop::Reload(facts))
            }
            // The transaction has conflicted with another one. The step is retried.
            Ok(Err(Refused::Conflict(message))) => {
                let AttemptInfo { call, phase, contract, started_at, .. } = ended;
                let report = Code::Conflict.report(Class::Transient, message);
                let deferred = Outcome::Deferred(report, None, Duration::ZERO);
                ended.spans.record(&deferred);
                let contract = &shared.registry.retries.apply(contract);
                facts.extend(outcome(&self.run, contract, call, phase, deferred, started_at, shared.random.jitter()));
                Err(Stop::Reload(facts))
            }
            Ok(written) => self.handle_append_result(shared, written.into()),
            Err(error) if !self.lease.may_act() => Err(Stop::Store(error)),
            Err(error) => {
                warn!(run = %self.id(), %error, "the store did not acknowledge the commit of a step's transaction: the engine reads the journal to see whether it committed");
                Err(Stop::Reload(facts))
            }
        }
    }
}

/// Returns whether this entry stays valid if an inbox item arrives before its commit.
fn is_independent(entry: &Entry) -> bool {
    match entry {
        Entry::AttemptStarted { phase, .. } | Entry::ValuesConverted { phase, .. } => *phase != Phase::Forward,
        Entry::AttemptLost { .. }
        | Entry::TakenOver { .. }
        | Entry::StepFailed { .. }
        | Entry::Kept { .. }
        | Entry::CheckpointSaved(_) => true,
        _ => false,
    }
}

fn after_backoff(backoff: Duration, attempt: AttemptFuture) -> AttemptFuture {
    if backoff.is_zero() {
        return attempt;
    }
    Box::pin(async move {
        tokio::time::sleep(backoff).await;
        attempt.await
    })
}

/// Encodes an outcome's payload. If the output cannot be journaled, the outcome becomes unknown, and a transaction is
/// rolled back.
fn encode_outcome(encoding: &Encoding, mut result: AttemptResult) -> AttemptResult {
    // A blob upload must not delay an open transaction.
    let encoding = if result.commit.is_some() { &encoding.without_blobs() } else { encoding };
    let encoded = match &mut result.outcome {
        Outcome::Done(output) | Outcome::Found(CheckResult::Applied(output)) => encoding.encode("the output", output),
        Outcome::Failed(_, error) | Outcome::Deferred(_, error, _) => {
            // The report still describes the failure, so an error value that cannot be journaled is left out.
            if let Some(payload) = error
                && encoding.encode("the error", payload).is_err()
            {
                *error = None;
            }
            Ok(())
        }
        _ => Ok(()),
    };
    match encoded {
        Ok(()) => result,
        Err(error) => unrecordable(&error).into(),
    }
}
