//! A connection reserved for one purpose, such as commits or lease renewals, with its retry and reconnect logic.
//!
//! A store with [`pool_only`](crate::PgOptions::pool_only) reserves none. Each request then borrows a connection, and runs
//! in a transaction with the session's settings, because a pooler may change the session between two transactions.
//!
//! If a connection breaks during `COMMIT`, the transaction may or may not have committed. A connection whose
//! transactions are not safe to repeat therefore has a *commit counter*: a row in `saga_writers` to which each
//! transaction writes its number. A new connection reads that row to learn the outcome.

use crate::borrowed::Borrowed;
use crate::fault::{ErrorClass, Fault, classify};
use crate::servers::{Primary, Servers};
use crate::session::Session;
use saga_store::StoreError;
use sqlx::postgres::PgConnection;
use sqlx::{AssertSqlSafe, Executor, Row};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The number of retries after conflicts, before the store reports that it is unavailable.
const MAX_CONFLICTS: u32 = 50;

/// An operation on a connection that can be retried.
pub(crate) trait Work<T>: for<'c> Fn(&'c mut PgConnection) -> Attempt<'c, T> + Send + Sync {}

impl<T, F: for<'c> Fn(&'c mut PgConnection) -> Attempt<'c, T> + Send + Sync> Work<T> for F {}

pub(crate) type Attempt<'c, T> = Pin<Box<dyn Future<Output = Result<T, Fault>> + Send + 'c>>;

/// Makes the compiler infer a closure that is generic over the connection's lifetime.
pub(crate) fn work_of<T, F: for<'c> Fn(&'c mut PgConnection) -> Attempt<'c, T> + Send + Sync>(work: F) -> F {
    work
}

/// Wraps an async call as [`Work`]. The listed values are cloned for each attempt.
macro_rules! work {
    ($connection:ident, [$($value:ident),*] $call:expr) => {
        $crate::dedicated_connection::work_of(move |$connection: &mut sqlx::PgConnection| {
            $(let $value = $value.clone();)*
            Box::pin(async move { $call.await.map_err($crate::fault::Fault::from) })
        })
    };
}
pub(crate) use work;

/// A connection that was idle this long may have been closed by the server, or silently dropped by a firewall.
const MAX_IDLE: Duration = Duration::from_secs(10);

/// A connection to the primary that is opened on demand.
pub(crate) struct DedicatedConnection {
    session: Session,
    servers: Servers,
    connection: Option<Open>,
    /// Set during a request. If it is still set when the next request starts, the previous one was cancelled halfway.
    in_use: bool,
    /// Present if a commit whose response was lost must not be retried blindly.
    counter: Option<CommitCounter>,
}

/// The underlying connection: the store's own, or one from the pool.
enum Link {
    Own(PgConnection),
    /// It counts as broken until its request has ended, so that an open transaction never returns to the pool.
    Borrowed(Borrowed),
}

impl Link {
    fn get(&mut self) -> &mut PgConnection {
        match self {
            Link::Own(connection) => connection,
            Link::Borrowed(borrowed) => &mut borrowed.connection,
        }
    }
}

struct Open {
    link: Link,
    primary: Arc<Primary>,
    last_used: Instant,
}

/// How a request runs its work.
#[derive(Clone, Copy, PartialEq)]
enum Mode {
    Autocommit,
    Transaction,
}

/// Gives a borrowed connection back when a request ends, also if it is cancelled.
struct Request<'a>(&'a mut DedicatedConnection);

impl Drop for Request<'_> {
    fn drop(&mut self) {
        if self.0.servers.is_pool_only {
            self.0.close();
        }
    }
}

impl DedicatedConnection {
    pub(crate) fn to(servers: &Servers) -> DedicatedConnection {
        let session = Session::new(servers.timeout);
        DedicatedConnection { session, servers: servers.clone(), connection: None, in_use: false, counter: None }
    }

    /// Like [`DedicatedConnection::to`], for transactions that are not idempotent. If the response to a commit is lost,
    /// this connection looks up whether the commit succeeded.
    pub(crate) fn counting(servers: &Servers, schema: &str) -> DedicatedConnection {
        DedicatedConnection { counter: Some(CommitCounter::new(schema)), ..DedicatedConnection::to(servers) }
    }

