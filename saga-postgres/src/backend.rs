//! The PostgreSQL backend: routes each request to the writer, to a dedicated connection, or to the pool.
//!
//! The writer commits the writes of runs in groups. A *dedicated connection* serves one kind of request, such as lease
//! renewals, so that the request never waits for the pool. A *register* is a named value in the store.

use crate::batches::Batches;
use crate::claim::Claimer;
use crate::claim_cursor::ClaimCursor;
use crate::dedicated_connection::{BEGIN, DedicatedConnection, work, work_of};
use crate::fault::Fault;
use crate::idle_connections::IdleConnections;
use crate::kernel_transaction::Tx;
use crate::lease_clock::LeaseClock;
use crate::listen_notify::Notifier;
use crate::own_task::in_own_task;
use crate::pooled_connection::Pool;
use crate::servers::{Servers, identity, warnings};
use crate::statements::{Statement, Statements};
use crate::writer::Writer;
use crate::{grants, mutation, query, registers, workers};
use saga_model::run::{RunId, Timestamp};
use saga_store::backend::backlog::Backlog;
use saga_store::backend::{Backend, Job, JobOutput, Mutation, Operation, Outcome, Query, Responder, Rows, TypedQuery};
use saga_store::{
    Claim, Claimed, ClaimedRuns, Clock, Lease, Refused, RunUpdates, StoreError, StoreFuture, Wakeups, WorkerId,
};
use sqlx::postgres::PgRow;
use sqlx::{Connection, PgConnection};
use std::collections::HashSet;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::Mutex;

#[derive(Clone)]
pub(crate) struct PgBackend {
    pub(crate) writer: Writer,
    pub(crate) servers: Servers,
    pub(crate) pool: Pool,
    pub(crate) claims: Arc<Mutex<DedicatedConnection>>,
    pub(crate) cursor: ClaimCursor,
    pub(crate) backlog: Backlog,
    /// For enrollment, lease renewals and the list of paused sagas. These must not wait for an exhausted pool.
    pub(crate) leases: Arc<Mutex<DedicatedConnection>>,
    /// For reads of many runs at once, and of registers. Its plans use the indexes, whatever the table statistics say.
    /// Unlike a pooled connection, it needs no checks before and after each read.
    pub(crate) journals: Arc<Mutex<DedicatedConnection>>,
    /// For operator actions, so that a large batch does not delay runs. It looks up the outcome of in-doubt commits.
    /// It is also the fallback of an exhausted pool.
    pub(crate) operators: Arc<Mutex<DedicatedConnection>>,
    pub(crate) register_reads: Batches<registers::Range, Vec<(String, String)>>,
    pub(crate) register_swaps: Batches<registers::Swap, bool>,
    pub(crate) ended_runs: Batches<Vec<RunId>, Vec<RunId>>,
    pub(crate) idle: Arc<IdleConnections>,
    pub(crate) statements: Arc<Statements>,
    /// An injected clock, which replaces the server's.
    pub(crate) clock: Option<Arc<dyn Clock>>,
    pub(crate) lease_clock: Arc<LeaseClock>,
    pub(crate) notifier: Option<Notifier>,
}

impl PgBackend {
    pub(crate) fn statements(&self) -> Arc<Statements> {
        Arc::clone(&self.statements)
    }

    /// Returns the time of the injected clock, or `None` if the store uses the server's clock.
    pub(crate) fn reading(&self) -> Option<Timestamp> {
        self.clock.as_deref().map(Clock::reading)
    }

