//! The memory store: the same answers as every other store, for tests and simulations. It keeps nothing after the process.
//!
//! Decides how runs lie in memory. Everything that it answers follows from [`super::rules`], as in the stores with a database.

mod deduplication;
mod notices;
mod operators;
mod read;
mod registers;
mod retention;
mod schedules;
pub(super) mod state;
mod turns;
mod work;
mod write;

use super::audit::{AuditEntry, AuditFilter, AuditRecord, Changed};
use super::clock::{Clock, SystemClock};
use super::operators::{BatchRow, Change, DescriptionRow, ListedReview, OperatorStore, PausedRow, ReviewFilter};
use super::rows::WorkerId;
use super::rows::{
    ClaimFigures, Claimed, DefinitionRow, Health, InboxItem, Lease, Notice, Page, Quarantined, ReviewRow, RunFilter,
    RunRow, StoredEntry, WorkerRow,
};
use super::writes::{Append, Claim, NewRun, QuarantineRequest, Write, Written};
use super::{Pace, Refused, RunUpdates, ScheduleStore, Store, StoreError, StoreFuture};
use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};
use state::Runs;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use uuid::Uuid;

/// A store in memory. Clones share what they hold.
#[derive(Debug, Clone)]
pub struct MemoryStore {
    runs: Arc<Mutex<Runs>>,
    clock: Arc<dyn Clock>,
    pace: Arc<Pace>,
    news: RunUpdates,
}

impl Default for MemoryStore {
    fn default() -> Self {
        MemoryStore::new()
    }
}

impl MemoryStore {
    /// An empty store with the machine's clock.
    pub fn new() -> MemoryStore {
        MemoryStore::with_clock(SystemClock)
    }

    /// An empty store with another clock.
    pub fn with_clock(clock: impl Clock) -> MemoryStore {
        MemoryStore { runs: Arc::default(), clock: Arc::new(clock), pace: Arc::default(), news: RunUpdates::default() }
    }

    /// A store that holds the same, shares nothing with this one, and has another clock: for whoever looks at every way in which
    /// things can go on.
    pub fn fork(&self, clock: impl Clock) -> MemoryStore {
        let runs = self.runs.lock().unwrap_or_else(PoisonError::into_inner).clone();
        MemoryStore {
            runs: Arc::new(Mutex::new(runs)),
            clock: Arc::new(clock),
            pace: Arc::default(),
            news: RunUpdates::default(),
        }
    }

    /// Does `work` alone, at one instant; the answer is ready at once.
    fn with<T: Send + 'static>(&self, work: impl FnOnce(&mut Runs, Timestamp) -> T) -> StoreFuture<'_, T> {
        let mut runs = self.runs.lock().unwrap_or_else(PoisonError::into_inner);
        let answer: Result<T, StoreError> = Ok(work(&mut runs, self.clock.reading()));
        Box::pin(std::future::ready(answer))
    }
}

