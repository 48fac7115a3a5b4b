//! Creates a driver for a new run or a leased one, resumes a parked driver, and reloads when memory and store disagree.

use super::attempts::Attempts;
use super::body_driver::BodyDriver;
use super::exclusive::ExclusiveKeyState;
use super::inbox::Inbox;
use super::journal_buffer::JournalBuffer;
use super::{PendingCreate, RunDriver, Stop};
use crate::runtime::leases::HeldLease;
use crate::runtime::overrides::inherit_timeouts;
use crate::runtime::registry::RegisteredSaga;
use crate::runtime::shared::Shared;
use crate::storage::bindings;
use crate::storage::codec::{self, LoadError};
use crate::telemetry::run_log::log_committed;
use saga_model::decide::directive::Directive;
use saga_model::decide::{AttemptStart, ConversionCache};
use saga_model::journal::{Broken, Entry, Phase, Run};
use saga_model::key::FormSet;
use saga_model::run::Timestamp;
use saga_store::{InboxItem, LeaseAction, RunRow, StoredEntry, WorkerId, limits};
use std::sync::Arc;

impl RunDriver {
    fn new(run: Run, registered: Arc<RegisteredSaga>, lease: Arc<HeldLease>) -> Self {
        RunDriver {
            journal: JournalBuffer::after(run.length),
            stored_at: run.updated,
            inherited_calls: run.calls.len(),
            conversions: ConversionCache::default(),
            has_own_input: false,
            is_quarantined: false,
            has_searched: false,
            run,
            registered,
            lease,
            body: BodyDriver::default(),
            inbox: Inbox::default(),
            attempts: Attempts::default(),
            inherited_waits: Vec::new(),
            previous_lease_end: None,
            lost_reports: Vec::new(),
            create: None,
            tickets: None,
            exclusive_key: ExclusiveKeyState::default(),
            claims: None,
        }
    }

    /// Creates the driver of a run that is not stored yet. Its creation and its first intent will share a commit.
    pub(crate) fn of_new_run(
        mut create: Box<PendingCreate>,
        run: Run,
        first: Entry,
        registered: Arc<RegisteredSaga>,
        lease: Arc<HeldLease>,
    ) -> Box<Self> {
        let journal = JournalBuffer::of_new_run(first, std::mem::take(&mut create.run.entries));
        Box::new(RunDriver {
            journal,
            create: Some(create),
            has_own_input: true,
            ..RunDriver::new(run, registered, lease)
        })
    }

    /// Loads a run that this worker has leased. `prefix` holds the journal entries that were already read.
    pub(crate) async fn load(
        shared: &Shared,
        registered: Arc<RegisteredSaga>,
        row: &RunRow,
        lease: Arc<HeldLease>,
        mut prefix: Vec<StoredEntry>,
    ) -> Result<Self, LoadError> {
        shared.encoding.restore_entries(row.run, &mut prefix).await?;
        let partial = codec::fold(None, row.run, &prefix, &shared.encoding)?;
        drop(prefix);
        let run = match partial {
            Some(run) if run.length == row.length => run,
            partial => codec::load_remaining(partial, &*shared.store, &shared.encoding, row.run).await?,
        };
        if run.length != row.length {
            return Err(Broken::Miscounted { counted: row.length, found: run.length }.into());
        }
        let mut driver = RunDriver::new(run, registered, lease);
        driver.derive_non_blocking_reviews();
        driver.read_inbox(shared).await?;
        Ok(driver)
    }

    /// Records whether the store had the run in quarantine when this worker took it.
    pub(crate) fn note_quarantine(&mut self, row: &RunRow) {
        self.is_quarantined = row.quarantined.is_some();
    }

