//! Queues statements, and sends them together when a result is needed.

use super::decode::{Row, all};
use super::fault::Fault;
use super::sql::{NOW, Param, Scope, Sql, sql};
use futures_util::TryStreamExt;
use saga_core::Timestamp;
use saga_core::store::backend::columns::FromColumns;
use sqlx::{AssertSqlSafe, Either, Execute, Executor, MySql, MySqlConnection};
use std::io;
use std::time::Duration;

/// The size at which a request or a multi-row `INSERT` is full. Hexadecimal literals double it.
const FULL: usize = 256 << 10;

/// The protocol allows no more parameters in a prepared statement.
const MAX_PARAMETERS: usize = 65_535;

/// Selects no row on a replica, which would accept an administrator's writes. The settings are numbers or names.
pub(crate) const ON_PRIMARY: &str =
    "FROM DUAL WHERE CONCAT(@@read_only, @@innodb_read_only) IN ('00', 'OFF0', 'OFFOFF')";

/// Decodes the time that was selected with [`ON_PRIMARY`].
pub(crate) fn primary_time(rows: &[Row]) -> Result<Timestamp, Fault> {
    let message = "the server has `read_only` set, as a replica does: connect to the primary";
    all(rows)?.pop().ok_or_else(|| sqlx::Error::Io(io::Error::other(message)).into())
}

/// The limits of one request.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Limits {
    /// The time to wait for the response.
    pub(crate) timeout: Duration,
    /// The server's `max_allowed_packet`.
    pub(crate) packet: usize,
}

impl Limits {
    /// Awaits a request. Without a timeout, a lost server would block it until TCP gives up, which can take hours.
    pub(crate) async fn wait<T>(self, request: impl Future<Output = Result<T, sqlx::Error>>) -> Result<T, sqlx::Error> {
        tokio::time::timeout(self.timeout, request).await.unwrap_or_else(|_| {
            let message = format!("the server did not answer within {:?}", self.timeout);
            Err(io::Error::new(io::ErrorKind::TimedOut, message).into())
        })
    }
}

/// The result of one statement.
#[derive(Default)]
pub(crate) struct Reply {
    pub(crate) rows: Vec<Row>,
    /// The number of rows that a write matched, even if it left them unchanged.
    pub(crate) matched: u64,
}

pub(crate) struct Pipeline<'c> {
    connection: &'c mut MySqlConnection,
    pub(crate) limits: Limits,
    /// Set if the connection is the application's.
    scope: Option<&'c Scope>,
    queue: Vec<Sql>,
    /// Whether the server has answered a request.
    pub(super) has_sent: bool,
}

impl<'c> Pipeline<'c> {
    /// Wraps one of the store's own connections, on which several statements take one round trip.
    pub(super) fn own(connection: &'c mut MySqlConnection, limits: Limits) -> Pipeline<'c> {
        Pipeline { connection, limits, scope: None, queue: Vec::new(), has_sent: false }
    }

    /// Wraps a connection of the application. It may log its statements, so values are always bound.
    pub(super) fn shared(connection: &'c mut MySqlConnection, limits: Limits, scope: &'c Scope) -> Pipeline<'c> {
        Pipeline { connection, limits, scope: Some(scope), queue: Vec::new(), has_sent: false }
    }

    /// Queues a statement. If it fails, a later call returns the error, and the statements after it are not executed.
    pub(crate) fn push(&mut self, sql: Sql) {
        self.queue.push(sql);
    }

    /// Queues as few statements as possible that add `rows` with `head`, such as `INSERT INTO table`.
    pub(crate) fn push_rows(&mut self, head: &str, rows: impl IntoIterator<Item = impl Param>) {
        let mut rows = rows.into_iter().peekable();
        while rows.peek().is_some() {
            let mut sql = sql!("{head} VALUES");
            let mut separator = "(";
            while let Some(row) = rows.next_if(|_| sql.size() < FULL) {
                sql.text.push_str(separator);
                separator = ",(";
                row.add_to(&mut sql);
                sql.text.push(')');
            }
            self.push(sql);
        }
    }

    /// Returns the server's time, or fails on a replica. After a failover, connections may lead to the old primary.
    pub(crate) async fn check_writable(&mut self) -> Result<Timestamp, Fault> {
        primary_time(&self.fetch(sql!("SELECT {NOW} {ON_PRIMARY}")).await?)
    }

