//! The backend: runs each request of the kernel on one of the store's connections.
//!
//! Each request has a [`WorkKind`], such as commits or searches, and each kind has its own share of the connections.

use crate::connection::{Fault, LOCK_BACKOFF, Sessions, WorkKind, work};
use crate::isolation::{self, IsolationLevel};
use crate::statements::{self, Tx, claim, workers};
use crate::swaps::{Swap, Swaps};
use crate::{schema, server};
use saga_core::store::backend::backlog::Backlog;
use saga_core::store::backend::{Backend, Job, JobOutput, Mutation, Query, Rows, Transaction, TypedQuery};
use saga_core::store::{
    Claim, Claimed, Clock, Lease, Pace, Refused, RunUpdates, StoreError, StoreFuture, SystemClock, WorkerId,
};
use saga_core::{RunId, Timestamp};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::Notify;

/// How long a renewal tries to lock a run. It covers two lock timeouts, each of which can take two seconds on MySQL.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(4);

pub(crate) struct MySqlBackend {
    pub(crate) sessions: Arc<Sessions>,
    pub(crate) time: Arc<Time>,
    /// Wakes the idle workers of this process.
    pub(crate) due: Notify,
    /// The level of transactional steps, if the program has stated one.
    pub(crate) isolation_level: Option<IsolationLevel>,
    swaps: Arc<Swaps>,
    backlog: Backlog,
    updates: RunUpdates,
    storage: server::Storage,
    /// The error of the last job, if a table or a privilege was missing.
    schema_error: Mutex<Option<String>>,
}

/// The source of the store's time.
pub(crate) struct Time {
    /// A clock that replaces the server's.
    injected: Option<Arc<dyn Clock>>,
    jumps: Pace,
}

impl Time {
    pub(crate) fn injected(&self) -> Option<Timestamp> {
        self.injected.as_deref().map(Clock::reading)
    }

    /// Returns `now`, without a forward jump that happened within the last `lease`.
    fn without_jump(&self, now: Timestamp, lease: Duration) -> Timestamp {
        self.jumps.judged(now, self.injected.as_deref().unwrap_or(&SystemClock).steady(), lease)
    }
}

impl MySqlBackend {
    pub(crate) fn new(
        sessions: Sessions,
        clock: Option<Arc<dyn Clock>>,
        storage: server::Storage,
        isolation_level: Option<IsolationLevel>,
    ) -> MySqlBackend {
        let time = Arc::new(Time { injected: clock, jumps: Pace::default() });
        let updates = RunUpdates::in_process();
        let backlog = Backlog::for_concurrent_writers();
        let sessions = Arc::new(sessions);
        let swaps = Swaps::new(Arc::clone(&sessions));
        MySqlBackend {
            sessions,
            time,
            due: Notify::new(),
            isolation_level,
            swaps,
            backlog,
            updates,
            storage,
            schema_error: Mutex::default(),
        }
    }

    fn schema_error(&self) -> MutexGuard<'_, Option<String>> {
        self.schema_error.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn read(&self, query: Query) -> Result<Rows, Fault> {
        let kind = match query.typed() {
            TypedQuery::Trouble { reply } => {
                let missing = self.sessions.run(WorkKind::Lookups, work!(pipeline, [] schema::problem(pipeline).await));
                let problem = missing.await?.or_else(|| self.schema_error().clone());
                return Ok(reply.with(problem.map(|problem| format!("runs wait until this is fixed: {problem}"))));
            }
            TypedQuery::Warnings { reply } => {
                let storage = self.storage;
                let warnings = work!(pipeline, [] {
                    let settings = server::Settings::read(pipeline).await?;
                    let index = Vec::from_iter(schema::missing_index(pipeline).await?);
                    Ok([settings.problems(storage), settings.warnings(storage), index].concat())
                });
                return Ok(reply.with(self.sessions.run(WorkKind::Searches, warnings).await?));
            }
            TypedQuery::Orphans { grace: &grace, limit: &limit, reply } => {
                let time = &self.time;
                let find = work!(pipeline, [time] {
                    let now = statements::now(pipeline, time.injected()).await?;
                    statements::orphans(pipeline, time.without_jump(now, grace).minus(grace), limit).await
                });
                return Ok(reply.with(self.sessions.run(WorkKind::Lookups, find).await?));
            }
            TypedQuery::Pauses { .. } => WorkKind::Leases,
            _ if query.is_search() => WorkKind::Searches,
            _ => WorkKind::Lookups,
        };
        let time = &self.time;
        let is_proof = proves_a_commit(&query);
        let query = Arc::new(query);
        let read = work!(pipeline, [time, query] Tx::new(pipeline, time.injected()).query(&query).await);
        if is_proof { self.sessions.read_confirmed(kind, read).await } else { self.sessions.run(kind, read).await }
    }