    /// Finds out until when the requests of the unfinished attempts may still arrive. `previous` is the worker that
    /// lost the run to this one, and the end of its lease.
    pub(crate) async fn note_previous_lease(
        &mut self,
        shared: &Shared,
        previous: Option<(WorkerId, Timestamp)>,
    ) -> Result<(), LoadError> {
        self.previous_lease_end = None;
        let Some(sender) = self.run.worker.as_deref() else { return Ok(()) };
        if !self.run.is_attempting() {
            return Ok(());
        }
        // Only an early takeover gives this worker a run whose previous lease may still be valid.
        if !shared.store.takes_over_early() || sender == shared.worker.0 {
            return Ok(());
        }
        self.previous_lease_end = match previous {
            Some((worker, lease_end)) if worker.0 == sender => Some(lease_end),
            // Another worker took the run over, but gave it up before it had recorded that. A dead worker stays listed
            // until its lease ends.
            _ => shared.store.workers().await?.into_iter().find(|row| row.worker.0 == sender).map(|row| row.until),
        };
        Ok(())
    }

    /// Allows for the timeouts of the workers that started after this one, if they may have sent an unanswered attempt.
    ///
    /// A deploy raises a step's timeout from 10 to 60 seconds, and a new worker dies during that step. This worker must
    /// then expect the request for 60 seconds.
    pub(crate) async fn note_raised_timeouts(&mut self, shared: &Shared) -> Result<(), LoadError> {
        let may_have_open_request = self.run.is_attempting() || self.run.unanswered().next().is_some();
        if may_have_open_request
            && shared.profile.inherits_timeouts
            && let Some(description) = shared.store.described(&self.registered.row).await?
        {
            inherit_timeouts(&mut self.registered, &description, shared.clock.now());
        }
        Ok(())
    }

    /// Finds out how the unfinished attempts may have used their keys.
    pub(crate) async fn note_lost_key_forms(&mut self, shared: &Shared) -> Result<(), LoadError> {
        for (call, phase) in Vec::from_iter(self.run.running().filter(|(_, phase)| *phase != Phase::Check)) {
            let Some(step) = self.run.step(call) else { continue };
            let attempt = AttemptStart { call, phase, attempt: step.attempts(phase).started };
            let written = shared.write_ahead.register(self.id(), attempt).read().await?;
            let mut used = self.run.key_forms(call, phase);
            // The worker died before the journal had a form for this call. It has stored the forms of all its calls of
            // the step.
            if used.header == FormSet::default()
                && let Some(worker_forms) = &shared.key_forms
                && let Some(sender) = self.run.worker.as_deref()
            {
                used = worker_forms.of(sender, &step.step, phase).await?.union(&used);
            }
            // The attempt's own writes come first, because the number of services is limited.
            used = written.union(&used).union(&written);
            // The registers hold at most the first writes. A step that does not use the HTTP client has none to miss.
            let uses_http_client = used.header != FormSet::default() || !used.first_writes.is_empty();
            used.has_gaps |= uses_http_client;
            self.run.note_key_forms(call, phase, &used);
        }
        Ok(())
    }

    /// Returns whether the in-memory journal can be a prefix of the stored one.
    pub(crate) fn is_prefix_of(&self, row: &RunRow) -> bool {
        self.journal.stored() <= row.length && self.journal.is_empty()
    }

    /// Resumes a parked driver under a new lease, reading only the entries that were added meanwhile.
    pub(crate) async fn reclaim(
        mut self: Box<Self>,
        shared: &Shared,
        row: &RunRow,
        lease: Arc<HeldLease>,
    ) -> Result<Box<Self>, LoadError> {
        if self.journal.stored() == row.length {
            self.lease = lease;
            return Ok(self);
        }
        let RunDriver { run, registered, body, inbox, .. } = *self;
        // Reload fully if our last entry is not in the store, as can happen after a restore from a backup.
        let last = shared.store.journal(row.run, run.length - 1, 1).await?;
        let is_still_stored = last.first().is_some_and(|last| last.at == run.updated);
        if !is_still_stored {
            return RunDriver::load(shared, registered, row, lease, Vec::new()).await.map(Box::new);
        }
        let review_state = |run: &Run| (run.reviews.len(), run.open_review().is_some(), run.withdrawn().len());
        let before = review_state(&run);
        let run = codec::load_remaining(Some(run), &*shared.store, &shared.encoding, row.run).await?;
        let mut driver = Box::new(RunDriver::new(run, registered, lease));
        // Keep the body unless a review or a rewind has changed the run. A replay is then needed, because the body may
        // no longer be stuck, or may be past the rewind's target.
        if before == review_state(&driver.run) {
            driver.body = body;
        }
        driver.derive_non_blocking_reviews();
        driver.inbox = inbox;
        driver.inbox.remove_taken(&driver.run);
        driver.read_inbox(shared).await?;
        Ok(driver)
    }

