//! The store's own connections, and the retries of the work on them.
//!
//! A connection is reused only after its work has ended cleanly. Dropping a future therefore closes the connection,
//! which rolls back its transaction.
//!
//! With semisynchronous replication, a commit can be visible before a replica has it. Replicas receive commits in
//! order, so an acknowledged write confirms everything that its connection has read. Every transaction here writes its
//! commit counter, and thereby confirms its reads even if it changes nothing else.
//!
//! The *commit counter* is a connection's row in `saga_writers`, which holds the number of its latest transaction. If
//! the response to a `COMMIT` is lost, that row shows whether the commit succeeded.

use super::fault::Fault;
use super::pipeline::{Limits, Pipeline};
use super::sql::{NOW, Scope, Sql, sql};
use saga_core::store::StoreError;
use saga_core::store::backend::Rows;
use sqlx::{ConnectOptions, Connection, MySqlConnection, MySqlPool};
use std::pin::Pin;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::Semaphore;
use uuid::Uuid;

/// A kind of work. Each kind has its own share of the connections, so that none can starve another.
#[derive(Debug, Clone, Copy)]
pub(crate) enum WorkKind {
    /// Commits, and one group of register swaps at a time.
    Commits,
    Claims,
    Leases,
    /// Other writes, such as operator actions, blobs and the outbox.
    Writes,
    Lookups,
    /// Reads that may scan many rows.
    Searches,
}

/// The maximum number of connections for each [`WorkKind`].
const SHARES: [usize; 6] = [4, 1, 1, 2, 2, 2];

const MAX_CONFLICTS: u32 = 50;

/// A retry sees the row that caused a duplicate key, so a duplicate that keeps recurring is rejected data.
const MAX_DUPLICATES: u32 = 5;

/// A transaction waits for a lock for one second, the server's minimum. It then releases its own locks for this
/// long, so that the leases of its other runs can be renewed.
pub(crate) const LOCK_BACKOFF: Duration = Duration::from_millis(300);

/// A connection that was idle this long may have been dropped silently by a firewall.
const MAX_IDLE: Duration = Duration::from_secs(60);

/// The timeout and the retry interval for looking up the outcome of a commit.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(60);
const LOOKUP_INTERVAL: Duration = Duration::from_millis(100);

/// How long a connection relies on the replication settings that it has read. They can change at run time.
const SETTINGS_LIFETIME: Duration = Duration::from_secs(1);

/// Overrides each server default that would change what the store's statements do. The comments are executed by MySQL
/// and by MariaDB respectively. They keep long `IN` lists on the index, and remove timeouts meant for users' queries.
/// The timeout for idle transactions frees the locks of a worker that has vanished.
const SETTINGS: &str = "sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION', autocommit = 1, unique_checks = 1,
    completion_type = 'NO_CHAIN', sql_safe_updates = 0, sql_big_selects = 1, sql_select_limit = 18446744073709551615
    /*!80000 , range_optimizer_max_mem_size = 0, max_execution_time = 0 */
    /*M! , in_predicate_conversion_threshold = 0, max_statement_time = 0, idle_transaction_timeout = 5 */";

/// The timeouts between transactions, in seconds.
const TIMEOUTS: &str = "wait_timeout = 3600, innodb_lock_wait_timeout = 1, lock_wait_timeout = 1";

pub(crate) type Attempt<'a, T> = Pin<Box<dyn Future<Output = Result<T, Fault>> + Send + 'a>>;

/// An operation that can be retried. [`work!`] creates one.
pub(crate) trait Work<T>: for<'a, 'c> Fn(&'a mut Pipeline<'c>) -> Attempt<'a, T> + Send + Sync {}
impl<T, F: for<'a, 'c> Fn(&'a mut Pipeline<'c>) -> Attempt<'a, T> + Send + Sync> Work<T> for F {}

/// Wraps an async expression as [`Work`]. The listed values are cloned for each attempt.
macro_rules! work {
    ($pipeline:ident, [$($value:ident),*] $body:expr) => {
        $crate::connection::Sessions::infer(move |$pipeline| {
            $(let $value = $value.clone();)*
            Box::pin(async move { $body })
        })
    };
}
pub(crate) use work;

