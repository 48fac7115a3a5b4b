//! The store: each request is a piece of work for the writer or for a reader. Decides which of the two.

use crate::connection::{Purpose, connect, named};
use crate::news::SharedNews;
use crate::options::{Place, SqliteOptions};
use crate::readers::Readers;
use crate::transaction::{SqliteTransaction, Steps};
use crate::watch::Watch;
use crate::writer::{Guard, Urgency, Writer, alone};
use crate::{disk, log, notices, operator, read, schema, sweep, work, write};
use saga_core::decide::State;
use saga_core::store::audit::{AuditEntry, AuditFilter, AuditRecord};
use saga_core::store::{
    Append, BatchRow, Change, Changed, Claim, ClaimFigures, Claimed, Clock, DeduplicationStore, DefinitionRow,
    DescriptionRow, Health, InboxItem, Lease, ListedReview, MessageAction, NewRun, Notice, OperatorStore, Pace, Page,
    PausedRow, QuarantineRequest, Quarantined, Refused, RegisterStore, ReviewChange, ReviewFilter, ReviewRow,
    RunFilter, RunRow, RunUpdates, ScheduleStore, Store, StoreError, StoreFuture, StoredEntry, TransactionalStore,
    UndeliveredRow, WorkerId, WorkerRow, Write, Written, rules,
};
use saga_core::{RunId, Timestamp};
use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use uuid::Uuid;

/// A store in one SQLite file. Clones use the same connections. Use it within a tokio runtime.
///
/// Once a write has begun, the store carries it out, even if you drop its future before the answer.
#[derive(Clone)]
pub struct SqliteStore {
    writer: Writer,
    readers: Readers,
    pub(crate) steps: Steps,
    pub(crate) clock: Arc<dyn Clock>,
    pace: Arc<Pace>,
    news: Arc<SharedNews>,
}

impl fmt::Debug for SqliteStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SqliteStore").field("clock", &self.clock).finish_non_exhaustive()
    }
}

impl SqliteStore {
    /// Opens the store in this file, and creates the file if it does not exist.
    ///
    /// # Errors
    /// See [`SqliteOptions::open`].
    pub fn open(path: impl AsRef<Path>) -> Result<SqliteStore, StoreError> {
        SqliteOptions::file(path).open()
    }

    /// Opens a store in memory. All data is lost when the store is dropped.
    ///
    /// # Errors
    /// See [`SqliteOptions::open`].
    pub fn open_in_memory() -> Result<SqliteStore, StoreError> {
        SqliteOptions::in_memory().open()
    }

    fn with(options: SqliteOptions) -> Result<SqliteStore, StoreError> {
        let SqliteOptions { place, patience, readers, existing, shared, clock } = options;
        if clock.is_virtual() {
            let words = "a `VirtualClock` works only with a `MemoryStore`: the threads of SQLite do not see the time of the runtime. Use a `ManualClock`";
            return Err(StoreError::Unsafe(words.to_owned()));
        }
        let place = place.absolute()?;
        // To open it would already write its header.
        if let (true, Place::File(path)) = (existing, &place)
            && std::fs::metadata(path).is_ok_and(|file| file.len() == 0)
        {
            return Err(named(&place, StoreError::NotAStore("the file is empty: create the store first".to_owned())));
        }
        if let Place::File(path) = &place {
            disk::is_local(path).map_err(|error| named(&place, error))?;
        }
        let make = if shared { Purpose::Share } else { Purpose::Make };
        let mut connection = connect(&place, if existing { Purpose::Write } else { make }, &patience)?;
        let watch = Watch::over(&place);
        let newest = if existing {
            schema::is_newest(&connection)
        } else if matches!(place, Place::Memory) && !shared {
            schema::create_in_memory(&mut connection, &patience, clock.reading())
        } else {
            schema::migrate(&connection, &patience, clock.reading())
        };
        newest.map_err(|error| named(&place, error))?;
        let writer = Writer::start(connection, place.clone(), watch.clone(), patience)?;
        let steps = Steps::at(place.clone(), watch.clone(), patience);
        let news = Arc::new(SharedNews::at(&place));
        let readers = Readers::new(place, watch, patience, readers, &writer);
        Ok(SqliteStore { writer, readers, steps, clock, pace: Arc::default(), news })
    }

