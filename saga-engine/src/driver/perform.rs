//! Begins attempts, side by side where branches go on, waits beside them, and records what they brought.
//!
//! Decides when an attempt may begin, which is when its start is durable and the lease holds, and what ends the wait for it.

use super::attempts::{AttemptEnd, AttemptInfo, InFlight, StoreFailures};
use super::execution::{key_of, perform};
use super::{RunDriver, Stop};
use crate::authoring::step::Commit;
use crate::authoring::step_table::{AttemptInput, AttemptResult, unrecordable};
use crate::authoring::{AttemptCx, CancelFlag, Fence, StoreFailure, StoreRef};
use crate::runtime::shared::Shared;
use crate::storage::encoding::Encoding;
use crate::telemetry::spans::AttemptSpans;
use saga_model::contract::Class;
use saga_model::contract::duration::LONGEST;
use saga_model::decide::{AttemptStart, Outcome, outcome};
use saga_model::exchange::{FailureReport, Found};
use saga_model::journal::{Entry, Phase, Reason};
use saga_model::run::Timestamp;
use saga_store::{LeaseAction, Refused};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// What an attempt brought, and its transaction.
type Uncommitted = (AttemptInfo, Outcome, Commit);

impl RunDriver {
    /// Makes the starts that were written durable, and begins these attempts.
    pub(super) async fn begin(&mut self, shared: &Shared) -> Result<(), Stop> {
        let due = self.attempts.take_due();
        // An undo or a check need not wait for what arrives meanwhile, unless a decision comes with it that the arrival could change.
        let is_independent = |entry: &Entry| match entry {
            Entry::AttemptStarted { phase, .. } => *phase != Phase::Forward,
            _ => matches!(entry, Entry::AttemptLost { .. } | Entry::StepFailed { .. } | Entry::Kept { .. }),
        };
        let guarded = !self.journal.decisions().iter().all(is_independent);
        let persisted = self.persist(shared, LeaseAction::Keep, guarded).await;
        if let Err(stop) = persisted {
            // Their starts may be in the store all the same. After a reload, this lease may still send them.
            if !matches!(stop, Stop::Reload(_)) {
                shared.unsent.remember(self.id(), self.lease.fence, due);
            }
            return Err(stop);
        }
        for (begun, start) in due.iter().enumerate() {
            // Each anew: a lease may end between two of them.
            if !self.lease.may_act() {
                shared.unsent.remember(self.id(), self.lease.fence, due[begun..].to_vec());
                return Err(Stop::Gone);
            }
            self.begin_one(shared, *start, StoreFailures::default())?;
        }
        Ok(())
    }

    /// Records the attempts that this worker did not make although the journal says that they began: its lease had ended. Nobody has to find out
    /// what became of them.
    pub(super) fn record_unsent(&mut self, shared: &Shared) -> Result<(), Stop> {
        let unsent = shared.unsent.take(self.id(), self.lease.fence);
        self.record_not_sent(shared, unsent, "the worker lost its lease before it sent this attempt")?;
        self.journal.mark_as_facts();
        Ok(())
    }

    pub(super) fn record_not_sent(
        &mut self,
        shared: &Shared,
        starts: Vec<AttemptStart>,
        why: &str,
    ) -> Result<(), Stop> {
        for AttemptStart { call, phase, attempt } in starts {
            let Some(state) = self.run.step(call).filter(|state| state.attempts(phase).started == attempt) else {
                continue;
            };
            let is_running = self.run.running().any(|running| running == (call, phase));
            let Some(step) = self.registered.steps.get(&state.step).filter(|_| is_running) else { continue };
            let contract = step.contract();
            let report = FailureReport::internal(Class::Transient, "not_sent", why);
            let unsent = Outcome::Deferred(report, None, Duration::ZERO);
            let asked = shared.clock.now();
            for entry in outcome(&self.run, contract, call, phase, unsent, asked, shared.jitter()) {
                self.write(shared, entry)?;
            }
        }
        Ok(())
    }

