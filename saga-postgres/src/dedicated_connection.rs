//! A connection that is kept for one purpose, so that no other work can take it: writing, or renewing leases.
//!
//! Decides how long it is waited for, and when it is opened anew.

use crate::fault::{Fault, Meaning, meaning};
use crate::servers::{Primary, Servers};
use crate::session::Session;
use saga_store::StoreError;
use sqlx::postgres::PgConnection;
use sqlx::{AssertSqlSafe, Executor, Row};
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How often a transaction is repeated because of others before the store says that it is not available.
const MOST_CONFLICTS: u32 = 50;

/// What is done with a connection, as often as it must be tried.
pub(crate) trait Work<T>: for<'c> Fn(&'c mut PgConnection) -> Working<'c, T> + Send + Sync {}

impl<T, F: for<'c> Fn(&'c mut PgConnection) -> Working<'c, T> + Send + Sync> Work<T> for F {}

/// One try.
pub(crate) type Working<'c, T> = Pin<Box<dyn Future<Output = Result<T, Fault>> + Send + 'c>>;

/// Says what a closure is, so that the compiler reads it as one for every connection.
pub(crate) fn work_of<T, F: for<'c> Fn(&'c mut PgConnection) -> Working<'c, T> + Send + Sync>(work: F) -> F {
    work
}

/// Makes [`Work`] of a call: what it needs is cloned for each try.
macro_rules! work {
    ($connection:ident, [$($value:ident),*] $call:expr) => {
        $crate::dedicated_connection::work_of(move |$connection: &mut sqlx::PgConnection| {
            $(let $value = $value.clone();)*
            Box::pin(async move { $call.await })
        })
    };
}
pub(crate) use work;

/// What was silent for so long may have been closed by its server, or forgotten by a firewall on the way, which says nothing.
const SILENT: Duration = Duration::from_secs(10);

/// A connection, open or not.
pub(crate) struct DedicatedConnection {
    session: Session,
    servers: Servers,
    connection: Option<Open>,
    /// Something was asked, and whoever asked may have gone away in the middle of it.
    in_use: bool,
    /// Counts what is committed, where a commit must not be done again without being asked for.
    mark: Option<Mark>,
}

struct Open {
    connection: PgConnection,
    primary: Arc<Primary>,
    /// When it was last asked for.
    asked: Instant,
}

impl DedicatedConnection {
    /// A dedicated connection to the primary, with sessions of its own.
    pub(crate) fn to(servers: &Servers) -> DedicatedConnection {
        let session = Session::of(servers.within);
        DedicatedConnection { session, servers: servers.clone(), connection: None, in_use: false, mark: None }
    }

    /// As [`DedicatedConnection::to`], for transactions that must not be done twice: a commit whose answer is lost is looked up.
    pub(crate) fn counting(servers: &Servers, schema: &str) -> DedicatedConnection {
        DedicatedConnection { mark: Some(Mark::of(schema)), ..DedicatedConnection::to(servers) }
    }

    /// One that works as this does, beside it.
    pub(crate) fn another(&self) -> DedicatedConnection {
        let mark = self.mark.as_ref().map(|mark| Mark::of(&mark.schema));
        DedicatedConnection { session: self.session.clone(), mark, ..DedicatedConnection::to(&self.servers) }
    }

    /// Whether it has a connection that was well a moment ago.
    pub(crate) fn is_ready(&self) -> bool {
        self.connection.as_ref().is_some_and(|open| open.asked.elapsed() < SILENT && !open.primary.is_left())
    }

    /// From now on its statements are planned once: half of a small commit's time is their plans. Rows are found by their keys then, however
    /// small a table was on that day. Only for statements to which that is always the best way.
    pub(crate) fn plan_once(&mut self) {
        self.session = self.session.clone().with(&[
            ("plan_cache_mode", "force_generic_plan"),
            ("enable_seqscan", "off"),
            ("enable_hashjoin", "off"),
            ("enable_mergejoin", "off"),
            // What is switched off counts as dear, and what is dear would be compiled.
            ("jit", "off"),
        ]);
        self.connection = None;
    }