    /// Creates a second connection with the same settings.
    pub(crate) fn another(&self) -> DedicatedConnection {
        let counter = self.counter.as_ref().map(|counter| CommitCounter::new(&counter.schema));
        DedicatedConnection { session: self.session.clone(), counter, ..DedicatedConnection::to(&self.servers) }
    }

    /// Returns whether the connection is open and was used recently, or is borrowed for each request.
    pub(crate) fn is_ready(&self) -> bool {
        if self.servers.is_pool_only {
            return true;
        }
        let Some(open) = &self.connection else { return false };
        open.last_used.elapsed() < MAX_IDLE && !open.primary.is_abandoned()
    }

    pub(crate) fn is_open(&self) -> bool {
        self.connection.is_some()
    }

    /// Removes the connection if it has been idle for `timeout`, and returns it unless its last request was cancelled.
    pub(crate) fn take_if_idle(&mut self, timeout: Duration) -> Option<PgConnection> {
        let Open { link, .. } = self.connection.take_if(|open| open.last_used.elapsed() >= timeout)?;
        let was_cancelled = std::mem::take(&mut self.in_use);
        match link {
            Link::Own(connection) if !was_cancelled => Some(connection),
            _ => None,
        }
    }

    /// Switches to cached generic plans, because planning is half the time of a small commit. Forces index lookups, so
    /// that a plan made for a small table stays good. Use it only for statements where an index lookup is always best.
    pub(crate) fn use_generic_plans(&mut self) {
        self.session = self.session.clone().with(&[
            ("plan_cache_mode", "force_generic_plan"),
            ("enable_seqscan", "off"),
            ("enable_hashjoin", "off"),
            ("enable_mergejoin", "off"),
            // Disabled plan types get a huge cost, which would trigger JIT compilation.
            ("jit", "off"),
        ]);
        self.connection = None;
    }

    /// Makes plans read an index in order. A plan that was cached while the table was small might sort instead, and
    /// then read a whole backlog to find its oldest runs.
    pub(crate) fn prefer_ordered_indexes(&mut self) {
        self.session = self.session.clone().with(&[("enable_sort", "off")]);
        self.connection = None;
    }

    /// Starts to count commits, so that the outcome of a commit can be looked up if its response is lost. Also deletes
    /// counters unused for a week.
    pub(crate) async fn count_commits(&mut self, schema: &str) -> Result<(), Fault> {
        let delete = format!("DELETE FROM {schema}.saga_writers WHERE seen < clock_timestamp() - interval '7 days'");
        self.transact(work!(connection, [delete] connection.execute(AssertSqlSafe(delete)))).await?;
        self.counter = Some(CommitCounter::new(schema));
        Ok(())
    }

    pub(crate) async fn connection(&mut self) -> Result<&mut PgConnection, Fault> {
        Ok(self.open(false).await?.link.get())
    }

    /// Connects if necessary. If that succeeds and `starts_request` is set, marks the connection as in use.
    async fn open(&mut self, starts_request: bool) -> Result<&mut Open, Fault> {
        let open = match self.connection.take().filter(|open| !open.primary.is_abandoned()) {
            Some(open) => Open { last_used: Instant::now(), ..open },
            None => Box::pin(connect(&self.servers, &self.session)).await?,
        };
        self.in_use |= starts_request;
        Ok(self.connection.insert(open))
    }

    /// Runs `work` without a transaction. Retries after conflicts, and once on a new connection if the old one was
    /// lost.
    pub(crate) async fn perform<T: Send>(&mut self, work: impl Work<T>) -> Result<T, Fault> {
        self.retry(Mode::Autocommit, work).await
    }

    /// Runs `work` without retries. After an error, its outcome is unknown.
    pub(crate) async fn perform_once<T: Send>(&mut self, work: impl Work<T>) -> Result<T, Fault> {
        self.close_if_in_use();
        self.attempt(Mode::Autocommit, &work).await
    }

    /// Like [`DedicatedConnection::perform`], but in a transaction, which it commits.
    pub(crate) async fn transact<T: Send>(&mut self, work: impl Work<T>) -> Result<T, Fault> {
        self.retry(Mode::Transaction, work).await
    }