    fn begin_one(&mut self, shared: &Shared, start: AttemptStart, failures: StoreFailures) -> Result<(), Stop> {
        let AttemptStart { call, phase, attempt } = start;
        let Some(state) = self.run.step(call) else { return Ok(()) };
        let Some(step) = self.registered.steps.get(&state.step).cloned() else {
            let cause = format!("this worker has no step `{}`", state.step);
            return Err(Stop::Broken(Reason::DefinitionMissing, cause));
        };
        let name = step.contract().name;
        let sent: Arc<str> = match &state.key {
            Some(key) => key.as_str().into(),
            None => key_of(self.id(), call, name, Phase::Forward).into(),
        };
        let own = if phase == Phase::Undo { key_of(self.id(), call, name, phase).into() } else { sent.clone() };
        let material = AttemptInput {
            inputs: state.inputs.clone(),
            evidence: self.evidence(state.needs.iter().chain(&state.consumes)),
            made: state.output().cloned(),
        };
        let cancelled: Arc<CancelFlag> = Arc::default();
        let contract = step.contract();
        let spans = AttemptSpans::new(name, start, &sent);
        let cx = AttemptCx {
            run: self.id(),
            tenant: self.run.tenant.as_str().into(),
            call,
            key: own,
            effect_key: sent,
            attempt,
            store: StoreRef(shared.store.clone()),
            blobs: shared.encoding.blob_access(self.id(), contract.is_transactional()),
            fence: Fence { epoch: self.lease.fence, deadline: self.lease.until().into_std() },
            deadline: Instant::now() + failures.pause() + contract.timeout,
            cancelled: cancelled.clone(),
            span: spans.attempt.clone(),
        };
        let asked = shared.clock.now();
        let performing = perform(&*step, phase, cx, material);
        let performing: Pin<Box<dyn Future<Output = AttemptEnd> + Send>> = match failures.pause() {
            Duration::ZERO => Box::pin(performing),
            pause => Box::pin(async move {
                tokio::time::sleep(pause).await;
                performing.await
            }),
        };
        let performing = self.with_ticket(shared, start, performing);
        let began = AttemptInfo { call, phase, contract, asked, failures, spans };
        self.attempts.began(InFlight { began, cancelled, performing });
        Ok(())
    }

    /// Waits until an attempt ends, `until` comes, or something else happens meanwhile: a lost lease, a cancel, a stop.
    pub(super) async fn persist_and_wait(&mut self, shared: &Shared, until: Option<Timestamp>) -> Result<(), Stop> {
        // What is known already must not wait for what is still under way.
        self.persist(shared, LeaseAction::Keep, true).await?;
        self.wait_for_attempts(shared, until).await
    }

    /// Whether a transactional attempt may hold the store's only write lock. Until it ends, the run must not wait for a write: nothing would
    /// poll the attempt meanwhile. The outcomes of other attempts are committed with it.
    pub(super) fn locks_the_store(&self, shared: &Shared) -> bool {
        self.attempts.has_a_transaction() && shared.store.has_one_writer()
    }

    /// As [`RunDriver::persist_and_wait`], without a commit first.
    pub(super) async fn wait_for_attempts(&mut self, shared: &Shared, until: Option<Timestamp>) -> Result<(), Stop> {
        let only_transactions = self.journal.is_full();
        let lease = self.lease.clone();
        let until = until.map(|until| Instant::now() + until.since(shared.clock.now()).min(LONGEST));
        let ended = loop {
            // One timer for all that time can end, and one word for all else: a run whose step takes its time is that much smaller.
            let next = until.into_iter().chain(shared.grace()).fold(lease.until(), Instant::min);
            tokio::select! {
                biased;
                ended = self.attempts.any_ended(&lease, &shared.leases.polls, self.run.id, only_transactions) => break ended,
                () = lease.changed.notified() => {
                    Box::pin(self.read_inbox(shared)).await?;
                    if self.inbox.has_a_cancel() {
                        self.attempts.signal_cancel();
                    }
                    return Ok(());
                }
                () = tokio::time::sleep_until(next) => {}
            }
            let now = Instant::now();
            if shared.grace().is_some_and(|end| end <= now) {
                let interrupted = self.attempts.interrupt().into_iter();
                break Some(interrupted.map(|began| (began, Ok(Outcome::Interrupted.into()))).collect());
            }
            if until.is_some_and(|until| until <= now) {
                return Ok(());
            }
        };
        let Some(ended) = ended else {
            metrics::counter!("saga_leases_lost_total").increment(1);
            self.attempts.interrupt().iter().for_each(|began| began.spans.fail("lease_lost"));
            return Err(Stop::Gone);
        };
        let in_transactions = self.record_all(shared, ended)?;
        if in_transactions.is_empty() { Ok(()) } else { Box::pin(self.commit_all(shared, in_transactions)).await }
    }

    /// Records what attempts brought; those that are still to be committed are left.
    fn record_all(&mut self, shared: &Shared, ended: Vec<(AttemptInfo, AttemptEnd)>) -> Result<Vec<Uncommitted>, Stop> {
        shared.crash_throttle.ended(self.id());
        let mut in_transactions = Vec::new();
        for (ended, brought) in ended {
            let brought = brought.inspect_err(|_| ended.spans.fail("unreadable"));
            let brought = brought.map_err(|error| Stop::Broken(Reason::JournalBroken, error.to_string()))?;
            match recordable(&shared.encoding, brought) {
                AttemptResult { outcome, store_failed: Some(when), .. } => {
                    self.store_failed(shared, ended, when, outcome)?;
                }
                AttemptResult { outcome, commit: Some(commit), .. } => in_transactions.push((ended, outcome, commit)),
                AttemptResult { outcome, .. } => self.record(shared, &ended, outcome)?,
            }
        }
        self.release_permits();
        self.journal.mark_as_facts();
        Ok(in_transactions)
    }