    /// Work for the writer; it is given the time at which its transaction has the lock.
    pub(crate) fn write<T: Send + 'static>(
        &self,
        urgency: Urgency,
        work: impl Fn(&rusqlite::Connection, Timestamp) -> Result<T, crate::fault::Fault> + Send + 'static,
    ) -> StoreFuture<'_, T> {
        self.write_guarded(urgency, move |connection, now, _| work(connection, now))
    }

    /// The same for work that consists of pieces, of which one may fail.
    pub(crate) fn write_guarded<T: Send + 'static>(
        &self,
        urgency: Urgency,
        work: impl Fn(&rusqlite::Connection, Timestamp, Guard) -> Result<T, crate::fault::Fault> + Send + 'static,
    ) -> StoreFuture<'_, T> {
        let clock = Arc::clone(&self.clock);
        Box::pin(self.writer.perform(urgency, move |connection, guard| work(connection, clock.reading(), guard)))
    }

    pub(crate) fn read<T: Send + 'static>(
        &self,
        work: impl Fn(&rusqlite::Connection) -> Result<T, crate::fault::Fault> + Send + 'static,
    ) -> StoreFuture<'_, T> {
        Box::pin(self.readers.read(work))
    }
}

impl SqliteOptions {
    /// Opens the store. Creates the file if it does not exist, and upgrades an older schema.
    ///
    /// # Errors
    /// [`StoreError::NotAStore`], [`StoreError::NewerSchema`], [`StoreError::OlderSchema`] after [`SqliteOptions::existing`],
    /// [`StoreError::Unsafe`] if a write-ahead log with full synchronisation does not work there, [`StoreError::Unavailable`] if the file
    /// cannot be opened.
    pub fn open(self) -> Result<SqliteStore, StoreError> {
        SqliteStore::with(self)
    }
}

