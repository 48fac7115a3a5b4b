//! The store: each request is work for the writer, for a connection of its own, or for one of the pool. Decides which.

use crate::claim_cursor::ClaimCursor;
use crate::dedicated_connection::{DedicatedConnection, work};
use crate::deduplication::sent_once;
use crate::fault::Fault;
use crate::judge::Judge;
use crate::listen_notify::Hints;
use crate::operator::act::{Task, act, removable};
use crate::operator::{messages, read as operator_read, record};
use crate::options::PgOptions;
use crate::servers::{Servers, warnings};
use crate::session::in_time;
use crate::statements::Statements;
use crate::unit::{Outcome, Unit};
use crate::writer::Writer;
use crate::{claim, grants, notices, pooler, read, schema, sweep, work};
use saga_core::decide::State;
use saga_core::outbox::Targets;
use saga_core::store::audit::{AuditEntry, AuditFilter, AuditRecord};
use saga_core::store::{
    Append, BatchRow, Change, Changed, Claim, ClaimFigures, Claimed, Clock, DeduplicationStore, DefinitionRow,
    DescriptionRow, Health, InboxItem, Lease, ListedReview, MessageAction, NewRun, Notice, OperatorStore, Page,
    PausedRow, QuarantineRequest, Quarantined, Refused, RegisterStore, ReviewChange, ReviewFilter, ReviewRow,
    RunFilter, RunRow, RunUpdates, ScheduleStore, Store, StoreError, StoreFuture, StoredEntry, UndeliveredRow,
    WorkerId, WorkerRow, Write, Written,
};
use saga_core::{RunId, Timestamp};
use sqlx::PgPool;
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::Mutex;
use uuid::Uuid;

/// A store in a PostgreSQL database. Clones use the same connections. Use it in the tokio runtime in which you opened it.
///
/// Once a write has begun, the store carries it out, even if you drop its future before the answer.
#[derive(Clone)]
pub struct PgStore {
    writer: Writer,
    pub(crate) servers: Servers,
    /// Whether the schema kept the last commit from being written.
    unfit: Arc<AtomicBool>,
    /// Whether the pool is opening a connection that nobody waits for.
    pub(crate) growing: Arc<AtomicBool>,
    claims: Arc<Mutex<DedicatedConnection>>,
    pub(crate) cursor: ClaimCursor,
    leases: Arc<Mutex<DedicatedConnection>>,
    /// What a claim brought is read together: many journals, and whatever the server believes of its tables, not all of them.
    journals: Arc<Mutex<DedicatedConnection>>,
    /// What operators do: many at a time are none of their runs' business.
    pub(crate) deeds: Arc<Mutex<DedicatedConnection>>,
    pub(crate) statements: Arc<Statements>,
    /// Where the messages of steps go.
    pub(crate) targets: Targets,
    pub(crate) clock: Option<Arc<dyn Clock>>,
    judge: Arc<Judge>,
    pub(crate) hints: Option<Hints>,
}

impl fmt::Debug for PgStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PgStore").field("clock", &self.clock).finish_non_exhaustive()
    }
}

impl PgStore {
    /// Opens the store in the schema `saga` of the database at this address.
    ///
    /// # Errors
    /// See [`PgOptions::open`].
    pub async fn open(url: &str) -> Result<PgStore, StoreError> {
        PgOptions::url(url).open().await
    }

    /// Returns the SQL that creates the tables in this schema, if you want to run it by hand. [`PgOptions::open`] runs it by itself.
    ///
    /// # Errors
    /// [`StoreError::NotAStore`] if the name of the schema is not valid.
    pub fn migrations(schema: &str) -> Result<String, StoreError> {
        schema::name(schema).map(|schema| schema::script(&schema))
    }

    /// Returns the pool of connections to the primary, for transactions of your own. Ask for it before each one: a fail-over closes the pool, and the store
    /// opens another. This call also renews the credentials of the pool. After [`PgOptions::pool`], this is your pool.
    ///
    /// # Errors
    /// When no server may be used at the moment.
    pub async fn pool(&self) -> Result<PgPool, StoreError> {
        let primary = self.servers.primary().await.map_err(Fault::store)?;
        // Users call this for each transaction, which must not cost a handshake.
        primary.renew_pool(Duration::from_secs(10)).await;
        Ok(primary.pool.clone())
    }