    /// From now on, a commit whose answer is lost is looked up. Rows of writers that are long gone are taken away.
    pub(crate) async fn count_commits(&mut self, schema: &str) -> Result<(), Fault> {
        let forget = format!("DELETE FROM {schema}.saga_writers WHERE seen < clock_timestamp() - interval '7 days'");
        self.transact(work!(connection, [forget] forgotten(connection, forget))).await?;
        self.mark = Some(Mark::of(schema));
        Ok(())
    }

    pub(crate) async fn connection(&mut self) -> Result<&mut PgConnection, Fault> {
        Ok(&mut self.open(false).await?.connection)
    }

    /// `asking`: something is asked of it now. Where no connection can be had, nothing was asked.
    async fn open(&mut self, asking: bool) -> Result<&mut Open, Fault> {
        let open = match self.connection.take().filter(|open| !open.primary.is_left()) {
            Some(open) => Open { asked: Instant::now(), ..open },
            None => Box::pin(connect(&self.servers, &self.session)).await?,
        };
        self.in_use |= asking;
        Ok(self.connection.insert(open))
    }

    /// Does one statement, or several that need not be done together: repeats it while others are in the way, and once more on a new
    /// connection if the old one was lost.
    pub(crate) async fn perform<T: Send>(&mut self, work: impl Work<T>) -> Result<T, Fault> {
        self.persist(false, work).await
    }

    /// Does one statement once. After a failure it is not known whether it was done.
    pub(crate) async fn perform_once<T: Send>(&mut self, work: impl Work<T>) -> Result<T, Fault> {
        self.close_if_in_use();
        self.alone(&work).await
    }

    /// The same in a transaction, which it commits.
    pub(crate) async fn transact<T: Send>(&mut self, work: impl Work<T>) -> Result<T, Fault> {
        self.persist(true, work).await
    }

    async fn persist<T: Send>(&mut self, together: bool, work: impl Work<T>) -> Result<T, Fault> {
        let mut patience = Patience::default();
        loop {
            self.close_if_in_use();
            let outcome = if together { self.once(&work).await } else { self.alone(&work).await };
            match outcome {
                Ok(value) => return Ok(value),
                Err(fault) => patience.again(fault).await?,
            }
        }
    }

    async fn alone<T: Send>(&mut self, work: &impl Work<T>) -> Result<T, Fault> {
        let Open { connection, primary, .. } = self.open(true).await?;
        let outcome = primary.in_time(work(connection)).await;
        self.used(&outcome);
        outcome
    }

    async fn once<T: Send>(&mut self, work: &impl Work<T>) -> Result<T, Fault> {
        let begin = match &mut self.mark {
            Some(mark) => mark.begin(),
            None => BEGIN.to_owned(),
        };
        let Open { connection, primary, .. } = self.open(true).await?;
        let outcome = match primary.in_time(attempt(connection, work, begin)).await {
            Ok(value) => match primary.in_time(connection.execute("COMMIT")).await {
                Ok(_) => Ok(value),
                Err(fault) if fault.is_lost() => {
                    self.close();
                    return if self.was_committed().await? { Ok(value) } else { Err(fault) };
                }
                Err(fault) => Err(fault),
            },
            Err(fault) => Err(fault),
        };
        if matches!(&outcome, Err(fault) if !fault.is_lost()) {
            // What was begun must not stay open.
            let rolled_back = primary.in_time(connection.execute("ROLLBACK")).await;
            self.used(&rolled_back);
        }
        self.used(&outcome);
        outcome
    }

    /// After the answer: a connection that was lost is not used again.
    fn used<T>(&mut self, outcome: &Result<T, Fault>) {
        if matches!(outcome, Err(fault) if fault.is_lost()) {
            self.close();
        }
        self.in_use = false;
    }

    fn close_if_in_use(&mut self) {
        if self.in_use {
            self.close();
        }
    }

    /// Without a word to the server: it would be waited for again.
    pub(crate) fn close(&mut self) {
        self.in_use = false;
        self.connection = None;
    }

    /// What became of the last transaction, whose commit was not answered. Without a mark it may be done again.
    ///
    /// # Errors
    /// When it could not be found out. Then it must not be done again here.
    async fn was_committed(&mut self) -> Result<bool, Fault> {
        let Some(mark) = self.mark.clone() else { return Ok(false) };
        let until = Instant::now() + ASK_FOR;
        loop {
            let error = match self.last_commit(&mark).await {
                Ok(number) => return Ok(number == mark.commits),
                Err(fault) => fault.words(),
            };
            self.close();
            if Instant::now() >= until {
                let words = "the connection was lost during a commit, and the store could not find out whether the commit succeeded";
                return Err(Fault::Store(StoreError::Unavailable(format!("{words}: {error}"))));
            }
            tokio::time::sleep(ASK_AGAIN_AFTER).await;
        }
    }