    async fn retry<T: Send>(&mut self, mode: Mode, work: impl Work<T>) -> Result<T, Fault> {
        let mut retries = RetryState::default();
        loop {
            self.close_if_in_use();
            match self.attempt(mode, &work).await {
                Ok(value) => return Ok(value),
                Err(fault) => retries.backoff(fault).await?,
            }
        }
    }

    async fn attempt<T: Send>(&mut self, mode: Mode, work: &impl Work<T>) -> Result<T, Fault> {
        if mode == Mode::Autocommit && !self.servers.is_pool_only {
            return self.attempt_autocommit(work).await;
        }
        let request = Request(self);
        let outcome = request.0.attempt_transaction(work).await;
        if let Some(Open { link: Link::Borrowed(borrowed), .. }) = &mut request.0.connection {
            // The transaction has ended, so the connection may return to the pool. A lost one is already closed.
            borrowed.is_broken = false;
        }
        outcome
    }

    /// Returns the statements that give a borrowed connection's transaction the session's settings.
    fn local_settings(&self) -> String {
        if self.servers.is_pool_only { self.session.local() } else { String::new() }
    }

    async fn attempt_autocommit<T: Send>(&mut self, work: &impl Work<T>) -> Result<T, Fault> {
        let Open { link, primary, .. } = self.open(true).await?;
        let connection = link.get();
        let outcome = primary.with_timeout(work(connection)).await;
        self.end_request(&outcome);
        outcome
    }

    /// Runs `work` in one transaction. Commits if it succeeds, and otherwise rolls back.
    async fn attempt_transaction<T: Send>(&mut self, work: &impl Work<T>) -> Result<T, Fault> {
        let count_commit = self.counter.as_mut().map(CommitCounter::count).unwrap_or_default();
        let begin = format!("{BEGIN}; {}{count_commit}", self.local_settings());
        let Open { link, primary, .. } = self.open(true).await?;
        let connection = link.get();

        let mut outcome = primary.with_timeout(begin_and_run(connection, work, begin)).await;
        if outcome.is_ok() {
            match primary.with_timeout(connection.execute("COMMIT")).await {
                Ok(_) => {}
                // The connection broke during `COMMIT`, so the server may or may not have committed. Ask it.
                Err(fault) if fault.is_lost() => {
                    self.close();
                    return if self.was_committed().await? { outcome } else { Err(fault) };
                }
                Err(fault) => outcome = Err(fault),
            }
        }

        let needs_rollback = matches!(&outcome, Err(fault) if !fault.is_lost());
        if needs_rollback {
            // The connection still works and will be reused, so its transaction must not stay open.
            let rolled_back = primary.with_timeout(connection.execute("ROLLBACK")).await;
            self.end_request(&rolled_back);
        }
        self.end_request(&outcome);
        outcome
    }

    /// Marks the connection as free, and closes it if the request lost it.
    fn end_request<T>(&mut self, outcome: &Result<T, Fault>) {
        if matches!(outcome, Err(fault) if fault.is_lost()) {
            self.close();
        }
        self.in_use = false;
    }

    /// Closes a connection whose last request was cancelled halfway, because its state is unknown.
    fn close_if_in_use(&mut self) {
        if self.in_use {
            self.close();
        }
    }

    /// Drops the connection without a graceful shutdown, which could block on an unresponsive server.
    pub(crate) fn close(&mut self) {
        self.in_use = false;
        self.connection = None;
    }

    /// Looks up whether the last transaction committed, after its response was lost. Without a counter, a retry is
    /// harmless, so this returns `false`. After an error the outcome is unknown: do not retry the transaction.
    async fn was_committed(&mut self) -> Result<bool, Fault> {
        let Some(counter) = self.counter.clone() else { return Ok(false) };
        let until = Instant::now() + LOOKUP_TIMEOUT;
        loop {
            let error = match self.last_commit(&counter).await {
                Ok(number) => return Ok(number == counter.commits),
                Err(fault) => fault.into_store_error().into_message(),
            };
            self.close();
            if Instant::now() >= until {
                let message =
                    "the connection was lost during a commit, and the store could not determine whether it succeeded";
                return Err(Fault::Store(StoreError::Unavailable(format!("{message}: {error}"))));
            }
            tokio::time::sleep(LOOKUP_INTERVAL).await;
        }
    }