impl Store for SqliteStore {
    fn now(&self) -> StoreFuture<'_, Timestamp> {
        Box::pin(std::future::ready(Ok(self.clock.reading())))
    }

    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<Result<Written, Refused>>> {
        if writes.is_empty() {
            return Box::pin(std::future::ready(Ok(Vec::new())));
        }
        Box::pin(async move {
            // Kept until the answer, so that they are freed here: the writer's thread is the one for which everybody waits.
            let kept = Arc::new(writes);
            let writes = Arc::clone(&kept);
            let written = self.write_guarded(Urgency::Next, move |connection, now, guard| {
                write::batch(connection, &writes, now, guard)
            });
            written.await.inspect(|_| self.news.tell(&RunUpdates::among(&kept)))
        })
    }

    fn news(&self) -> Option<RunUpdates> {
        self.news.channel()
    }

    fn begin_again(&self, append: Append, next: NewRun) -> StoreFuture<'_, Result<Written, Refused>> {
        let ended = append.run;
        let written = self.write_guarded(Urgency::Next, move |connection, now, guard| {
            work::answer(alone(connection, guard, || write::begin_again(connection, &append, &next, now))?)
        });
        Box::pin(async move { written.await.inspect(|_| self.news.tell(&[ended])) })
    }

    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
        let (pace, steady) = (Arc::clone(&self.pace), self.clock.steady());
        self.write(Urgency::Next, move |connection, now| {
            work::claim(connection, &claim, now, pace.judged(now, steady, claim.lease))
        })
    }

    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>> {
        let worker = worker.clone();
        self.write(Urgency::First, move |connection, now| work::renew(connection, &worker, now.plus(lease)))
    }

    fn journal(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<StoredEntry>> {
        self.read(move |connection| read::journal(connection, run, after, limit))
    }

    fn journals(&self, runs: Vec<RunId>, limit: u32) -> StoreFuture<'_, Vec<Vec<StoredEntry>>> {
        self.read(move |connection| runs.iter().map(|run| read::journal(connection, *run, 0, limit)).collect())
    }

    fn inbox(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<InboxItem>> {
        self.read(move |connection| read::inbox(connection, run, after, limit))
    }

    fn deduplication(&self) -> Option<&dyn DeduplicationStore> {
        Some(self)
    }

    fn run(&self, run: RunId) -> StoreFuture<'_, Option<RunRow>> {
        self.read(move |connection| read::run(connection, run))
    }

    fn ended(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>> {
        self.read(move |connection| read::ended(connection, &runs))
    }

    fn runs_matching(&self, pattern: saga_core::store::RunIdPattern) -> StoreFuture<'_, Vec<RunId>> {
        self.read(move |connection| read::runs_matching(connection, pattern))
    }

    fn find(&self, tenant: &str, key: &str) -> StoreFuture<'_, Option<RunRow>> {
        let (tenant, key) = (tenant.to_owned(), key.to_owned());
        self.read(move |connection| read::find(connection, &tenant, &key))
    }

    fn list(&self, filter: RunFilter, page: Page) -> StoreFuture<'_, Vec<RunRow>> {
        self.read(move |connection| read::list(connection, &filter, page))
    }

    fn reviews(&self, only_open: bool, page: Page) -> StoreFuture<'_, Vec<ReviewRow>> {
        self.read(move |connection| read::reviews(connection, only_open, page))
    }

    fn sweep(&self, grace: Duration, limit: u32) -> StoreFuture<'_, Vec<RunId>> {
        let judged = self.pace.judged(self.clock.reading(), self.clock.steady(), grace);
        let before = rules::missing_since(judged, grace);
        let candidates = self.read(move |connection| sweep::candidates(connection, before, limit));
        Box::pin(async move {
            let rows = candidates.await?;
            if rows.is_empty() {
                return Ok(Vec::new());
            }
            self.write(Urgency::Next, move |connection, now| sweep::set_aside(connection, &rows, before, now)).await
        })
    }

    fn ended_reviews(&self, reviews: Vec<(RunId, u32, Timestamp)>) -> StoreFuture<'_, Vec<(RunId, u32, Timestamp)>> {
        self.read(move |connection| notices::ended(connection, &reviews))
    }

    fn notices(&self, wait: Duration, limit: u32) -> StoreFuture<'_, Vec<Notice>> {
        let now = self.clock.reading();
        let waiting = self.read(move |connection| notices::is_due(connection, now));
        Box::pin(async move {
            if !waiting.await? {
                return Ok(Vec::new());
            }
            self.write(Urgency::Next, move |connection, now| notices::take(connection, wait, limit, now)).await
        })
    }

    fn notified(&self, notice: &Notice) -> StoreFuture<'_, ()> {
        let told = notice.clone();
        self.write(Urgency::Next, move |connection, _| notices::told(connection, &told, None))
    }

    fn remind(&self, notice: &Notice, at: Timestamp) -> StoreFuture<'_, ()> {
        let told = notice.clone();
        self.write(Urgency::Next, move |connection, _| notices::told(connection, &told, Some(at)))
    }

    fn has_one_writer(&self) -> bool {
        true
    }

    fn registers(&self) -> Option<&dyn RegisterStore> {
        Some(self)
    }

    fn quarantine(&self, aside: QuarantineRequest, retry_in: Duration) -> StoreFuture<'_, Result<(), Refused>> {
        self.write(Urgency::Next, move |connection, now| {
            work::answer(work::quarantine(connection, &aside, retry_in, now))
        })
    }

    fn quarantined(&self, page: Page) -> StoreFuture<'_, Vec<Quarantined>> {
        self.read(move |connection| read::quarantined(connection, page))
    }

    fn enroll(&self, worker: &WorkerId, definitions: Vec<DefinitionRow>, lease: Duration) -> StoreFuture<'_, Vec<u64>> {
        let worker = worker.clone();
        self.write(Urgency::Next, move |connection, now| work::enroll(connection, &worker, &definitions, now, lease))
    }

    fn report(&self, worker: &WorkerId, claims: ClaimFigures) -> StoreFuture<'_, ()> {
        let worker = worker.clone();
        self.write(Urgency::Next, move |connection, _| work::report(connection, &worker, claims))
    }

    fn describe(&self, machines: Vec<(DefinitionRow, String)>) -> StoreFuture<'_, ()> {
        self.write(Urgency::Next, move |connection, _| operator::describe(connection, &machines))
    }

    fn described(&self, definition: &DefinitionRow) -> StoreFuture<'_, Option<String>> {
        let definition = definition.clone();
        self.read(move |connection| operator::described(connection, &definition))
    }

    fn paused(&self) -> StoreFuture<'_, Vec<PausedRow>> {
        self.read(operator::paused)
    }

    fn leave(&self, worker: &WorkerId) -> StoreFuture<'_, ()> {
        let worker = worker.clone();
        self.write(Urgency::Next, move |connection, now| work::leave(connection, &worker, now))
    }

    fn schedules(&self) -> Option<&dyn ScheduleStore> {
        Some(self)
    }

    fn workers(&self) -> StoreFuture<'_, Vec<WorkerRow>> {
        let now = self.clock.reading();
        self.read(move |connection| read::workers(connection, now))
    }

    fn health(&self) -> StoreFuture<'_, Health> {
        let now = self.clock.reading();
        self.read(move |connection| read::health(connection, now))
    }
}