    /// Waits for a session of ours that may still be committing: it has the row. This is a write, so that its answer waits for the standby: a read could
    /// show a commit that a fail-over takes back a moment later.
    async fn last_commit(&mut self, mark: &Mark) -> Result<i64, Fault> {
        let Open { connection, primary, .. } = self.open(false).await?;
        let row = primary.in_time(sqlx::raw_sql(AssertSqlSafe(mark.ask())).fetch_one(connection)).await?;
        Ok(row.try_get(0)?)
    }
}

async fn connect(servers: &Servers, session: &Session) -> Result<Open, Fault> {
    let primary = servers.primary().await?;
    Ok(Open { connection: primary.connect(session).await?, primary, asked: Instant::now() })
}

/// A row of `saga_writers` that every transaction of a dedicated connection counts up. The number of a transaction would not do: a server that crashed
/// gives the same number to another one.
#[derive(Debug, Clone)]
struct Mark {
    schema: String,
    writer: uuid::Uuid,
    commits: i64,
}

impl Mark {
    /// Of a dedicated connection that has committed nothing yet.
    fn of(schema: &str) -> Mark {
        Mark { schema: schema.to_owned(), writer: uuid::Uuid::new_v4(), commits: 0 }
    }

    /// Begins a transaction and counts it, in one message.
    fn begin(&mut self) -> String {
        self.commits += 1;
        let Mark { schema, writer, commits } = self;
        format!(
            "{BEGIN}; INSERT INTO {schema}.saga_writers VALUES ('{writer}', {commits}, clock_timestamp()) \
             ON CONFLICT (writer) DO UPDATE SET commits = excluded.commits, seen = excluded.seen"
        )
    }

    fn ask(&self) -> String {
        let Mark { schema, writer, .. } = self;
        format!(
            "INSERT INTO {schema}.saga_writers VALUES ('{writer}', 0, clock_timestamp()) \
             ON CONFLICT (writer) DO UPDATE SET seen = excluded.seen RETURNING commits"
        )
    }
}

/// How long, and with which pause, the server is asked what became of a commit.
const ASK_FOR: Duration = Duration::from_secs(60);
const ASK_AGAIN_AFTER: Duration = Duration::from_millis(100);

/// Whatever the session's default isolation is: the rows are locked, and what is read after that is what is there.
pub(crate) const BEGIN: &str = "BEGIN ISOLATION LEVEL READ COMMITTED";

async fn attempt<T: Send>(connection: &mut PgConnection, work: &impl Work<T>, begin: String) -> Result<T, Fault> {
    connection.execute(AssertSqlSafe(begin)).await?;
    work(connection).await
}

/// What was tried already.
#[derive(Default)]
pub(crate) struct Patience {
    conflicts: u32,
    lost: bool,
}

impl Patience {
    /// Waits until it is worth to try again.
    ///
    /// # Errors
    /// The fault itself, if it is not.
    pub(crate) async fn again(&mut self, fault: Fault) -> Result<(), Fault> {
        let Fault::Sql(error) = &fault else { return Err(fault) };
        match meaning(error) {
            Meaning::Conflict if self.conflicts < MOST_CONFLICTS => {
                self.conflicts += 1;
                // Two that get in each other's way must not do so in step.
                let spread = u64::from(uuid::Uuid::new_v4().as_bytes()[0] % 8);
                tokio::time::sleep(Duration::from_millis(spread * u64::from(self.conflicts.min(8)))).await;
                Ok(())
            }
            Meaning::Failure if !self.lost => {
                tracing::debug!(%error, "a write failed; the store tries again on a new connection");
                self.lost = true;
                Ok(())
            }
            _ => Err(fault),
        }
    }
}

async fn forgotten(connection: &mut PgConnection, forget: String) -> Result<(), Fault> {
    connection.execute(AssertSqlSafe(forget)).await?;
    Ok(())
}