    async fn with(options: PgOptions) -> Result<PgStore, StoreError> {
        let schema = schema::name(&options.schema)?;
        let servers = options.servers().await?;
        let PgOptions { clock, listen, existing, durable_storage, answer_within: within, .. } = options;
        let planned = || {
            let mut dedicated = DedicatedConnection::to(&servers);
            dedicated.plan_once();
            dedicated
        };
        let (mut dedicated, mut claims) = (DedicatedConnection::to(&servers), planned());
        has_own_sessions(&mut dedicated, &mut claims, within).await?;
        schema::is_durable(&mut dedicated, durable_storage).await.map_err(Fault::store)?;
        let newest = if existing {
            schema::is_newest(&mut dedicated, &schema).await
        } else {
            schema::migrate(&servers, &mut dedicated, &mut claims, &schema).await
        };
        newest.map_err(Fault::store)?;
        dedicated.plan_once();
        dedicated.count_commits(&schema).await.map_err(Fault::store)?;
        let statements = Arc::new(Statements::of(&schema));
        let hints = listen.then(|| Hints::start(&servers, &schema));
        let cursor = ClaimCursor::new(hints.clone());
        let unfit = Arc::default();
        let writer =
            Writer::start(dedicated, Arc::clone(&statements), clock.clone(), cursor.clone(), Arc::clone(&unfit));
        Ok(PgStore {
            writer,
            unfit,
            growing: Arc::default(),
            claims: Arc::new(Mutex::new(claims)),
            cursor,
            leases: Arc::new(Mutex::new(planned())),
            journals: Arc::new(Mutex::new(planned())),
            deeds: Arc::new(Mutex::new(DedicatedConnection::counting(&servers, &schema))),
            statements,
            targets: Targets::default(),
            clock,
            judge: Arc::default(),
            hints,
            servers,
        })
    }

    pub(crate) fn statements(&self) -> Arc<Statements> {
        Arc::clone(&self.statements)
    }

    pub(crate) fn reading(&self) -> Option<Timestamp> {
        self.clock.as_deref().map(Clock::reading)
    }
}

/// Where no second connection can be had, that is no reason to refuse a server.
async fn has_own_sessions(
    one: &mut DedicatedConnection,
    two: &mut DedicatedConnection,
    within: Duration,
) -> Result<(), StoreError> {
    let first = one.connection().await.map_err(Fault::store)?;
    let Ok(second) = two.connection().await else { return Ok(()) };
    match in_time(within, pooler::shares_sessions(first, second)).await {
        Ok(true) => Err(pooler::refusal()),
        Ok(false) => Ok(()),
        Err(fault) => {
            one.close();
            two.close();
            Err(fault.store())
        }
    }
}

impl PgOptions {
    /// Opens the store. Creates its schema or upgrades an older one, and checks that the server writes committed data to the disk.
    ///
    /// # Errors
    /// [`StoreError::NotAStore`] if the address or the name of the schema is not valid, or if the role may not create the tables;
    /// [`StoreError::NewerSchema`], [`StoreError::OlderSchema`] after [`PgOptions::existing`]; [`StoreError::Unsafe`] if the server runs without
    /// `fsync`, if the database has another encoding than UTF-8, if a pooler gives the store no sessions of its own, or if a [replicated](PgOptions::replicated)
    /// primary has no synchronous standby;
    /// [`StoreError::Unavailable`] if the server cannot be reached, or is a standby.
    pub async fn open(self) -> Result<PgStore, StoreError> {
        PgStore::with(self).await
    }
}