    async fn claim_due(&self, claim: Arc<Claim>) -> Result<Vec<Claimed>, Fault> {
        let time = &self.time;
        let request = Arc::clone(&claim);
        let poll = work!(pipeline, [time, request] {
            let now = statements::now(pipeline, time.injected()).await?;
            // Idle polls also observe the clock, so that a jump is ignored for one lease from when it happened.
            time.without_jump(now, request.lease);
            claim::is_any_due(pipeline, &request, now).await
        });
        if !self.sessions.run(WorkKind::Claims, poll).await? {
            return Ok(Vec::new());
        }
        let backlog = &self.backlog;
        let take = work!(pipeline, [time, backlog, claim] {
            claim::lock(pipeline);
            let now = statements::now(pipeline, time.injected()).await?;
            let lease_time = time.without_jump(now, claim.lease);
            claim::claim(pipeline, &backlog, &claim, now, lease_time).await
        });
        self.sessions.transact(WorkKind::Claims, take).await
    }

    /// Commits lock a run only briefly, but an application's transaction can lock one for long. That must not cost the
    /// worker its other leases, so the renewal waits only for the runs that it could not lock at once. If a run stays
    /// locked, renewals fail until half of its lease is over, and then report that lease as lost.
    async fn renew_leases(&self, worker: WorkerId, lease: Duration) -> Result<Vec<Lease>, Fault> {
        let sessions = &self.sessions;
        let worker = &worker;
        let injected = self.time.injected();
        let now = sessions.run(WorkKind::Leases, work!(pipeline, [] statements::now(pipeline, injected).await)).await?;
        let until = now.plus(lease);
        let started = Instant::now();
        // Renew the runs that can be locked at once. `locked` gets the others, which are then retried.
        let all = work!(pipeline, [worker] {
            let runs = workers::renew(pipeline, &worker, until).await?;
            workers::renew_runs(pipeline, &worker, runs, until, false).await
        });
        let mut locked = sessions.transact(WorkKind::Leases, all).await?;
        // The first retry waits for the locks. Later ones poll, because a commit that is blocked itself releases its
        // runs only while it backs off.
        let mut waits = true;
        while !locked.is_empty() {
            if !waits && started.elapsed() >= RENEWAL_TIMEOUT.min(lease / 4) {
                break;
            }
            tokio::time::sleep(if waits { Duration::ZERO } else { LOCK_BACKOFF / 3 }).await;
            let rest =
                work!(pipeline, [worker, locked] workers::renew_runs(pipeline, &worker, locked, until, waits).await);
            locked = sessions.transact(WorkKind::Leases, rest).await?;
            waits = false;
        }
        // Read the leases back. If a run is still locked and has over half a lease left, fail, so that the caller tries
        // again. Any other lease that was not extended is left out of the result, which reports it as lost.
        let read = work!(pipeline, [worker] workers::leases(pipeline, &worker).await);
        let (renewed, missed): (Vec<_>, Vec<_>) =
            sessions.run(WorkKind::Leases, read).await?.into_iter().partition(|(_, end)| *end >= until);
        let half_a_lease_from_now = now.plus(started.elapsed() + lease / 2);
        match missed.iter().find(|(held, end)| locked.contains(&held.run) && *end > half_a_lease_from_now) {
            Some((held, _)) => Err(StoreError::Unavailable(format!("a transaction locks the run {}", held.run)).into()),
            None => Ok(renewed.into_iter().map(|(held, _)| held).collect()),
        }
    }
}

