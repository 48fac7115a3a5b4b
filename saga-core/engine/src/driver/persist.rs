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
use saga_model::run::Timestamp;
use saga_store::{Append, LeaseAction, Refused, RegisterChange, StoreError, Write, Written};
use std::time::Duration;

/// How often late inbox items may make a run decide again before it reloads.
const MAX_REFUSALS: u32 = 2;

impl RunDriver {
    /// Commits all buffered entries. If `guarded`, the store refuses the commit when the inbox has unseen items.
    pub(super) async fn persist(&mut self, shared: &Shared, then: LeaseAction, guarded: bool) -> Result<(), Stop> {
        if self.journal.is_empty() && then == LeaseAction::Keep && self.journal.wait_reason.is_none() {
            return Ok(());
        }
        // Boxed, so that a commit's state is freed afterwards and does not enlarge the future of a waiting run.
        match self.create.take() {
            Some(create) => Box::pin(self.create(shared, create, then)).await,
            None => Box::pin(self.commit_journal(shared, then, guarded)).await,
        }
    }

    async fn commit_journal(&mut self, shared: &Shared, then: LeaseAction, guarded: bool) -> Result<(), Stop> {
        let mut delay = Duration::from_millis(20);
        loop {
            let seen = guarded.then_some(self.inbox.seen);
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
                // Nothing was written. Giving up would lose a known outcome, so retry until the lease has expired.
                Err(error) if !self.lease.may_act() => return Err(Stop::Store(error)),
                Err(_) => {
                    tokio::time::sleep(delay).await;
                    delay = (delay * 2).min(Duration::from_secs(1));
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
        (self.stored_at, self.is_quarantined) = (at, false);
        shared.losses.note_commit(self.last_commit());
    }

    /// Returns the change that accompanies the next append. No append both takes a claim and ends its run.
    fn register_change(&self) -> Option<RegisterChange> {
        self.journal.claim.as_deref().cloned().or_else(|| self.key_release())
    }

    fn encode_again(&mut self, shared: &Shared) -> Result<(), Stop> {
        let encoded = self.journal.encode_again(&self.run, &shared.encoding);
        encoded.map_err(|cause| Stop::Broken(Reason::JournalBroken, cause))
    }

    /// Reads the inbox items that made the store refuse a commit. Returns `Ok` if the commit can simply be repeated.
    async fn take_in_late_items(&mut self, shared: &Shared, last: u64) -> Result<(), Stop> {
        shared.leases.notify_inbox(self.id(), last);
        let (known, reports) = (self.inbox.items.len(), self.inbox.reports.count());
        self.read_inbox(shared).await?;
        if self.inbox.held_signal.is_some() {
            return Err(Stop::Reload(self.journal.facts().to_vec()));
        }
        let only_signals = self.inbox.items[known..].iter().all(|item| item.signal().is_some());
        let has_reports = self.inbox.reports.count() > reports;
        let waits = |entry: &Entry| {
            matches!(entry, Entry::WaitStarted { .. } | Entry::WaitStartedUntil { .. } | Entry::WaitElapsed { .. })
        };
        let waits = self.run.open_waits().next().is_some() || self.journal.entries().iter().any(waits);
        // Signals mean nothing to a run without waits. Deciding again would take time, and could make a run that
        // finished in time miss its deadline.
        if !waits && only_signals && !has_reports {
            return self.encode_again(shared);
        }
        // Under a stream of items, outcomes would never become durable, and attempts would not be polled. A reload
        // stores the outcomes regardless of the inbox.
        self.journal.refusals += 1;
        let is_urgent = !self.journal.facts().is_empty() || self.attempts.has_any();
        let signals = self.inbox.arrived[known..].iter().map(|arrived| (LateItem::Signal, *arrived));
        let mut late = signals.chain(has_reports.then(|| (LateItem::Report, shared.clock.now())));
        let survives = |(item, arrived)| survive_late_item(&self.run, self.journal.decisions(), item, arrived);
        if (is_urgent && self.journal.refusals > MAX_REFUSALS) || !only_signals || !late.all(survives) {
            return Err(Stop::Reload(self.journal.facts().to_vec()));
        }
        self.journal.wait_reason = None;
        self.encode_again(shared)?;
        Err(Stop::Redecide)
    }

    pub(super) fn handle_append_result(&mut self, shared: &Shared, committed: Committed) -> Result<(), Stop> {
        match committed.result {
            Ok(Written::Appended { at, told: posted }) => {
                shared.clock.observe(at);
                self.lease.wrote.notify_one();
                for (recipient, number) in &posted {
                    shared.leases.notify_inbox(*recipient, *number);
                }
                let entries = self.journal.entries();
                if !committed.is_delivered && (!posted.is_empty() || entries.iter().any(starts_run)) {
                    shared.due.notify_one();
                }
                if entries.iter().any(notifies_owner) || !self.journal.review_changes.is_empty() {
                    shared.review_opened.notify_one();
                }
                log_committed(&self.run, self.registered.definition, entries);
                self.journal.superseded.drain(..).for_each(WrittenRegister::remove);
                let has_entries = !self.journal.is_empty();
                self.journal.mark_stored(&mut self.run, Some(at));
                if has_entries {
                    self.note_commit(shared, at);
                }
                Ok(())
            }
            Ok(_) | Err(Refused::WrongLength { .. }) => Err(Stop::Reload(Vec::new())),
            Err(Refused::StaleFence { .. } | Refused::NoSuchRun(_) | Refused::AlreadyEnded { .. }) => {
                shared.losses.suspect(self.last_commit());
                metrics::counter!("saga_leases_lost_total").increment(1);
                Err(Stop::Gone)
            }
            Err(_) if self.journal.claim.is_some() => {
                self.note_refused_claim();
                Err(Stop::Reload(self.journal.facts().to_vec()))
            }
            // A decision may have caused the refusal, so retry once with only the facts.
            Err(_) if self.journal.has_decisions_after_facts() => Err(Stop::Reload(self.journal.facts().to_vec())),
            Err(refused) => Err(Stop::Broken(Reason::JournalBroken, refused.to_string())),
        }
    }

    async fn create(&mut self, shared: &Shared, mut create: Box<PendingCreate>, then: LeaseAction) -> Result<(), Stop> {
        let run = &mut create.run;
        (run.entries, run.head, run.then) = (self.journal.take_encoded(), RunSummary::of(&self.run), then);
        run.claim = (then == LeaseAction::Keep).then(|| (shared.worker.clone(), shared.settings.lease));
        if let Err(error) = shared.encoding.offload_run(run).await {
            let _ = create.answer.send(Err(error));
            return Err(Stop::Gone);
        }
        let (register, checkpoint) = self.take_key_attempt().or_else(|| self.take_claim_attempt()).unzip();
        // The block keeps the large `NewRun` value out of the future's state.
        let (written, answer) = {
            let PendingCreate { run, answer } = *create;
            (shared.writer.commit(Write::Create(run), register), answer)
        };
        let written = written.await.inspect_err(|_| count_store_error("commit")).map(|committed| committed.result);
        if let (Some(checkpoint), Ok(Err(_))) = (checkpoint, &written) {
            self.restart(*checkpoint, answer);
            return Err(Stop::Restarted);
        }
        let (created, result) = match written {
            Ok(Ok(Written::Created { at })) => {
                shared.clock.observe(at);
                self.lease.confirm();
                self.run.started = at;
                log_committed(&self.run, self.registered.definition, self.journal.entries());
                self.journal.mark_stored(&mut self.run, None);
                self.note_commit(shared, at);
                metrics::counter!("saga_runs_started_total", "saga" => self.registered.definition.name).increment(1);
                (Ok(CreateResult::Created), Ok(()))
            }
            Ok(Ok(Written::Existing(row))) => (Ok(CreateResult::Existing(row)), Err(Stop::Gone)),
            Ok(Ok(_)) => (Ok(CreateResult::Created), Err(Stop::Reload(Vec::new()))),
            Ok(Err(refused)) => (Ok(CreateResult::Refused(refused)), Err(Stop::Gone)),
            Err(error) => (Err(error), Err(Stop::Gone)),
        };
        // The caller that started the run may no longer be waiting.
        let _ = answer.send(created);
        result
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
