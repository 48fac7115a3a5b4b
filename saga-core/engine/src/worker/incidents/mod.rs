//! Sends one notice per cause. Each incident has a register, which any worker with the notifier can advance.
//!
//! A review's own notice stays pending until its incident has been reported, so it survives a deploy that stops
//! grouping.
//!
//! An *incident* stands for all runs with the same problem, its *cause*. A *count* reads the store to find the
//! incident's *extent*: how many runs it affects now. A *witness* is one review or run that shows that the cause still
//! exists, and so saves a count.

mod failing;
mod grouping;
mod recipient;
mod record;
mod sample;
mod stalled;

pub(super) use self::failing::{forget_unreported, store_failing_steps};
pub(crate) use self::grouping::Grouping;
pub(super) use self::stalled::store_stalls;

use self::record::{Extent, Record, ReviewId};
use super::notifier::{CONCURRENCY, IncidentCause, poll_interval};
use crate::runtime::breaker_waiters::BreakerWaiter;
use crate::runtime::concurrent::try_join_all;
use crate::runtime::shared::Shared;
use saga_model::journal::Reason;
use saga_model::outage::Trigger;
use saga_model::run::{RunId, Timestamp};
use saga_store::breakers::{self, OUTAGE_PREFIX, StoredBreaker};
use saga_store::registers::families::INCIDENT;
use saga_store::registers::{Register, RegisterPage};
use saga_store::{FailureReader, Notice, Page, RegisterStore, StoreError, known_server, limits, rules};
use std::collections::{BTreeMap, BTreeSet};

/// Adds a review to its incident. Returns `false` if it needs a notice of its own.
pub(super) async fn absorb(shared: &Shared, notice: &Notice) -> bool {
    if notice.reason == Reason::AnswerWanted {
        return false;
    }
    let new = Record::of(notice.clone(), shared.clock.now());
    let register = new.register(shared.incidents.registers());
    let added = match register.update(|state| state.get_or_insert_with(|| new.clone()).add(notice)).await {
        Ok(true) => shared.store.notified(notice).await,
        added => added.map(drop),
    };
    let added = added.inspect_err(|error| warn!(run = %notice.run, %error, "could not add a review to its incident"));
    // If the store fails, the review stays pending and is tried again. From the third attempt on, it gets its own
    // notice: one notice too many is better than an owner who is never notified.
    added.is_ok() || notice.attempt <= 2
}

pub(super) async fn incidents_loop(shared: &Shared, grouping: &Grouping) {
    let incidents = Incidents::new(shared, grouping);
    let mut cursor = None;
    loop {
        let is_busy = incidents.advance_page(&mut cursor).await.unwrap_or_else(|error| {
            warn!(%error, "could not read or write the incidents; the worker tries again");
            true
        });
        if is_busy {
            // The store does not know when an incident is due, so keep polling even if the worker is idle.
            tokio::time::sleep(poll_interval(shared)).await;
        } else {
            shared.paused_time.sleep(poll_interval(shared)).await;
        }
    }
}

/// Advances all incidents once.
pub(super) async fn advance_all(shared: &Shared, grouping: &Grouping) -> Result<(), StoreError> {
    let incidents = Incidents::new(shared, grouping);
    let mut cursor = None;
    while incidents.advance_page(&mut cursor).await? && cursor.is_some() {}
    Ok(())
}

/// The causes that a worker finds by reading their state. The others start their incidents elsewhere.
struct ObservedCauses {
    /// The names of the breakers that are not closed.
    open_breakers: Vec<String>,
    /// An open recovery and a change of server, if they exist.
    losses: Vec<IncidentCause>,
}

struct Incidents<'a> {
    shared: &'a Shared,
    registers: &'a dyn RegisterStore,
    grouping: &'a Grouping,
    failures: FailureReader,
}

impl<'a> Incidents<'a> {
    fn new(shared: &'a Shared, grouping: &'a Grouping) -> Self {
        Incidents { shared, registers: shared.incidents.registers(), grouping, failures: FailureReader::default() }
    }