impl DeduplicationStore for SqliteStore {
    fn sent_once(&self, run: RunId, once: &str) -> StoreFuture<'_, Option<(RunId, InboxItem)>> {
        let once = once.to_owned();
        self.read(move |connection| crate::deduplication::sent_once(connection, run, &once))
    }
}

impl OperatorStore for SqliteStore {
    fn act(&self, change: Change, deed: AuditRecord) -> StoreFuture<'_, Result<Changed, Refused>> {
        self.write_guarded(Urgency::Next, move |connection, now, guard| {
            operator::act(connection, &change, deed.clone(), now, guard)
        })
    }

    fn audit(&self, filter: AuditFilter, after: u64, limit: u32) -> StoreFuture<'_, Vec<AuditEntry>> {
        self.read(move |connection| operator::audit(connection, &filter, after, limit))
    }

    fn count(&self, filter: RunFilter) -> StoreFuture<'_, Vec<(State, u64)>> {
        self.read(move |connection| operator::count(connection, &filter))
    }

    fn questions(&self, filter: ReviewFilter, page: Page) -> StoreFuture<'_, Vec<ListedReview>> {
        self.read(move |connection| operator::questions(connection, &filter, page))
    }

    fn machines(&self) -> StoreFuture<'_, Vec<DescriptionRow>> {
        self.read(operator::machines)
    }

    fn batches(&self, page: Page) -> StoreFuture<'_, Vec<BatchRow>> {
        self.read(move |connection| operator::batches(connection, page))
    }

    fn batch(&self, batch: Uuid) -> StoreFuture<'_, Option<BatchRow>> {
        self.read(move |connection| operator::batch(connection, batch))
    }

    fn warnings(&self) -> StoreFuture<'_, Vec<String>> {
        Box::pin(std::future::ready(Ok(log::warning(&self.steps.place).into_iter().collect())))
    }

    fn undelivered_messages(&self, page: Page) -> StoreFuture<'_, Vec<UndeliveredRow>> {
        self.read(move |connection| operator::undelivered(connection, page))
    }

    fn change_review(
        &self,
        run: RunId,
        change: ReviewChange,
        deed: AuditRecord,
    ) -> StoreFuture<'_, Result<Changed, Refused>> {
        self.write_guarded(Urgency::Next, move |connection, now, guard| {
            operator::change_review(connection, run, &change, deed.clone(), now, guard)
        })
    }

    fn removable(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>> {
        self.read(move |connection| operator::removable(connection, &runs))
    }

    fn remove(&self, runs: Vec<RunId>, deed: AuditRecord) -> StoreFuture<'_, Result<Changed, Refused>> {
        self.write_guarded(Urgency::Next, move |connection, now, guard| {
            operator::remove(connection, &runs, deed.clone(), now, guard)
        })
    }

    fn settle_message(
        &self,
        message: Uuid,
        action: MessageAction,
        deed: AuditRecord,
    ) -> StoreFuture<'_, Result<Changed, Refused>> {
        self.write_guarded(Urgency::Next, move |connection, now, guard| {
            operator::settle(connection, message, action, deed.clone(), now, guard)
        })
    }
}

impl TransactionalStore<SqliteTransaction> for SqliteStore {
    fn is(&self, other: &SqliteStore) -> bool {
        self.steps.are(&other.steps)
    }

    fn begin(&self, _: Duration) -> StoreFuture<'_, SqliteTransaction> {
        Box::pin(SqliteTransaction::begin(self.steps.clone(), self.clock.clone()))
    }

    fn begin_for_a_step(&self, within: Duration) -> StoreFuture<'_, SqliteTransaction> {
        let begun = self.begin(within);
        Box::pin(async move { begun.await?.for_a_step() })
    }

    fn finish(&self, transaction: SqliteTransaction, append: Append) -> StoreFuture<'_, Result<Written, Refused>> {
        Box::pin(transaction.finish(append))
    }
}