impl Store for MemoryStore {
    fn now(&self) -> StoreFuture<'_, Timestamp> {
        self.with(|_, now| now)
    }

    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<Result<Written, Refused>>> {
        let news = RunUpdates::among(&writes);
        let written = self.with(|runs, now| writes.into_iter().map(|write| runs.write(write, now)).collect());
        self.news.tell(&news);
        written
    }

    fn news(&self) -> Option<RunUpdates> {
        Some(self.news.clone())
    }

    fn begin_again(&self, append: Append, next: NewRun) -> StoreFuture<'_, Result<Written, Refused>> {
        let ended = append.run;
        let written = self.with(|runs, now| runs.begin_again(append, next, now));
        self.news.tell(&[ended]);
        written
    }

    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
        self.with(|runs, now| runs.claim(&claim, now, self.pace.judged(now, self.clock.steady(), claim.lease)))
    }

    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>> {
        self.with(|runs, now| runs.renew(worker, now.plus(lease)))
    }

    fn journal(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<StoredEntry>> {
        self.with(|runs, _| runs.journal(run, after, limit))
    }

    fn journals(&self, runs: Vec<RunId>, limit: u32) -> StoreFuture<'_, Vec<Vec<StoredEntry>>> {
        self.with(|held, _| runs.into_iter().map(|run| held.journal(run, 0, limit)).collect())
    }

    fn inbox(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<InboxItem>> {
        self.with(|runs, _| runs.inbox(run, after, limit))
    }

    fn run(&self, run: RunId) -> StoreFuture<'_, Option<RunRow>> {
        self.with(|runs, _| runs.row(run))
    }

    fn runs_matching(&self, pattern: super::RunIdPattern) -> StoreFuture<'_, Vec<RunId>> {
        self.with(|runs, _| runs.ids.range(pattern.range()).copied().filter(|run| pattern.matches(*run)).collect())
    }

    fn find(&self, tenant: &str, key: &str) -> StoreFuture<'_, Option<RunRow>> {
        self.with(|runs, _| runs.find(tenant, key))
    }

    fn list(&self, filter: RunFilter, page: Page) -> StoreFuture<'_, Vec<RunRow>> {
        self.with(|runs, _| runs.list(&filter, page))
    }

    fn reviews(&self, only_open: bool, page: Page) -> StoreFuture<'_, Vec<ReviewRow>> {
        self.with(|runs, _| runs.reviews(only_open, page))
    }

    fn ended_reviews(&self, reviews: Vec<(RunId, u32, Timestamp)>) -> StoreFuture<'_, Vec<(RunId, u32, Timestamp)>> {
        self.with(|runs, _| {
            let has_ended = |(run, review, opened): &(RunId, u32, Timestamp)| {
                runs.open_review(*run, *review).is_none_or(|row| row.opened != *opened)
            };
            reviews.into_iter().filter(has_ended).collect()
        })
    }

    fn notices(&self, wait: Duration, limit: u32) -> StoreFuture<'_, Vec<Notice>> {
        self.with(|runs, now| runs.notices(wait, limit, now))
    }

    fn notified(&self, notice: &Notice) -> StoreFuture<'_, ()> {
        self.with(|runs, _| runs.notified(notice, None))
    }

    fn remind(&self, notice: &Notice, at: Timestamp) -> StoreFuture<'_, ()> {
        self.with(|runs, _| runs.notified(notice, Some(at)))
    }

    fn registers(&self) -> Option<&dyn super::RegisterStore> {
        Some(self)
    }

    fn deduplication(&self) -> Option<&dyn super::DeduplicationStore> {
        Some(self)
    }

    fn quarantine(&self, aside: QuarantineRequest, retry_in: Duration) -> StoreFuture<'_, Result<(), Refused>> {
        self.with(|runs, now| runs.quarantine(&aside, retry_in, now))
    }

    fn sweep(&self, grace: Duration, limit: u32) -> StoreFuture<'_, Vec<RunId>> {
        self.with(|runs, now| runs.sweep(grace, limit, self.pace.judged(now, self.clock.steady(), grace)))
    }

    fn quarantined(&self, page: Page) -> StoreFuture<'_, Vec<Quarantined>> {
        self.with(|runs, _| runs.quarantined(page))
    }

    fn enroll(&self, worker: &WorkerId, definitions: Vec<DefinitionRow>, lease: Duration) -> StoreFuture<'_, Vec<u64>> {
        self.with(|runs, now| runs.enroll(worker, definitions, now.plus(lease), now))
    }

    fn report(&self, worker: &WorkerId, claims: ClaimFigures) -> StoreFuture<'_, ()> {
        self.with(|runs, _| runs.report(worker, claims))
    }

    fn describe(&self, machines: Vec<(DefinitionRow, String)>) -> StoreFuture<'_, ()> {
        self.with(|runs, _| runs.describe(machines))
    }

    fn described(&self, definition: &DefinitionRow) -> StoreFuture<'_, Option<String>> {
        self.with(|runs, _| runs.described(definition))
    }

    fn paused(&self) -> StoreFuture<'_, Vec<PausedRow>> {
        self.with(|runs, _| runs.paused())
    }

    fn leave(&self, worker: &WorkerId) -> StoreFuture<'_, ()> {
        self.with(|runs, now| runs.leave(worker, now))
    }

    fn schedules(&self) -> Option<&dyn ScheduleStore> {
        Some(self)
    }

    fn workers(&self) -> StoreFuture<'_, Vec<WorkerRow>> {
        self.with(|runs, now| runs.live(now))
    }

    fn health(&self) -> StoreFuture<'_, Health> {
        self.with(|runs, now| runs.health(now))
    }
}

impl OperatorStore for MemoryStore {
    fn change_review(
        &self,
        run: RunId,
        change: super::ReviewChange,
        deed: AuditRecord,
    ) -> StoreFuture<'_, Result<Changed, Refused>> {
        let changed = self.with(|runs, now| runs.act_on_review(run, change, deed, now));
        Box::pin(async { changed.await? })
    }

    fn removable(&self, named: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>> {
        self.with(|runs, _| runs.removable(named))
    }

    fn remove(&self, named: Vec<RunId>, deed: AuditRecord) -> StoreFuture<'_, Result<Changed, Refused>> {
        let removed = self.with(|runs, now| runs.recorded(deed, None, now, |runs, _| Ok(runs.remove(named, u32::MAX))));
        Box::pin(async { removed.await? })
    }

    fn act(&self, change: Change, deed: AuditRecord) -> StoreFuture<'_, Result<Changed, Refused>> {
        let acted = self.with(|runs, now| runs.act(change, deed, now));
        Box::pin(async move { acted.await? })
    }

    fn audit(&self, filter: AuditFilter, after: u64, limit: u32) -> StoreFuture<'_, Vec<AuditEntry>> {
        self.with(|runs, _| runs.audit(&filter, after, limit))
    }

    fn count(&self, filter: RunFilter) -> StoreFuture<'_, Vec<(State, u64)>> {
        self.with(|runs, _| runs.count(&filter))
    }

    fn questions(&self, filter: ReviewFilter, page: Page) -> StoreFuture<'_, Vec<ListedReview>> {
        self.with(|runs, _| runs.questions(&filter, page))
    }

    fn machines(&self) -> StoreFuture<'_, Vec<DescriptionRow>> {
        self.with(|runs, _| runs.machines())
    }

    fn batches(&self, page: Page) -> StoreFuture<'_, Vec<BatchRow>> {
        self.with(|runs, _| runs.batches(page))
    }

    fn batch(&self, batch: Uuid) -> StoreFuture<'_, Option<BatchRow>> {
        self.with(|runs, _| runs.batch(batch))
    }
}