    /// The store failed under a step that works in its transaction. Nothing of it is there, and the step is not to blame: the same attempt is made
    /// again when the store may be back, without a word in the journal. Unless the run has something else to do by now.
    fn store_failed(
        &mut self,
        shared: &Shared,
        ended: AttemptInfo,
        when: StoreFailure,
        failed: Outcome,
    ) -> Result<(), Stop> {
        let AttemptInfo { call, phase, mut failures, .. } = ended;
        let is_wanted =
            !shared.is_stopping() && (phase == Phase::Undo || !self.must_stop(shared) && !self.run.has_lost(call));
        let attempt = self.run.step(call).map_or(1, |step| step.attempts(phase).started);
        if !failures.add(when) {
            return self.record(shared, &ended, failed);
        }
        if !is_wanted {
            return self.record(shared, &ended, Outcome::Interrupted);
        }
        if let Outcome::Failed(report, _) = &failed {
            tracing::warn!(run = %self.id(), call = call.0, error = report.message, "the store failed, and not the step: the worker makes the same attempt again");
        }
        ended.spans.fail("store_failed");
        self.begin_one(shared, AttemptStart { call, phase, attempt }, failures)
    }

    /// Whether the run will not go forward after what is under way: a cancel has come, or its deadline, and no pivot stands in the way.
    pub(super) fn must_stop(&self, shared: &Shared) -> bool {
        let is_cancelled = || self.run.cancel.is_some() || self.inbox.has_a_cancel();
        let is_late = || self.run.deadline.is_some_and(|deadline| deadline <= shared.clock.now());
        !self.run.past_pivot() && (is_cancelled() || is_late())
    }

    async fn commit_all(&mut self, shared: &Shared, in_transactions: Vec<Uncommitted>) -> Result<(), Stop> {
        for (ended, outcome, commit) in in_transactions {
            self.commit(shared, ended, outcome, commit).await?;
        }
        Ok(())
    }

    fn record(&mut self, shared: &Shared, ended: &AttemptInfo, brought: Outcome) -> Result<(), Stop> {
        let AttemptInfo { call, phase, contract, asked, .. } = *ended;
        ended.spans.record(&brought);
        for entry in outcome(&self.run, contract, call, phase, brought, asked, shared.jitter()) {
            self.write(shared, entry)?;
        }
        Ok(())
    }

    /// Commits what a step wrote in its transaction, with the entry that says so, and with the facts that came beside it: nothing can be
    /// written before, where the store has one writer and the transaction is open. What is not committed is not there: then the journal
    /// shows an attempt that was lost, and it is made once more.
    async fn commit(
        &mut self,
        shared: &Shared,
        ended: AttemptInfo,
        brought: Outcome,
        commit: Commit,
    ) -> Result<(), Stop> {
        let mut beside = self.journal.entries().to_vec();
        self.record(shared, &ended, brought)?;
        let append = self.journal.append(&self.run, self.lease.fence, None, LeaseAction::Keep);
        match commit(append).await {
            Ok(Err(Refused::Rejected(words))) => {
                let AttemptInfo { call, phase, contract, asked, .. } = ended;
                let failed = Outcome::Failed(FailureReport::internal(Class::Refused, "rejected", words), None);
                ended.spans.record(&failed);
                beside.extend(outcome(&self.run, contract, call, phase, failed, asked, 0.0));
                Err(Stop::Reload(beside))
            }
            Ok(answer) => self.handle_append_result(shared, answer),
            Err(error) if !self.lease.may_act() => Err(Stop::Store(error)),
            Err(error) => {
                tracing::warn!(run = %self.id(), %error, "the store did not answer the commit of a step's transaction: the engine reads the journal to see whether it is there");
                Err(Stop::Reload(beside))
            }
        }
    }
}

/// An outcome whose payload can be stored. Of an effect that is there, but whose output cannot be kept, nothing can be proven; one
/// that is in a transaction is then not committed.
fn recordable(encoding: &Encoding, mut brought: AttemptResult) -> AttemptResult {
    // No upload may hold up an open transaction.
    let encoding = if brought.commit.is_some() { &encoding.without_blobs() } else { encoding };
    let kept = match &mut brought.outcome {
        Outcome::Done(output) | Outcome::Found(Found::Applied(output)) => encoding.encode("the output", output),
        Outcome::Failed(_, error) | Outcome::Deferred(_, error, _) => {
            if error.as_mut().is_some_and(|error| encoding.encode("the error", error).is_err()) {
                *error = None;
            }
            Ok(())
        }
        _ => Ok(()),
    };
    kept.map_or_else(|error| unrecordable(&error).into(), |()| brought)
}