    /// Advances one page of incidents, and returns whether there were any.
    async fn advance_page(&self, cursor: &mut Option<String>) -> Result<bool, StoreError> {
        // Start the incidents of open breakers and of lost commits.
        let open_breakers = self.record_outages().await?;
        let recipient = &self.grouping.recipient;
        // A loss of commits concerns no single run.
        let skips_losses = recipient.needs_a_run();
        let losses = if skips_losses { Vec::new() } else { self.record_losses().await? };
        let observed = ObservedCauses { open_breakers, losses };
        if !INCIDENT.has_any(self.registers).await? {
            return Ok(false);
        }
        let page = INCIDENT.page(self.registers, cursor.as_deref()).await?;
        *cursor = page.next;
        let now = self.shared.clock.now();
        let has_entries = !page.entries.is_empty();
        // This leaves out a cause that a later release has written, and that this one does not know.
        let listed = INCIDENT.decode_all::<Record>(self.registers, page.entries).await?;
        let mut due = Vec::from_iter(listed.into_iter().map(|listed| listed.value).filter(|record| record.due <= now));
        if skips_losses {
            due.retain(|record| !matches!(record.cause, IncidentCause::Recovery { .. } | IncidentCause::ServerChange));
        }
        // Keep the due incidents that need a notice, or whose witness no longer shows that the cause exists.
        let watched = Vec::from_iter(due.iter().flat_map(|record| recipient.watched_reviews(record)));
        let ended = if watched.is_empty() { watched } else { self.shared.store.ended_reviews(watched).await? };
        let mut records = Vec::new();
        for record in due {
            if self.needs_count(&record, &ended, now).await? {
                records.push(record);
            }
        }
        for chunk in records.chunks(CONCURRENCY) {
            self.count_and_advance(chunk, &observed, &ended).await?;
        }
        Ok(has_entries)
    }

    /// Counts each incident, unless another worker has reserved its count. Then sends the resulting notices
    /// concurrently.
    async fn count_and_advance(
        &self,
        records: &[Record],
        observed: &ObservedCauses,
        ended: &[ReviewId],
    ) -> Result<(), StoreError> {
        let mut advances = Vec::new();
        let mut review_extents = None;
        for record in records {
            let register = record.register(self.registers);
            let now = self.shared.clock.now();
            let reserve = |state: &mut Option<Record>| {
                let record = state.as_mut()?;
                if record.reserve_count(now) { Some(record.progress()) } else { None }
            };
            let Some(progress) = register.update(reserve).await? else { continue };
            let extent = self.count(record, register.name(), observed, &mut review_extents).await?;
            advances.push(self.advance(register, progress, extent, ended));
        }
        try_join_all(advances).await?;
        Ok(())
    }

    /// Returns the extent of an incident, or `None` if its cause is gone.
    ///
    /// One scan counts all incidents of reviews, so `review_extents` keeps its result for the next call.
    async fn count(
        &self,
        record: &Record,
        register_name: &str,
        observed: &ObservedCauses,
        review_extents: &mut Option<BTreeMap<String, Extent>>,
    ) -> Result<Option<Extent>, StoreError> {
        let cause = &record.cause;
        match cause {
            IncidentCause::Breaker { name } if observed.open_breakers.contains(name) => {
                Ok(Some(self.count_waiting(record, name).await?))
            }
            IncidentCause::Breaker { .. } => Ok(None),
            IncidentCause::Recovery { .. } | IncidentCause::ServerChange => {
                if observed.losses.contains(cause) {
                    Ok(Some(Extent::default()))
                } else {
                    Ok(None)
                }
            }
            IncidentCause::KeepsFailing { .. } => failing::extent(self.shared, &self.failures, cause).await,
            IncidentCause::Limit { .. } => stalled::extent(self.shared, record).await,
            IncidentCause::Reviews { .. } => {
                if review_extents.is_none() {
                    *review_extents = Some(self.count_reviews().await?);
                }
                Ok(review_extents.as_mut().and_then(|extents| extents.remove(register_name)))
            }
        }
    }

    /// Returns `false` if no notice is due, and a witness shows that the cause still exists.
    async fn needs_count(&self, record: &Record, ended: &[ReviewId], now: Timestamp) -> Result<bool, StoreError> {
        if record.needs_notice(now) {
            return Ok(true);
        }
        if let Some(run) = record.failing_witness(now) {
            return Ok(!failing::is_still_failing(self.shared, &self.failures, &record.cause, run).await?);
        }
        let mut watched = self.grouping.recipient.watched_reviews(record);
        Ok(record.witness.is_none() || watched.any(|review| ended.contains(&review)))
    }