impl Store for PgStore {
    fn now(&self) -> StoreFuture<'_, Timestamp> {
        match self.reading() {
            Some(now) => Box::pin(std::future::ready(Ok(now))),
            None => Box::pin(self.read(work!(connection, [] work::now(connection)))),
        }
    }

    fn commit(&self, writes: Vec<Write>) -> StoreFuture<'_, Vec<Result<Written, Refused>>> {
        Box::pin(async move {
            if writes.is_empty() {
                return Ok(Vec::new());
            }
            let news = if self.hints.is_some() { RunUpdates::among(&writes) } else { Vec::new() };
            let units = writes.into_iter().map(|write| Unit::Write(Arc::new(write))).collect();
            let answers = self.writer.perform(units).await?;
            self.hints.iter().for_each(|hints| hints.tell(&news));
            Ok(answers.into_iter().map(|answer| answer.and_then(Outcome::written)).collect())
        })
    }

    fn begin_again(&self, append: Append, next: NewRun) -> StoreFuture<'_, Result<Written, Refused>> {
        Box::pin(async move {
            let ended = append.run;
            let answer = self.writer.perform(vec![Unit::Again(Arc::new((append, next)))]).await?.pop();
            self.hints.iter().for_each(|hints| hints.tell(&[ended]));
            Ok(answer
                .ok_or_else(|| StoreError::Unavailable("the writer gave no answer".to_owned()))?
                .and_then(Outcome::written))
        })
    }

    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
        Box::pin(async move {
            let limited = !claim.limits.is_none();
            let mut dedicated = self.claims.lock().await;
            let (statements, clock) = (self.statements(), self.reading());
            let judged = match (self.clock.as_deref().zip(clock), self.judge.known()) {
                (Some((given, now)), _) => self.judge.by(given, now, claim.lease),
                (None, Some(judged)) => judged,
                (None, None) => {
                    let now =
                        dedicated.perform(work!(connection, [] work::now(connection))).await.map_err(Fault::store)?;
                    self.judge.saw(now, claim.lease)
                }
            };
            let from = self.cursor.place(&claim.definitions, clock);
            let asked = claim.clone();
            let work = work!(connection, [statements, asked, clock, from] claim::claim(connection, &statements, &asked, clock, judged, from));
            let claimed = if limited { dedicated.transact(work).await } else { dedicated.perform(work).await };
            let (claimed, seen) = claimed.map_err(Fault::store)?;
            self.cursor.saw(&claim.definitions, from, seen);
            Ok(claimed)
        })
    }

    fn news(&self) -> Option<RunUpdates> {
        self.hints.as_ref().map(Hints::news)
    }

    fn changed(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        match &self.hints {
            Some(hints) => Box::pin(hints.heard()),
            None => Box::pin(std::future::pending()),
        }
    }

    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>> {
        let worker = worker.clone();
        Box::pin(async move {
            let (statements, clock) = (self.statements(), self.reading());
            let work = work!(connection, [statements, worker, lease, clock] work::renew(connection, &statements, &worker, lease, clock));
            self.leases.lock().await.perform(work).await.map_err(Fault::store)
        })
    }

    fn journal(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<StoredEntry>> {
        let statements = self.statements();
        Box::pin(self.read(work!(connection, [statements, run, after, limit] read::journal(connection, &statements, run, after, limit))))
    }

    fn journals(&self, runs: Vec<RunId>, limit: u32) -> StoreFuture<'_, Vec<Vec<StoredEntry>>> {
        let (statements, runs) = (self.statements(), Arc::new(runs));
        Box::pin(async move {
            let work = work!(connection, [statements, runs] read::journals(connection, &statements, &runs, limit));
            self.journals.lock().await.perform(work).await.map_err(Fault::store)
        })
    }

    fn inbox(&self, run: RunId, after: u64, limit: u32) -> StoreFuture<'_, Vec<InboxItem>> {
        let statements = self.statements();
        Box::pin(self.read(
            work!(connection, [statements, run, after, limit] read::inbox(connection, &statements, run, after, limit)),
        ))
    }

    fn deduplication(&self) -> Option<&dyn DeduplicationStore> {
        Some(self)
    }

    fn run(&self, run: RunId) -> StoreFuture<'_, Option<RunRow>> {
        let statements = self.statements();
        Box::pin(self.read(work!(connection, [statements, run] read::run(connection, &statements, run))))
    }

    fn ended(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>> {
        let (statements, runs) = (self.statements(), Arc::new(runs));
        Box::pin(async move {
            let work = work!(connection, [statements, runs] read::ended(connection, &statements, &runs));
            self.journals.lock().await.perform(work).await.map_err(Fault::store)
        })
    }

    fn runs_matching(&self, pattern: saga_core::store::RunIdPattern) -> StoreFuture<'_, Vec<RunId>> {
        let statements = self.statements();
        Box::pin(
            self.read(work!(connection, [statements, pattern] read::runs_matching(connection, &statements, pattern))),
        )
    }

    fn find(&self, tenant: &str, key: &str) -> StoreFuture<'_, Option<RunRow>> {
        let (tenant, key) = (tenant.to_owned(), key.to_owned());
        let statements = self.statements();
        Box::pin(
            self.read(work!(connection, [statements, tenant, key] read::find(connection, &statements, &tenant, &key))),
        )
    }

    fn list(&self, filter: RunFilter, page: Page) -> StoreFuture<'_, Vec<RunRow>> {
        let statements = self.statements();
        Box::pin(
            self.read(work!(connection, [statements, filter, page] read::list(connection, &statements, &filter, page))),
        )
    }

    fn reviews(&self, only_open: bool, page: Page) -> StoreFuture<'_, Vec<ReviewRow>> {
        let statements = self.statements();
        Box::pin(self.read(
            work!(connection, [statements, only_open, page] read::reviews(connection, &statements, only_open, page)),
        ))
    }

    fn ended_reviews(&self, reviews: Vec<(RunId, u32, Timestamp)>) -> StoreFuture<'_, Vec<(RunId, u32, Timestamp)>> {
        let statements = self.statements();
        Box::pin(self.read(work!(connection, [statements, reviews] notices::ended(connection, &statements, &reviews))))
    }

    fn notices(&self, wait: Duration, limit: u32) -> StoreFuture<'_, Vec<Notice>> {
        let clock = self.reading();
        let statements = self.statements();
        Box::pin(self.read(work!(connection, [statements, wait, limit, clock] notices::take(connection, &statements, wait, limit, clock))))
    }

    fn notified(&self, notice: &Notice) -> StoreFuture<'_, ()> {
        let told = notice.clone();
        let statements = self.statements();
        Box::pin(self.read(work!(connection, [statements, told] notices::told(connection, &statements, &told, None))))
    }

    fn remind(&self, notice: &Notice, at: Timestamp) -> StoreFuture<'_, ()> {
        let (statements, told) = (self.statements(), notice.clone());
        Box::pin(
            self.read(work!(connection, [statements, told] notices::told(connection, &statements, &told, Some(at)))),
        )
    }

    fn registers(&self) -> Option<&dyn RegisterStore> {
        Some(self)
    }

    fn quarantine(&self, aside: QuarantineRequest, retry_in: Duration) -> StoreFuture<'_, Result<(), Refused>> {
        Box::pin(async move {
            let answers = self.writer.perform(vec![Unit::Aside(aside, retry_in)]).await?;
            Ok(answers.into_iter().next().map_or(Ok(()), |answer| answer.map(drop)))
        })
    }

    fn sweep(&self, grace: Duration, limit: u32) -> StoreFuture<'_, Vec<RunId>> {
        Box::pin(async move {
            if self.judge.has_jumped() {
                return Ok(Vec::new()); // It would look as if no worker had been there for long.
            }
            let (statements, clock) = (self.statements(), self.reading());
            let work = work!(connection, [statements, grace, limit, clock] sweep::missing(connection, &statements, grace, limit, clock));
            let found = self.read(work).await?;
            if found.is_empty() {
                return Ok(found);
            }
            let units = found.iter().map(|run| Unit::Missing(*run, grace)).collect();
            let answers = self.writer.perform(units).await?;
            let asked = |answer| matches!(answer, Ok(Outcome::Aside(true)));
            Ok(found.into_iter().zip(answers).filter(|(_, answer)| asked(answer.clone())).map(|(run, _)| run).collect())
        })
    }

    fn quarantined(&self, page: Page) -> StoreFuture<'_, Vec<Quarantined>> {
        let statements = self.statements();
        Box::pin(self.read(work!(connection, [statements, page] read::quarantined(connection, &statements, page))))
    }

    fn enroll(&self, worker: &WorkerId, definitions: Vec<DefinitionRow>, lease: Duration) -> StoreFuture<'_, Vec<u64>> {
        let worker = worker.clone();
        Box::pin(async move {
            let (statements, clock) = (self.statements(), self.reading());
            let work = work!(connection, [statements, worker, definitions, lease, clock] work::enroll(connection, &statements, &worker, &definitions, lease, clock));
            self.leases.lock().await.transact(work).await.map_err(Fault::store)
        })
    }

    fn report(&self, worker: &WorkerId, claims: ClaimFigures) -> StoreFuture<'_, ()> {
        let worker = worker.clone();
        Box::pin(async move {
            let statements = self.statements();
            let work =
                work!(connection, [statements, worker, claims] work::report(connection, &statements, &worker, claims));
            self.deeds.lock().await.perform(work).await.map_err(Fault::store)
        })
    }

    fn describe(&self, machines: Vec<(DefinitionRow, String)>) -> StoreFuture<'_, ()> {
        let (statements, machines) = (self.statements(), Arc::new(machines));
        Box::pin(async move {
            let work =
                work!(connection, [statements, machines] operator_read::describe(connection, &statements, &machines));
            self.deeds.lock().await.transact(work).await.map_err(Fault::store)
        })
    }

    fn described(&self, definition: &DefinitionRow) -> StoreFuture<'_, Option<String>> {
        let (statements, definition) = (self.statements(), definition.clone());
        Box::pin(self.read(
            work!(connection, [statements, definition] operator_read::described(connection, &statements, &definition)),
        ))
    }

    fn paused(&self) -> StoreFuture<'_, Vec<PausedRow>> {
        let statements = self.statements();
        Box::pin(async move {
            // Renewals come after it: it does not wait for a pool that is full.
            let work = work!(connection, [statements] operator_read::paused(connection, &statements));
            self.leases.lock().await.perform(work).await.map_err(Fault::store)
        })
    }

    fn leave(&self, worker: &WorkerId) -> StoreFuture<'_, ()> {
        let worker = worker.clone();
        Box::pin(async move {
            let (statements, clock) = (self.statements(), self.reading());
            let work =
                work!(connection, [statements, worker, clock] work::leave(connection, &statements, &worker, clock));
            self.leases.lock().await.transact(work).await.map_err(Fault::store)
        })
    }

    fn schedules(&self) -> Option<&dyn ScheduleStore> {
        Some(self)
    }

    fn workers(&self) -> StoreFuture<'_, Vec<WorkerRow>> {
        let clock = self.reading();
        let statements = self.statements();
        Box::pin(self.read(work!(connection, [statements, clock] read::workers(connection, &statements, clock))))
    }

    fn trouble(&self) -> StoreFuture<'_, Option<String>> {
        let (statements, unfit) = (self.statements(), self.unfit.load(Ordering::Acquire));
        Box::pin(self.read(work!(connection, [statements, unfit] grants::missing(connection, &statements, unfit))))
    }

    fn health(&self) -> StoreFuture<'_, Health> {
        let clock = self.reading();
        let statements = self.statements();
        Box::pin(self.read(work!(connection, [statements, clock] read::health(connection, &statements, clock))))
    }
}