pub(crate) struct Sessions {
    /// The pool for transactional steps. The store's own connections use its current options.
    pub(crate) pool: MySqlPool,
    pub(crate) scope: Scope,
    pub(crate) limits: Limits,
    /// Whether the server is known to have a timeout for idle transactions. MySQL has only one for idle connections.
    pub(crate) has_transaction_timeout: bool,
    idle: Mutex<Vec<Session>>,
    /// The permits to use a connection, for each [`WorkKind`].
    permits: [Semaphore; SHARES.len()],
}

struct Session {
    connection: MySqlConnection,
    /// This connection's row in `saga_writers`, and the number of its latest transaction.
    writer: Uuid,
    commits: u64,
    last_used: Instant,
    /// Whether the server shows commits before a replica has them, and when that was read.
    shows_early: Option<(bool, Instant)>,
}

/// How an attempt runs its work.
enum Mode<T> {
    Transaction,
    /// Without a transaction. The function returns whether the result must survive a failover.
    Plain(fn(&T) -> bool),
}

/// The end of an attempt whose outcome is known.
struct Attempted<T> {
    result: Result<T, Fault>,
    /// Whether the connection can be used again.
    is_usable: bool,
}

impl Session {
    /// Increments the commit counter, and returns the statement that stores it.
    fn count_commit(&mut self) -> Sql {
        self.commits += 1;
        sql!("REPLACE INTO saga_writers VALUES (?, ?, {NOW})", self.writer, self.commits)
    }

    /// Waits until everything that this connection has read is as safe as an acknowledged commit.
    async fn confirm(&mut self, limits: Limits) -> Result<(), Fault> {
        let write = self.count_commit();
        let mut pipeline = Pipeline::own(&mut self.connection, limits);
        pipeline.push_replica_guard();
        pipeline.execute(write).await.map(drop)
    }

    /// Like [`Session::confirm`], but only on a server that shows commits before a replica has them.
    async fn confirm_if_needed(&mut self, limits: Limits) -> Result<(), Fault> {
        if self.shows_early.is_none_or(|(_, read_at)| read_at.elapsed() > SETTINGS_LIFETIME) {
            let select = sql!("SHOW GLOBAL VARIABLES LIKE 'rpl_semi_sync%'");
            let found: Vec<(String, String)> = Pipeline::own(&mut self.connection, limits).select(select).await?;
            let has = |role, name, value: &str| found.contains(&(format!("rpl_semi_sync_{role}_{name}"), value.into()));
            let is_early = |role| has(role, "enabled", "ON") && has(role, "wait_point", "AFTER_COMMIT");
            self.shows_early = Some((is_early("master") || is_early("source"), Instant::now()));
        }
        let Some((true, _)) = self.shows_early else { return Ok(()) };
        // A user who may only read must still be able to inspect the store.
        self.confirm(limits).await.or_else(|fault| if fault.is_schema_error() { Ok(()) } else { Err(fault) })
    }
}

impl Sessions {
    pub(crate) fn new(pool: MySqlPool, database: String, limits: Limits) -> Sessions {
        let scope = Scope { database, prefix: "" };
        let permits = SHARES.map(Semaphore::new);
        Sessions { pool, scope, limits, has_transaction_timeout: false, idle: Mutex::default(), permits }
    }

    /// Wraps a connection of the application.
    pub(crate) fn shared<'c>(&'c self, connection: &'c mut MySqlConnection) -> Pipeline<'c> {
        Pipeline::shared(connection, self.limits, &self.scope)
    }