    /// Runs one statement on the pool, and decodes its rows. `bind` is called for each attempt.
    pub(crate) fn fetch<T: Send + 'static>(
        &self,
        text: &'static str,
        bind: impl Fn(Statement) -> Statement + Send + Sync + 'static,
        decode: fn(&[PgRow]) -> Result<Vec<T>, sqlx::Error>,
    ) -> StoreFuture<'_, Vec<T>> {
        let statements = self.statements();
        Box::pin(self.pool.perform(work_of(move |connection| {
            let rows = bind(statements.query(text)).fetch_all(connection);
            Box::pin(async move { Ok(decode(&rows.await?)?) })
        })))
    }

    /// Like [`PgBackend::fetch`], for a statement that returns no rows.
    pub(crate) fn execute(
        &self,
        text: &'static str,
        bind: impl Fn(Statement) -> Statement + Send + Sync + 'static,
    ) -> StoreFuture<'_, ()> {
        let done = self.fetch(text, bind, |_| Ok(Vec::<()>::new()));
        Box::pin(async move { done.await.map(drop) })
    }

    async fn read_registers(&self, range: registers::Range) -> Result<Vec<(String, String)>, StoreError> {
        let journals = Arc::clone(&self.journals);
        let statements = self.statements();
        let weight = range.1 as usize;
        let claims = Arc::clone(&self.claims);
        let read = move |ranges: Vec<registers::Range>| {
            let journals = Arc::clone(&journals);
            let claims = Arc::clone(&claims);
            let statements = Arc::clone(&statements);
            let ranges = Arc::new(ranges);
            let work = work!(connection, [statements, ranges] registers::read(connection, &statements, &ranges));
            async move {
                let mut connection = journals.lock().await;
                // An idle worker still reads registers periodically. If `journals` is closed, use the connection for
                // claims when that is open and free, instead of opening another.
                if let Ok(claims) = claims.try_lock()
                    && claims.is_open()
                    && !connection.is_open()
                {
                    connection = claims;
                }
                connection.perform(work).await.map_err(Fault::into_store_error)
            }
        };
        self.register_reads.submit(range, weight, read).await
    }

    async fn swap_register(&self, swap: registers::Swap) -> Result<bool, StoreError> {
        let pool = self.pool.clone();
        let statements = self.statements();
        let swap_all = move |swaps: Vec<registers::Swap>| {
            let pool = pool.clone();
            let statements = Arc::clone(&statements);
            async move {
                let mut swapped = vec![false; swaps.len()];
                for round in registers::rounds(swaps) {
                    let statements = Arc::clone(&statements);
                    let round = Arc::new(round);
                    let work = work!(connection, [statements, round] registers::swap(connection, &statements, &round));
                    for index in pool.perform(work).await? {
                        swapped[index] = true;
                    }
                }
                Ok(swapped)
            }
        };
        self.register_swaps.submit(swap, 4, swap_all).await
    }

    /// Returns those of `runs` that have ended or do not exist. Concurrent calls share one query.
    async fn ended(&self, runs: Vec<RunId>) -> Result<Vec<RunId>, StoreError> {
        let journals = Arc::clone(&self.journals);
        let statements = self.statements();
        let weight = runs.len();
        let read = move |requests: Vec<Vec<RunId>>| {
            let journals = Arc::clone(&journals);
            let statements = Arc::clone(&statements);
            let query = Arc::new(Query::EndedRuns(requests.concat()));
            let work = work!(connection, [statements, query] query::query(connection, &statements, &query, None));
            async move {
                let rows = journals.lock().await.perform(work).await.map_err(Fault::into_store_error)?;
                let ended = HashSet::<RunId>::from_iter(rows.into_vec()?);
                Ok(requests
                    .into_iter()
                    .map(|runs| runs.into_iter().filter(|run| ended.contains(run)).collect())
                    .collect())
            }
        };
        self.ended_runs.submit(runs, weight, read).await
    }

    async fn warnings(&self, reply: Responder<String>) -> Result<Rows, StoreError> {
        let Some(found) = self.servers.warnings().await.map_err(Fault::into_store_error)? else {
            return Ok(reply.none());
        };
        let statements = self.statements();
        let more = self.pool.perform(work!(connection, [statements] warnings::for_primary(connection, &statements)));
        Ok(reply.with([found, more.await?].concat()))
    }

    /// Reports the missing tables and privileges that keep runs from advancing.
    async fn trouble(&self, reply: Responder<String>) -> Result<Rows, StoreError> {
        let statements = self.statements();
        let schema_broken = self.writer.schema_broken.load(Ordering::Acquire);
        let missing =
            self.pool.perform(work!(connection, [statements] grants::missing(connection, &statements, schema_broken)));
        Ok(reply.with(missing.await?))
    }
}

