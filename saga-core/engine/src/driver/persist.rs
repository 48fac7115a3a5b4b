//! Commits the journal buffer, and maps the store's response to continuing, reloading or leaving the run.

use super::journal_buffer::{notifies_owner, starts_run};
use super::{CreateResult, PendingCreate, RunDriver, Stop};
use crate::key_forms::WrittenRegister;
use crate::runtime::losses::Commit;
use crate::runtime::shared::Shared;
use crate::storage::writer::Committed;
use crate::telemetry::metrics::count_store_error;
use crate::telemetry::run_log::log_committed;
use saga_model::decide::{LateItem, RunSummary, survive_late_item};
use saga_model::journal::{Entry, Reason};
use saga_model::run::{RunId, Timestamp};
use saga_store::metrics;
use saga_store::{Append, Due, LeaseAction, Refused, RegisterChange, StoreError, Write, Written};
use std::time::Duration;

/// How often late inbox items may make a run decide again before it reloads.
const MAX_REFUSALS: u32 = 2;

/// The bounds of the backoff after a commit that the store has not answered.
const MIN_BACKOFF: Duration = Duration::from_millis(20);
const MAX_BACKOFF: Duration = Duration::from_secs(1);

impl RunDriver {
    /// Commits all buffered entries in a guarded commit, and keeps the lease.
    pub(super) fn commit(&mut self, shared: &Shared) -> impl Future<Output = Result<(), Stop>> {
        self.persist(shared, LeaseAction::Keep, true)
    }

    /// Commits all buffered entries in a guarded commit, and releases the lease.
    pub(super) fn commit_and_release(&mut self, shared: &Shared, due: Due) -> impl Future<Output = Result<(), Stop>> {
        self.persist(shared, LeaseAction::Release(due), true)
    }

    /// Commits all buffered entries. If `guarded`, the store refuses the commit when the inbox has unseen items.
    pub(super) async fn persist(&mut self, shared: &Shared, then: LeaseAction, guarded: bool) -> Result<(), Stop> {
        let changes_nothing =
            self.journal.is_empty() && then == LeaseAction::Keep && self.journal.wait_reason.is_none();
        if changes_nothing {
            return Ok(());
        }
        // Boxed, so that a commit's state is freed afterwards and does not enlarge the future of a waiting run.
        match self.create.take() {
            Some(create) => Box::pin(self.create_run(shared, create, then)).await,
            None => Box::pin(self.commit_journal(shared, then, guarded)).await,
        }
    }

    async fn commit_journal(&mut self, shared: &Shared, then: LeaseAction, guarded: bool) -> Result<(), Stop> {
        let mut backoff = MIN_BACKOFF;
        loop {
            let seen = if guarded { Some(self.inbox.seen) } else { None };
            let append = self.journal.append(&self.run, self.lease.fence, seen, then);
            // Rare paths are boxed, because every run in memory pays for the size of this future.
            let committed = if matches!(self.journal.entries().last(), Some(Entry::BeganAgain { .. })) {
                self.begin_again(shared, append).await.map(Committed::from)
            } else if shared.encoding.blobs().is_some() {
                Box::pin(append_with_blobs(shared, append, self.register_change())).await
            } else {
                shared.writer.commit(Write::Append(append), self.register_change()).await
            };
            match committed.inspect_err(|_| count_store_error("commit")) {
                Ok(Committed { result: Err(Refused::InboxMoved { last, .. }), .. }) => {
                    Box::pin(self.take_in_late_items(shared, last)).await?;
                    continue;
                }
                Ok(committed) => return self.handle_append_result(shared, committed),
                // The store is down, and the buffer has the outcome of a charge. Giving up would lose that outcome, so
                // the commit is repeated until the lease has expired.
                Err(error) if !self.lease.may_act() => return Err(Stop::Store(error)),
                Err(_) => {
                    tokio::time::sleep(backoff).await;
                    backoff = (backoff * 2).min(MAX_BACKOFF);
                }
            }
            self.encode_again(shared)?;
        }
    }

    /// Returns the latest commit of this run that the driver knows of.
    pub(crate) fn last_commit(&self) -> Commit {
        Commit {
            run: self.id(),
            length: self.journal.stored(),
            at: self.stored_at,
            is_last: self.run.ended().is_some() && self.journal.is_empty(),
        }
    }