    /// Reads the new inbox items: first those that were delivered in memory, and then any others from the store.
    pub(super) async fn read_inbox(&mut self, shared: &Shared) -> Result<(), LoadError> {
        let last = self.lease.inbox_last();
        self.add_items(shared, self.lease.take_delivered(self.inbox.seen)).await?;
        while self.inbox.seen < last {
            let page = shared.store.inbox(self.id(), self.inbox.seen, limits::LONGEST_BATCH).await?;
            let is_last_page = page.len() < limits::LONGEST_BATCH as usize;
            self.add_items(shared, page).await?;
            if is_last_page {
                self.inbox.seen = self.inbox.seen.max(last);
            }
        }
        Ok(())
    }

    async fn add_items(&mut self, shared: &Shared, items: Vec<InboxItem>) -> Result<(), LoadError> {
        let mut shared_until = None;
        for mut stored in items {
            shared.encoding.restore_item(self.run.id, &mut stored).await?;
            let (item, binding) = bindings::decode(&stored, &shared.encoding)?;
            if !self.run.has_taken(item.number) {
                if item.directive() == Some(Directive::PermitGranted) {
                    self.note_permit_wakeup(stored.at);
                }
                self.inbox.note_sender(&item, &stored);
                if let Some(binding) = binding {
                    self.inbox.bindings.insert(item.number, binding);
                }
                if let Some(name) = self.unreadable_signal(&item) {
                    Box::pin(self.hold_unreadable(shared, name, &stored, &mut shared_until)).await?;
                }
                self.inbox.push(item, stored.at);
            }
            self.inbox.seen = stored.number;
        }
        Ok(())
    }

    /// Reloads the run from the store, and then writes the `facts` of a failed commit again. If the journal has grown,
    /// that commit succeeded after all and the facts are dropped.
    pub(super) async fn reload(&mut self, shared: &Shared, mut facts: Vec<Entry>) -> Result<(), Stop> {
        let mut stored = codec::load(&*shared.store, &shared.encoding, self.id()).await?;
        if stored.length < self.journal.stored() {
            // The store has lost commits, as after a restore. The journal may no longer have the calls of the attempts
            // in flight, so give the run up.
            shared.losses.suspect(self.last_commit());
            shared.losses.verify().await?;
            return Err(Stop::Gone);
        }
        stored.keep_key_forms(&self.run);
        self.run = stored;
        self.stored_at = self.run.updated;
        self.conversions = ConversionCache::default();
        let has_grown = self.run.length != self.journal.stored();
        if has_grown {
            facts.clear();
        }
        if self.run.length == self.journal.stored() + self.journal.entries().len() as u64 {
            // The buffered entries were committed, although the store did not acknowledge them.
            log_committed(&self.run, self.registered.definition, self.journal.entries());
        }
        self.journal = JournalBuffer::after(self.run.length);
        self.derive_non_blocking_reviews();
        self.body = BodyDriver::default();
        self.attempts.take_due();
        self.forget_unjournaled_limit_keys();
        self.inbox = Inbox::default();
        self.read_inbox(shared).await?;
        for fact in facts {
            self.write(shared, fact)?;
        }
        self.journal.mark_as_facts();
        // No inbox item can invalidate a fact, so this commit is not guarded.
        self.persist(shared, LeaseAction::Keep, false).await
    }
}