    /// Returns the number of the last commit. The row lock waits for the old session, which may still be committing.
    /// The lookup is a write so that it waits for the standby: a read could see a commit that a failover then loses.
    async fn last_commit(&mut self, counter: &CommitCounter) -> Result<i64, Fault> {
        let lookup = AssertSqlSafe(self.local_settings() + &counter.lookup());
        let Open { link, primary, .. } = self.open(false).await?;
        let rows = primary.with_timeout(sqlx::raw_sql(lookup).fetch_all(link.get())).await?;
        Ok(rows.last().ok_or(sqlx::Error::RowNotFound)?.try_get(0)?)
    }
}

async fn connect(servers: &Servers, session: &Session) -> Result<Open, Fault> {
    let primary = servers.primary().await?;
    let link = if servers.is_pool_only {
        primary.renew_pool(Duration::from_secs(10)).await;
        let connection = primary.acquire().await?;
        let mut borrowed = Borrowed { connection, primary: Arc::clone(&primary), is_broken: true };
        // The store's own pool checks each connection itself.
        if !primary.has_own_pool {
            primary.with_timeout(primary.check(&mut borrowed.connection)).await?;
        }
        Link::Borrowed(borrowed)
    } else {
        Link::Own(primary.connect(session).await?)
    };
    Ok(Open { link, primary, last_used: Instant::now() })
}

/// A row of `saga_writers` that each transaction of the connection increments. Transaction IDs would not work, because
/// a server can reuse them after a crash.
#[derive(Debug, Clone)]
struct CommitCounter {
    schema: String,
    writer: uuid::Uuid,
    commits: i64,
}

impl CommitCounter {
    fn new(schema: &str) -> CommitCounter {
        CommitCounter { schema: schema.to_owned(), writer: uuid::Uuid::new_v4(), commits: 0 }
    }

    /// Increments the counter, and returns the statement that stores its new value.
    fn count(&mut self) -> String {
        self.commits += 1;
        let CommitCounter { schema, writer, commits } = self;
        format!(
            "INSERT INTO {schema}.saga_writers VALUES ('{writer}', {commits}, clock_timestamp()) \
             ON CONFLICT (writer) DO UPDATE SET commits = excluded.commits, seen = excluded.seen"
        )
    }

    fn lookup(&self) -> String {
        let CommitCounter { schema, writer, .. } = self;
        format!(
            "INSERT INTO {schema}.saga_writers VALUES ('{writer}', 0, clock_timestamp()) \
             ON CONFLICT (writer) DO UPDATE SET seen = excluded.seen RETURNING commits"
        )
    }
}

/// The timeout and the retry interval for looking up the outcome of a commit.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(60);
const LOOKUP_INTERVAL: Duration = Duration::from_millis(100);

/// Overrides the session's default isolation level: after locking a row, a statement must see its latest version.
pub(crate) const BEGIN: &str = "BEGIN ISOLATION LEVEL READ COMMITTED";

async fn begin_and_run<T: Send>(connection: &mut PgConnection, work: &impl Work<T>, begin: String) -> Result<T, Fault> {
    connection.execute(AssertSqlSafe(begin)).await?;
    work(connection).await
}

/// The retries that one operation has used.
#[derive(Default)]
pub(crate) struct RetryState {
    conflicts: u32,
    lost: bool,
}

impl RetryState {
    /// Waits until the next attempt should start, or returns `fault` if it should not be retried.
    pub(crate) async fn backoff(&mut self, fault: Fault) -> Result<(), Fault> {
        let Fault::Sql(error) = &fault else { return Err(fault) };
        match classify(error) {
            ErrorClass::Conflict if self.conflicts < MAX_CONFLICTS => {
                self.conflicts += 1;
                // Jitter keeps two conflicting transactions from retrying in lockstep.
                let jitter = u64::from(uuid::Uuid::new_v4().as_bytes()[0] % 8);
                tokio::time::sleep(Duration::from_millis(jitter * u64::from(self.conflicts.min(8)))).await;
                Ok(())
            }
            ErrorClass::Failure if !self.lost => {
                tracing::debug!(%error, "a statement failed; retrying on a new connection");
                self.lost = true;
                Ok(())
            }
            _ => Err(fault),
        }
    }
}