    /// Makes the compiler infer a closure that is generic over the lifetimes of its argument.
    pub(crate) fn infer<T, F: for<'a, 'c> Fn(&'a mut Pipeline<'c>) -> Attempt<'a, T> + Send + Sync>(work: F) -> F {
        work
    }

    /// Runs `work` without a transaction. It must be safe to repeat.
    pub(crate) async fn run<T: Send>(&self, kind: WorkKind, work: impl Work<T>) -> Result<T, Fault> {
        self.retry(kind, Mode::Plain(|_| false), work).await
    }

    /// Like [`Sessions::run`], for a read whose caller takes the rows as proof of a commit.
    pub(crate) async fn read_confirmed(&self, kind: WorkKind, work: impl Work<Rows>) -> Result<Rows, Fault> {
        self.retry(kind, Mode::Plain(|rows: &Rows| !rows.is_empty()), work).await
    }

    /// Runs `work` in a transaction, and commits it at most once.
    pub(crate) async fn transact<T: Send>(&self, kind: WorkKind, work: impl Work<T>) -> Result<T, Fault> {
        self.retry(kind, Mode::Transaction, work).await
    }

    /// Retries after conflicts, and once on a new connection if the old one was lost.
    async fn retry<T: Send>(&self, kind: WorkKind, mode: Mode<T>, work: impl Work<T>) -> Result<T, Fault> {
        let _permit = self.permits[kind as usize].acquire().await;
        let mut conflicts = 0;
        let mut duplicates = 0;
        let mut was_lost = false;
        let started = Instant::now();
        loop {
            let idle = self.idle().pop();
            let mut session = match idle {
                Some(session) => session,
                None => Box::pin(self.connect()).await?,
            };
            let Attempted { result, is_usable } = match mode {
                Mode::Transaction => self.attempt_transaction(&mut session, &work).await?,
                Mode::Plain(must_survive) => self.attempt_plain(&mut session, &work, must_survive).await,
            };
            if is_usable {
                self.idle().push(Session { last_used: Instant::now(), ..session });
            } else {
                // The other connections probably lead to the same failed server.
                self.idle().clear();
            }
            match &result {
                // The other writes of a commit must not wait indefinitely for a run that an application has locked.
                Err(fault) if fault.is_lock_timeout() && started.elapsed() >= self.limits.timeout => return result,
                Err(fault) if fault.is_lock_timeout() => tokio::time::sleep(LOCK_BACKOFF).await,
                Err(fault) if fault.is_conflict() && conflicts < MAX_CONFLICTS => conflicts += 1,
                Err(fault) if fault.is_duplicate() && duplicates < MAX_DUPLICATES => duplicates += 1,
                Err(fault) if fault.is_lost() && !was_lost => was_lost = true,
                _ => return result,
            }
            // Jitter keeps two conflicting transactions from retrying in lockstep.
            let jitter = u64::from(Uuid::new_v4().as_bytes()[0] % 8);
            tokio::time::sleep(Duration::from_millis(jitter * u64::from(conflicts.min(8)))).await;
        }
    }

    /// Runs `work` without a transaction. Confirms what it has read if the result must survive a failover.
    async fn attempt_plain<T: Send>(
        &self,
        session: &mut Session,
        work: &impl Work<T>,
        must_survive: fn(&T) -> bool,
    ) -> Attempted<T> {
        let mut result = work(&mut Pipeline::own(&mut session.connection, self.limits)).await;
        if result.as_ref().is_ok_and(must_survive) {
            result = Box::pin(session.confirm_if_needed(self.limits)).await.and(result);
        }
        let is_usable = !result.as_ref().is_err_and(Fault::is_lost);
        Attempted { result, is_usable }
    }

    /// Runs `work` in one transaction. An error in [`Attempted::result`] means that nothing was committed. An error
    /// from this function means that the outcome is unknown.
    async fn attempt_transaction<T: Send>(
        &self,
        session: &mut Session,
        work: &impl Work<T>,
    ) -> Result<Attempted<T>, Fault> {
        // Begin. `push` only queues a statement, so these are sent with the first request of `work`.
        let count = session.count_commit();
        let writer = session.writer;
        let commits = session.commits;
        let mut pipeline = Pipeline::own(&mut session.connection, self.limits);
        if !self.has_transaction_timeout {
            // If this worker vanishes, the server must free its locks. MySQL can only time out the whole connection, so
            // shorten that timeout for this transaction. `TIMEOUTS` restores it below.
            pipeline.push(sql!("SET wait_timeout = 5"));
        }
        pipeline.push(sql!("START TRANSACTION"));
        pipeline.push(count);
        let mut result = work(&mut pipeline).await;
        // If `work` only queued writes, nothing has been sent yet. Were the counter sent together with `COMMIT`, and
        // that request delayed, `was_committed` could read the old counter and report a failure just before the commit
        // succeeds. So lock the counter's row in a request of its own, which makes the lookup wait.
        if result.is_ok() && !pipeline.has_sent {
            result = pipeline.flush().await.and(result);
        }
        // Commit. The guard fails if the server has become a replica, and `COMMIT` is then not executed.
        if result.is_ok() {
            pipeline.push_replica_guard();
            pipeline.push(sql!("COMMIT"));
            if !self.has_transaction_timeout {
                pipeline.push(sql!("SET {TIMEOUTS}"));
            }
            result = match pipeline.flush().await {
                Ok(_) => return Ok(Attempted { result, is_usable: true }),
                // The connection broke, so the server may or may not have committed. Ask it on a new connection.
                Err(fault) if fault.is_lost() && !fault.is_from_replica_guard() => {
                    let was_committed = self.was_committed(writer, commits).await?;
                    let result = if was_committed { result } else { Err(fault) };
                    return Ok(Attempted { result, is_usable: false });
                }
                Err(fault) => Err(fault),
            };
        }
        // A failed statement does not end its transaction, so roll back.
        let mut pipeline = Pipeline::own(&mut session.connection, self.limits);
        let rollback = vec![sql!("ROLLBACK"), sql!("SET {TIMEOUTS}")];
        let is_lost = result.as_ref().is_err_and(Fault::is_lost);
        let is_usable = !is_lost && pipeline.fetch_each(rollback).await.is_ok();
        Ok(Attempted { result, is_usable })
    }

    /// Looks up whether a lost connection made this commit. The row lock waits until its transaction has ended.
    async fn was_committed(&self, writer: Uuid, commit: u64) -> Result<bool, StoreError> {
        let lookup = async || -> Result<bool, Fault> {
            let mut session = Box::pin(self.connect()).await?;
            let select = sql!("SELECT commits FROM saga_writers WHERE writer = ? FOR UPDATE", writer);
            let last = Pipeline::own(&mut session.connection, self.limits).select(select).await?.pop();
            // With any wait point, a crash or a `KILL` can make a commit visible that no replica has.
            if last == Some(commit) {
                session.confirm(self.limits).await?;
            }
            close(session);
            Ok(last == Some(commit))
        };
        let deadline = Instant::now() + LOOKUP_TIMEOUT;
        loop {
            match lookup().await {
                Ok(found) => return Ok(found),
                Err(fault) if Instant::now() >= deadline => {
                    let cause = StoreError::from(fault);
                    let message = "the connection was lost during a commit, whose outcome is unknown";
                    return Err(StoreError::Unavailable(format!("{message}, because {cause}")));
                }
                Err(_) => tokio::time::sleep(LOOKUP_INTERVAL).await,
            }
        }
    }

    async fn connect(&self) -> Result<Session, Fault> {
        // The statements contain payloads, so they must not be logged.
        let options = (*self.pool.connect_options()).clone().disable_statement_logging();
        let mut connection = self.limits.wait(options.database(&self.scope.database).connect()).await?;
        let mut pipeline = Pipeline::own(&mut connection, self.limits);
        pipeline.push(sql!("SET {SETTINGS}, {TIMEOUTS}"));
        // Unlike the default level, this one takes no gap locks, and lets each statement see the latest commits.
        pipeline.push(sql!("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED"));
        pipeline.check_writable().await?;
        Ok(Session { connection, writer: Uuid::now_v7(), commits: 0, last_used: Instant::now(), shows_early: None })
    }

    /// Locks the idle connections, and closes those that were not used recently.
    fn idle(&self) -> MutexGuard<'_, Vec<Session>> {
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        idle.extract_if(.., |session| session.last_used.elapsed() > MAX_IDLE).for_each(close);
        idle
    }
}

impl Drop for Sessions {
    fn drop(&mut self) {
        self.idle().drain(..).for_each(close);
    }
}

/// Closes a connection in the background. If it were only dropped, the server would log a warning.
fn close(session: Session) {
    if let Ok(runtime) = tokio::runtime::Handle::try_current() {
        runtime.spawn(tokio::time::timeout(MAX_IDLE, session.connection.close()));
    }
}