    fn note_commit(&mut self, shared: &Shared, at: Timestamp) {
        self.stored_at = at;
        self.is_quarantined = false;
        shared.losses.note_commit(self.last_commit());
    }

    /// Returns the change that accompanies the next append. No append both takes a claim and ends its run.
    fn register_change(&self) -> Option<RegisterChange> {
        self.journal.assumed_claim.as_deref().cloned().or_else(|| self.exclusive_key_release())
    }

    fn encode_again(&mut self, shared: &Shared) -> Result<(), Stop> {
        let encoded = self.journal.encode_again(&self.run, &shared.encoding);
        encoded.map_err(|cause| Stop::Broken(Reason::JournalBroken, cause))
    }

    /// Reads the inbox items that made the store refuse a commit. Returns `Ok` if the commit can simply be repeated.
    async fn take_in_late_items(&mut self, shared: &Shared, last: u64) -> Result<(), Stop> {
        shared.leases.notify_inbox(self.id(), last);
        let known_items = self.inbox.items.len();
        let known_reports = self.inbox.reports.count();
        self.read_inbox(shared).await?;
        if self.inbox.held_signal.is_some() {
            return Err(self.reload_with_facts());
        }
        let only_signals = self.inbox.items[known_items..].iter().all(|item| item.signal().is_some());
        let has_reports = self.inbox.reports.count() > known_reports;

        // A signal arrives just as a run without waits finishes. It means nothing to that run, and deciding again would
        // take time, which could make the run miss its deadline.
        if !self.has_waits() && only_signals && !has_reports {
            return self.encode_again(shared);
        }

        // Signals arrive faster than the run can commit. Its outcomes would never become durable, and its attempts
        // would not be polled. A reload stores the outcomes regardless of the inbox.
        self.journal.refusals += 1;
        let is_urgent = !self.journal.facts().is_empty() || self.attempts.has_any();
        if is_urgent && self.journal.refusals > MAX_REFUSALS {
            return Err(self.reload_with_facts());
        }

        // Any other item, such as a cancel, may invalidate each buffered decision.
        if !only_signals || !self.decisions_survive(shared, known_items, has_reports) {
            return Err(self.reload_with_facts());
        }
        self.journal.wait_reason = None;
        self.encode_again(shared)?;
        Err(Stop::Redecide)
    }

    /// Returns whether the run has an open wait, or the buffer starts a wait or lets one elapse.
    fn has_waits(&self) -> bool {
        let is_about_wait = |entry: &Entry| {
            matches!(entry, Entry::WaitStarted { .. } | Entry::WaitStartedUntil { .. } | Entry::WaitElapsed { .. })
        };
        self.run.open_waits().next().is_some() || self.journal.entries().iter().any(is_about_wait)
    }

    /// Returns whether the buffered decisions hold despite the signals after the first `known_items`, and any new
    /// report of a child.
    fn decisions_survive(&self, shared: &Shared, known_items: usize, has_reports: bool) -> bool {
        let survive = |item, arrived| survive_late_item(&self.run, self.journal.decisions(), item, arrived);
        if !self.inbox.arrived[known_items..].iter().all(|arrived| survive(LateItem::Signal, *arrived)) {
            return false;
        }
        !has_reports || survive(LateItem::Report, shared.clock.now())
    }

    /// Returns the interruption that drops the buffered decisions, and stores the facts after a reload.
    fn reload_with_facts(&self) -> Stop {
        Stop::Reload(self.journal.facts().to_vec())
    }

    pub(super) fn handle_append_result(&mut self, shared: &Shared, committed: Committed) -> Result<(), Stop> {
        match committed.result {
            Ok(Written::Appended { at, told }) => {
                shared.clock.observe(at);
                self.wake_other_tasks(shared, &told, committed.is_delivered);
                self.clear_buffer(shared, at);
                Ok(())
            }
            // An earlier try of this commit succeeded although its answer was lost, or the store has lost entries.
            Ok(_) | Err(Refused::WrongLength { .. }) => Err(Stop::Reload(Vec::new())),
            // Usually another worker has taken the run over, but a restore from a backup looks the same.
            Err(Refused::StaleFence { .. } | Refused::NoSuchRun(_) | Refused::AlreadyEnded { .. }) => {
                shared.losses.suspect(self.last_commit());
                metrics::counter!("saga_leases_lost_total").increment(1);
                Err(Stop::Gone)
            }
            // The claim that was assumed to be free may have a holder. The run contends for it after the reload.
            Err(_) if self.journal.assumed_claim.is_some() => {
                self.note_refused_claim();
                Err(self.reload_with_facts())
            }
            // A decision may have caused the refusal, so retry once with only the facts.
            Err(_) if self.journal.has_decisions_after_facts() => Err(self.reload_with_facts()),
            Err(refused) => Err(Stop::Broken(Reason::JournalBroken, refused.to_string())),
        }
    }