impl Backend for PgBackend {
    fn now(&self) -> StoreFuture<'_, Timestamp> {
        let statements = self.statements();
        match self.reading() {
            Some(now) => Box::pin(std::future::ready(Ok(now))),
            None => Box::pin(self.pool.perform(work!(connection, [statements] workers::now(connection, &statements)))),
        }
    }

    fn server_identity(&self) -> StoreFuture<'_, Option<String>> {
        let statements = self.statements();
        Box::pin(self.pool.perform(work!(connection, [statements] identity::read(connection, &statements))))
    }

    fn query(&self, query: Query) -> StoreFuture<'_, Rows> {
        let dedicated = match query.typed() {
            TypedQuery::Warnings { reply } => return Box::pin(self.warnings(reply)),
            TypedQuery::Trouble { reply } => return Box::pin(self.trouble(reply)),
            // After a clock jump, every worker would appear to be long gone, so report no orphans.
            TypedQuery::Orphans { reply, .. } if self.lease_clock.has_jumped() => {
                return Box::pin(async move { Ok(reply.none()) });
            }
            TypedQuery::Registers { from, limit, reply } => {
                let found = self.read_registers((from.clone(), *limit));
                return Box::pin(async move { Ok(reply.with(found.await?)) });
            }
            TypedQuery::EndedRuns { runs, reply } => {
                let ended = self.ended(runs.to_vec());
                return Box::pin(async move { Ok(reply.with(ended.await?)) });
            }
            TypedQuery::Journals { .. } | TypedQuery::RecentOpenRuns { .. } | TypedQuery::LastEntries { .. } => {
                Some(&self.journals)
            }
            TypedQuery::Pauses { .. } | TypedQuery::OtherFingerprints { .. } => Some(&self.leases),
            _ => None,
        };
        let statements = self.statements();
        let clock = self.reading();
        let query = Arc::new(query);
        let work = work!(connection, [statements, query] query::query(connection, &statements, &query, clock));
        match dedicated.cloned() {
            Some(dedicated) => Box::pin(in_own_task(async move {
                dedicated.lock().await.perform(work).await.map_err(Fault::into_store_error)
            })),
            None => Box::pin(self.pool.perform(work)),
        }
    }

    fn apply(&self, mutation: Mutation) -> StoreFuture<'_, bool> {
        // A mutation of one statement needs no transaction.
        let is_one_statement = matches!(mutation, Mutation::SetClaimFigures(..));
        let dedicated = match mutation {
            Mutation::SwapRegister { name, expected, value } => {
                return Box::pin(self.swap_register((name, expected, value)));
            }
            Mutation::EnrollWorker { .. } if self.servers.is_pool_only => {
                let message = "a worker needs connections of its own, so that a busy pool cannot delay its renewals: \
                               open its store without `pool_only`";
                return Box::pin(std::future::ready(Err(StoreError::Unsafe(message.to_owned()))));
            }
            Mutation::SetClaimFigures(..) => &self.claims,
            Mutation::EnrollWorker { .. } => &self.leases,
            Mutation::ReleaseWorker(_) => {
                self.idle.has_leases.store(false, Ordering::Relaxed);
                self.idle.has_worker.store(false, Ordering::Relaxed);
                &self.leases
            }
            _ => &self.operators,
        };
        let statements = self.statements();
        let clock = self.reading();
        let mutation = Arc::new(mutation);
        let work = work!(connection, [statements, mutation] mutation::apply(connection, &statements, &mutation, clock));
        Box::pin(async move {
            let mut dedicated = dedicated.lock().await;
            let applied = if is_one_statement { dedicated.perform(work).await } else { dedicated.transact(work).await };
            applied.map_err(Fault::into_store_error)
        })
    }

    fn transact(&self, job: Job) -> StoreFuture<'_, Result<JobOutput, Refused>> {
        let statements = self.statements();
        let clock = self.reading();
        Box::pin(async move {
            if job.is_repeatable() {
                let work = work!(connection, [statements, job] run_and_commit(connection, &statements, &job, clock));
                return self.pool.perform(work).await.map(Ok);
            }
            let work = work!(connection, [statements, job] run(connection, &statements, &job, clock));
            match self.operators.lock().await.transact(work).await {
                Ok((output, due)) => {
                    self.cursor.mark_due(due);
                    Ok(Ok(output))
                }
                Err(fault) => match fault.refusal() {
                    Some(refused) => Ok(Err(refused)),
                    None => Err(fault.into_store_error()),
                },
            }
        })
    }

    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
        Box::pin(async move { Ok(self.claim_with_entries(claim).await?.runs) })
    }

    fn claim_with_entries(&self, claim: Claim) -> StoreFuture<'_, ClaimedRuns> {
        Box::pin(async move {
            let has_limits = claim.limits.counts_leases();
            let mut dedicated = self.claims.lock().await;
            let statements = self.statements();
            let clock = self.reading();
            // Other workers' leases are compared with this time. It leaves out a recent jump of the clock, which would
            // otherwise expire all of them at once.
            let lease_time = match (self.clock.as_deref().zip(clock), self.lease_clock.cached()) {
                (Some((injected, now)), _) => self.lease_clock.injected(injected, now, claim.lease),
                (None, Some(lease_time)) => lease_time,
                (None, None) => {
                    let statements = Arc::clone(&statements);
                    let now =
                        dedicated.perform(work!(connection, [statements] workers::now(connection, &statements))).await;
                    self.lease_clock.observe(now.map_err(Fault::into_store_error)?, claim.lease)
                }
            };
            let cursor = self.cursor.clone();
            let backlog = self.backlog.clone();
            let claim = Arc::new(claim);
            let work = work!(connection, [statements, cursor, backlog, claim] {
                Claimer { connection, statements: &statements, cursor: &cursor, claim: &claim, clock, lease_time }
                    .run(&backlog)
            });
            let claimed = if has_limits { dedicated.transact(work).await } else { dedicated.perform(work).await };
            claimed.map_err(Fault::into_store_error)
        })
    }

    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>> {
        let worker = worker.clone();
        Box::pin(async move {
            let statements = self.statements();
            let clock = self.reading();
            let work =
                work!(connection, [statements, worker] workers::renew(connection, &statements, &worker, lease, clock));
            let leases = self.leases.lock().await.perform(work).await.map_err(Fault::into_store_error)?;
            self.idle.has_leases.store(!leases.is_empty(), Ordering::Relaxed);
            self.idle.has_worker.store(true, Ordering::Relaxed);
            Ok(leases)
        })
    }

    fn commit(&self, operations: Vec<Operation>) -> StoreFuture<'_, Vec<Result<Outcome, Refused>>> {
        Box::pin(self.writer.perform(operations.into_iter().map(Arc::new).collect()))
    }

    fn enforces_key_policy(&self) -> bool {
        true
    }

    fn updates(&self) -> Option<RunUpdates> {
        if self.servers.is_pool_only {
            return None;
        }
        self.notifier.as_ref().map(Notifier::updates)
    }

    fn wakeups(&self) -> Option<&Wakeups> {
        self.notifier.as_ref().map(Notifier::wakeups)
    }

    fn publish(&self, runs: &[RunId]) {
        if let Some(notifier) = &self.notifier {
            notifier.notify_updated(runs);
        }
    }

    fn changed(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        match &self.notifier {
            Some(notifier) => Box::pin(notifier.wait_for_due()),
            None => Box::pin(std::future::pending()),
        }
    }
}

/// Runs a job in an open transaction. Also returns [`Tx::due`].
async fn run(
    connection: &mut PgConnection,
    statements: &Statements,
    job: &Job,
    clock: Option<Timestamp>,
) -> Result<(JobOutput, Option<Timestamp>), Fault> {
    let mut tx = Tx::new(connection, statements, clock);
    Ok((job.run(&mut tx).await?, tx.due))
}

/// Runs a job on a pooled connection, which may have the application's settings.
async fn run_and_commit(
    connection: &mut PgConnection,
    statements: &Statements,
    job: &Job,
    clock: Option<Timestamp>,
) -> Result<JobOutput, Fault> {
    // The timeout frees the locks of a worker that vanishes between two statements.
    let begin = format!("{BEGIN}; SET LOCAL idle_in_transaction_session_timeout = '5s'");
    let mut transaction = connection.begin_with(sqlx::AssertSqlSafe(begin)).await?;
    let (output, _) = run(&mut transaction, statements, job, clock).await?;
    transaction.commit().await?;
    Ok(output)
}