impl PgStore {
    fn carry_out(&self, task: Task, deed: AuditRecord) -> StoreFuture<'_, Result<Changed, Refused>> {
        let (clock, deed) = (self.reading(), Arc::new(deed));
        let doing = move |task: Task| {
            let (statements, task, deed) = (self.statements(), Arc::new(task), deed.clone());
            work!(connection, [statements, task, deed, clock] act(connection, &statements, &task, &deed, clock))
        };
        Box::pin(async move {
            let mut deeds = self.deeds.lock().await;
            match deeds.transact(doing(task)).await {
                Ok((changed, due)) => {
                    self.cursor.is_due(due);
                    Ok(changed)
                }
                // The database itself refuses what was written: then that is what is written down.
                Err(fault) => {
                    let Some(refused) = fault.refusal() else { return Err(fault.store()) };
                    let written_down = deeds.transact(doing(Task::Change(Change::Refuse(refused.to_string())))).await;
                    written_down.map(|_| Err(refused)).map_err(Fault::store)
                }
            }
        })
    }
}

impl DeduplicationStore for PgStore {
    fn sent_once(&self, run: RunId, once: &str) -> StoreFuture<'_, Option<(RunId, InboxItem)>> {
        let (statements, once) = (self.statements(), once.to_owned());
        Box::pin(self.read(work!(connection, [statements, run, once] sent_once(connection, &statements, run, &once))))
    }
}