    /// Queues a statement that fails on a replica, so that the rest of the request is not executed there. Plain SQL has
    /// no conditional error, so this uses a subquery with two rows: see [`Fault::is_from_replica_guard`].
    pub(crate) fn push_replica_guard(&mut self) {
        self.push(sql!("SELECT (SELECT 1 UNION ALL SELECT 1 FROM DUAL WHERE NOT EXISTS (SELECT 1 {ON_PRIMARY}))"));
    }

    /// Runs a statement, and returns its rows.
    pub(crate) async fn fetch(&mut self, sql: Sql) -> Result<Vec<Row>, Fault> {
        self.push(sql);
        Ok(self.flush().await?.pop().unwrap_or_default().rows)
    }

    /// Runs a statement, and decodes its rows. Fails if one cannot be decoded.
    pub(crate) async fn select<T: FromColumns>(&mut self, sql: Sql) -> Result<Vec<T>, Fault> {
        all(&self.fetch(sql).await?)
    }

    /// Runs statements, and returns the rows of each.
    pub(crate) async fn fetch_each(&mut self, statements: Vec<Sql>) -> Result<Vec<Vec<Row>>, Fault> {
        let queued = self.queue.len();
        self.queue.extend(statements);
        Ok(self.flush().await?.into_iter().skip(queued).map(|reply| reply.rows).collect())
    }

    /// Runs a write, and returns whether it matched a row.
    pub(crate) async fn execute(&mut self, sql: Sql) -> Result<bool, Fault> {
        self.push(sql);
        Ok(self.flush().await?.pop().is_some_and(|reply| reply.matched > 0))
    }

    /// Runs writes, and returns whether each matched a row.
    pub(crate) async fn execute_each(&mut self, statements: Vec<Sql>) -> Result<Vec<bool>, Fault> {
        let queued = self.queue.len();
        self.queue.extend(statements);
        Ok(self.flush().await?.into_iter().skip(queued).map(|reply| reply.matched > 0).collect())
    }

    /// Runs the queued statements, and returns their results in order.
    pub(crate) async fn flush(&mut self) -> Result<Vec<Reply>, Fault> {
        let queue = std::mem::take(&mut self.queue);
        // The server closes the connection after an oversized packet, which would hide the cause.
        if let Some(size) = queue.iter().map(Sql::size).find(|size| *size > self.limits.packet) {
            let packet = self.limits.packet;
            return Err(Fault::Rejected(format!("a write has {size} bytes, but `max_allowed_packet` is {packet}")));
        }
        let mut queue = queue.into_iter().peekable();
        let mut replies = Vec::new();
        while let Some(next) = queue.peek() {
            // A bound statement is prepared and sent alone. The others get their values as literals, so that several
            // fit in one request. The store's own connections bind only large statements.
            let is_bound = match self.scope {
                Some(_) => true,
                None => next.size() > FULL && next.values.len() <= MAX_PARAMETERS,
            };
            if is_bound {
                let statement = next.prepared(self.scope).persistent(self.scope.is_some());
                queue.next();
                self.send(statement, &mut replies).await?;
            } else {
                let mut text = Vec::with_capacity(2 * next.size());
                while let Some(sql) = queue.next_if(|sql| text.is_empty() || text.len() + sql.size() <= FULL) {
                    sql.write_inline(&mut text);
                }
                self.send(AssertSqlSafe(String::from_utf8(text).unwrap_or_default()), &mut replies).await?;
            }
        }
        Ok(replies)
    }

    async fn send(
        &mut self,
        request: impl Execute<'static, MySql> + 'static,
        replies: &mut Vec<Reply>,
    ) -> Result<(), Fault> {
        let mut stream = self.connection.fetch_many(request);
        let mut rows = Vec::new();
        let receive = async {
            while let Some(item) = stream.try_next().await? {
                match item {
                    Either::Left(done) => {
                        replies.push(Reply { rows: std::mem::take(&mut rows), matched: done.rows_affected() })
                    }
                    Either::Right(row) => rows.push(Row(row)),
                }
            }
            Ok(())
        };
        self.limits.wait(receive).await?;
        self.has_sent = true;
        Ok(())
    }
}