    /// Starts an incident for each breaker that failures have opened. Returns all breakers that are not closed.
    async fn record_outages(&self) -> Result<Vec<String>, StoreError> {
        let names = breakers::with_registers(self.registers, OUTAGE_PREFIX).await?;
        let now = self.shared.clock.now();
        for name in &names {
            let outage = StoredBreaker::read(self.registers, name, now).await?.outage;
            let Some(Trigger { code, owner, at }) = outage.and_then(|outage| outage.failure(now).cloned()) else {
                continue;
            };
            let new = Record::new(IncidentCause::Breaker { name: name.clone() }, code, owner, at);
            new.start_or_confirm(self.registers).await?;
        }
        Ok(names)
    }

    /// Starts an incident for an open recovery and for a change of server, and returns those that exist.
    async fn record_losses(&self) -> Result<Vec<IncidentCause>, StoreError> {
        let recovery = self.shared.losses.open_recovery();
        let change = known_server::read(self.registers).await?.and_then(|server| server.change);
        let mut causes = Vec::from_iter(recovery.map(|recovery| IncidentCause::Recovery { lost: recovery.lost }));
        causes.extend(change.map(|_| IncidentCause::ServerChange));
        for cause in &causes {
            let new = Record::new(cause.clone(), None, rules::OPERATORS.to_owned(), self.shared.clock.now());
            new.start_or_confirm(self.registers).await?;
        }
        Ok(causes)
    }

    /// Applies a count, and sends the notice that is then due. `progress` is that of the record before the count.
    async fn advance(
        &self,
        register: Register<'_, Record>,
        progress: (u32, u32),
        extent: Option<Extent>,
        ended: &[ReviewId],
    ) -> Result<(), StoreError> {
        let timeout = self.shared.settings.notify_within;
        let now = self.shared.clock.now();
        let extent = extent.as_ref();
        let recipient = &self.grouping.recipient;
        let advance = |state: &mut Option<Record>| {
            // After a slow count, another worker may have sent the notice.
            let record = state.as_mut().filter(|record| record.progress() == progress)?;
            if !recipient.prepare(record, extent, ended) {
                return None;
            }
            let notice = Record::advance(state, extent, timeout, now)?;
            let delivery = recipient.delivery(state.as_mut()?, extent, &notice);
            Some((notice, delivery))
        };
        let Some((mut notice, delivery)) = register.update(advance).await? else { return Ok(()) };
        notice.link = self.grouping.link(&notice.cause, notice.code.as_deref(), &notice.owner);
        if let Some(error) = delivery.make(self.shared, &notice).await? {
            warn!(
                incident = notice.id,
                owner = notice.owner,
                error,
                "could not notify the owner; the engine tries again"
            );
            return Ok(());
        }
        register.update(|state| Record::acknowledge(state, &notice, now)).await
    }

    async fn count_waiting(&self, record: &Record, breaker: &str) -> Result<Extent, StoreError> {
        let queue = RegisterPage::read_queue(self.registers, &breakers::queue_prefix(breaker)).await?;
        let waiters = queue.entries.iter().filter_map(|(_, text)| serde_json::from_str::<BreakerWaiter>(text).ok());
        let runs = BTreeSet::from_iter(waiters.map(|waiter| waiter.run));
        let mut retried = None;
        if self.grouping.recipient.needs_a_run() && record.sample.is_none() {
            retried = failing::find_waiting(self.shared, &self.failures, &record.cause).await?;
        }
        // The run that has opened the breaker may be in its backoff, and not in the queue.
        Ok(Extent { runs: runs.len().max(1) as u64, retried, ..Extent::default() })
    }

    /// Returns the extent of each cause that has open reviews, by the name of its register.
    async fn count_reviews(&self) -> Result<BTreeMap<String, Extent>, StoreError> {
        let mut causes = BTreeMap::<String, (BTreeSet<RunId>, Extent)>::new();
        let mut page = Page::first(limits::LONGEST_BATCH);
        let mut is_full = true;
        while is_full {
            let reviews = self.shared.store.reviews(true, page).await?;
            is_full = reviews.len() == page.limit as usize;
            page.skip += u64::from(page.limit);
            for row in reviews.into_iter().filter(|row| row.reason != Reason::AnswerWanted) {
                let run = row.run;
                let opened = row.opened;
                let id = (run, row.review, opened);
                let notice = Notice::of(row, 1);
                let (runs, extent) = causes.entry(Record::of(notice.clone(), opened).register_name()).or_default();
                runs.insert(run);
                extent.witness.get_or_insert(id);
                extent.newest_review = Some(notice);
            }
        }
        Ok(causes
            .into_iter()
            .map(|(name, (runs, extent))| (name, Extent { runs: runs.len() as u64, ..extent }))
            .collect())
    }
}