impl OperatorStore for PgStore {
    fn act(&self, change: Change, deed: AuditRecord) -> StoreFuture<'_, Result<Changed, Refused>> {
        self.carry_out(Task::Change(change), deed)
    }

    fn audit(&self, filter: AuditFilter, after: u64, limit: u32) -> StoreFuture<'_, Vec<AuditEntry>> {
        let statements = self.statements();
        Box::pin(self.read(
            work!(connection, [statements, filter, after, limit] record::read(connection, &statements, &filter, after, limit)),
        ))
    }

    fn count(&self, filter: RunFilter) -> StoreFuture<'_, Vec<(State, u64)>> {
        let statements = self.statements();
        Box::pin(
            self.read(work!(connection, [statements, filter] operator_read::count(connection, &statements, &filter))),
        )
    }

    fn questions(&self, filter: ReviewFilter, page: Page) -> StoreFuture<'_, Vec<ListedReview>> {
        let statements = self.statements();
        Box::pin(self.read(
            work!(connection, [statements, filter, page] operator_read::questions(connection, &statements, &filter, page)),
        ))
    }

    fn machines(&self) -> StoreFuture<'_, Vec<DescriptionRow>> {
        let statements = self.statements();
        Box::pin(self.read(work!(connection, [statements] operator_read::machines(connection, &statements))))
    }

    fn batches(&self, page: Page) -> StoreFuture<'_, Vec<BatchRow>> {
        let statements = self.statements();
        Box::pin(
            self.read(
                work!(connection, [statements, page] operator_read::batches(connection, &statements, None, page)),
            ),
        )
    }

    fn batch(&self, batch: Uuid) -> StoreFuture<'_, Option<BatchRow>> {
        let (statements, one) = (self.statements(), Page::first(1));
        Box::pin(async move {
            let work = work!(connection, [statements, batch, one] operator_read::batches(connection, &statements, Some(batch), one));
            Ok(self.read(work).await?.pop())
        })
    }

    fn warnings(&self) -> StoreFuture<'_, Vec<String>> {
        Box::pin(async move {
            let Some(found) = self.servers.warnings().await.map_err(Fault::store)? else { return Ok(Vec::new()) };
            let statements = self.statements();
            let more = self.read(work!(connection, [statements] warnings::of_the_primary(connection, &statements)));
            Ok([found, more.await?].concat())
        })
    }

    fn undelivered_messages(&self, page: Page) -> StoreFuture<'_, Vec<UndeliveredRow>> {
        let statements = self.statements();
        Box::pin(self.read(work!(connection, [statements, page] messages::undelivered(connection, &statements, page))))
    }

    fn change_review(
        &self,
        run: RunId,
        change: ReviewChange,
        deed: AuditRecord,
    ) -> StoreFuture<'_, Result<Changed, Refused>> {
        self.carry_out(Task::Review(run, change), deed)
    }

    fn removable(&self, runs: Vec<RunId>) -> StoreFuture<'_, Vec<RunId>> {
        let (statements, runs) = (self.statements(), Arc::new(runs));
        Box::pin(self.read(work!(connection, [statements, runs] removable(connection, &statements, &runs))))
    }

    fn remove(&self, runs: Vec<RunId>, deed: AuditRecord) -> StoreFuture<'_, Result<Changed, Refused>> {
        self.carry_out(Task::Remove(runs), deed)
    }

    fn settle_message(
        &self,
        message: Uuid,
        action: MessageAction,
        deed: AuditRecord,
    ) -> StoreFuture<'_, Result<Changed, Refused>> {
        let (statements, clock, deed) = (self.statements(), self.reading(), Arc::new(deed));
        Box::pin(async move {
            let work = work!(connection, [statements, deed] messages::settle(connection, &statements, message, action, &deed, clock));
            self.deeds.lock().await.transact(work).await.map_err(Fault::store)
        })
    }
}