/// Returns whether callers act on the query's rows without a commit of their own: they report a start, a signal, an
/// outcome, an answer or an operator's receipt, or they delete blobs. Other rows are displayed, or precede a write.
fn proves_a_commit(query: &Query) -> bool {
    matches!(
        query,
        Query::RunsById(_)
            | Query::RunByKey { .. }
            | Query::EndedRuns(_)
            | Query::Journal { .. }
            | Query::Journals { .. }
            | Query::LastEntries(_)
            | Query::DeduplicatedItem { .. }
            | Query::Registers { .. }
    )
}

/// Boxes a future, and converts its error.
pub(crate) fn boxed<'a, T>(future: impl Future<Output = Result<T, Fault>> + Send + 'a) -> StoreFuture<'a, T> {
    Box::pin(async { future.await.map_err(StoreError::from) })
}

impl Backend for MySqlBackend {
    fn now(&self) -> StoreFuture<'_, Timestamp> {
        match self.time.injected() {
            Some(now) => Box::pin(std::future::ready(Ok(now))),
            None => {
                boxed(self.sessions.run(WorkKind::Lookups, work!(pipeline, [] statements::now(pipeline, None).await)))
            }
        }
    }

    fn server_identity(&self) -> StoreFuture<'_, Option<String>> {
        boxed(self.sessions.run(WorkKind::Lookups, work!(pipeline, [] server::identity(pipeline).await)))
    }

    fn query(&self, query: Query) -> StoreFuture<'_, Rows> {
        boxed(self.read(query))
    }

    fn apply(&self, mutation: Mutation) -> StoreFuture<'_, bool> {
        let kind = match mutation {
            Mutation::EnrollWorker { .. } | Mutation::ReleaseWorker(_) => WorkKind::Leases,
            Mutation::SwapRegister { name, expected, value } => {
                return Box::pin(self.swaps.swap(Swap { name, expected, value }));
            }
            _ => WorkKind::Writes,
        };
        let time = &self.time;
        let mutation = Arc::new(mutation);
        let apply = work!(pipeline, [time, mutation] Tx::new(pipeline, time.injected()).apply(&mutation).await);
        boxed(self.sessions.transact(kind, apply))
    }

    fn transact(&self, job: Job) -> StoreFuture<'_, Result<JobOutput, Refused>> {
        let time = &self.time;
        let kind = if job.is_commit() { WorkKind::Commits } else { WorkKind::Writes };
        // The first attempt of a commit assumes that the keys of new runs are free, which saves a lookup. If one is
        // taken, the unique index rejects it, and the retry looks the keys up.
        let is_first_commit = Arc::new(AtomicBool::new(job.is_commit()));
        let run = work!(pipeline, [time, job, is_first_commit] {
            let mut tx = Tx::new(pipeline, time.injected());
            tx.expects_new_keys = is_first_commit.swap(false, Ordering::Relaxed);
            Ok((job.run(&mut tx).await?, tx.made_due))
        });
        Box::pin(async move {
            let result = self.sessions.transact(kind, run).await;
            if matches!(kind, WorkKind::Commits) {
                let missing =
                    result.as_ref().err().filter(|fault| fault.is_schema_error()).and_then(Fault::server_error);
                *self.schema_error() = missing.map(|error| error.message().to_owned());
            }
            if let Ok((_, made_due)) = result
                && made_due
            {
                self.due.notify_waiters();
            }
            match result {
                Ok((output, _)) => Ok(Ok(output)),
                Err(fault) => fault.into_refusal().map(Err),
            }
        })
    }

    fn claim(&self, claim: Claim) -> StoreFuture<'_, Vec<Claimed>> {
        boxed(self.claim_due(Arc::new(claim)))
    }

    fn renew(&self, worker: &WorkerId, lease: Duration) -> StoreFuture<'_, Vec<Lease>> {
        boxed(self.renew_leases(worker.clone(), lease))
    }

    fn enforces_key_policy(&self) -> bool {
        true
    }

    fn transaction_warning(&self) -> StoreFuture<'_, Option<String>> {
        Box::pin(async move {
            match self.isolation_level {
                Some(_) => Ok(None),
                None => Ok(isolation::warning(&self.sessions).await),
            }
        })
    }

    fn updates(&self) -> Option<RunUpdates> {
        Some(self.updates.clone())
    }

    fn publish(&self, runs: &[RunId]) {
        self.updates.tell(runs);
    }

    fn changed(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(self.due.notified())
    }
}