    /// Wakes the tasks of this worker that have work because of an append. `posted` are the inbox items that it added.
    fn wake_other_tasks(&self, shared: &Shared, posted: &[(RunId, u64)], is_delivered: bool) {
        self.lease.wrote.notify_one();
        for (recipient, number) in posted {
            shared.leases.notify_inbox(*recipient, *number);
        }
        let entries = self.journal.entries();
        if !is_delivered && (!posted.is_empty() || entries.iter().any(starts_run)) {
            shared.due.notify_one();
        }
        if entries.iter().any(notifies_owner) || !self.journal.review_changes.is_empty() {
            shared.review_opened.notify_one();
        }
    }

    /// Empties the buffer, whose entries were appended at this time.
    fn clear_buffer(&mut self, shared: &Shared, at: Timestamp) {
        log_committed(&self.run, self.registered.definition, self.journal.entries());
        self.journal.obsolete_registers.drain(..).for_each(WrittenRegister::remove);
        let has_entries = !self.journal.is_empty();
        self.journal.mark_stored(&mut self.run, Some(at));
        if has_entries {
            self.note_commit(shared, at);
        }
    }

    /// Stores a new run with its buffered entries, and answers the caller that started it.
    async fn create_run(
        &mut self,
        shared: &Shared,
        mut create: Box<PendingCreate>,
        then: LeaseAction,
    ) -> Result<(), Stop> {
        let run = &mut create.run;
        run.entries = self.journal.take_encoded();
        run.head = RunSummary::of(&self.run);
        run.then = then;
        run.claim = if then == LeaseAction::Keep { Some((shared.worker.clone(), shared.settings.lease)) } else { None };
        if let Err(error) = shared.encoding.offload_run(run).await {
            let _ = create.answer.send(Err(error));
            return Err(Stop::Gone);
        }

        let (register, savepoint) = self.take_assumed_exclusive_key().or_else(|| self.take_assumed_claim()).unzip();
        // The block keeps the large `NewRun` value out of the future's state.
        let (written, answer) = {
            let PendingCreate { run, answer } = *create;
            (shared.writer.commit(Write::Create(run), register), answer)
        };
        let written = written.await.inspect_err(|_| count_store_error("commit")).map(|committed| committed.result);

        // The register that was assumed to be free may be the cause of the refusal, so the run tries again without it.
        if let Some(savepoint) = savepoint
            && matches!(written, Ok(Err(_)))
        {
            self.restart(*savepoint, answer);
            return Err(Stop::Restarted);
        }
        let (for_caller, for_driver) = match written {
            Ok(Ok(Written::Created { at })) => {
                self.note_creation(shared, at);
                (Ok(CreateResult::Created), Ok(()))
            }
            Ok(Ok(Written::Existing(row))) => (Ok(CreateResult::Existing(row)), Err(Stop::Gone)),
            Ok(Ok(_)) => (Ok(CreateResult::Created), Err(Stop::Reload(Vec::new()))),
            Ok(Err(refused)) => (Ok(CreateResult::Refused(refused)), Err(Stop::Gone)),
            Err(error) => (Err(error), Err(Stop::Gone)),
        };
        // The caller that started the run may no longer be waiting.
        let _ = answer.send(for_caller);
        for_driver
    }

    fn note_creation(&mut self, shared: &Shared, at: Timestamp) {
        shared.clock.observe(at);
        self.lease.confirm();
        self.run.started = at;
        log_committed(&self.run, self.registered.definition, self.journal.entries());
        self.journal.mark_stored(&mut self.run, None);
        self.note_commit(shared, at);
        metrics::counter!("saga_runs_started_total", "saga" => self.registered.definition.name).increment(1);
    }
}

async fn append_with_blobs(
    shared: &Shared,
    mut append: Append,
    register: Option<RegisterChange>,
) -> Result<Committed, StoreError> {
    shared.encoding.offload_append(&mut append).await?;
    shared.writer.commit(Write::Append(append), register).await
}
