//! The store's session settings, which override the server's defaults.
//!
//! They are applied after connecting, because a pooler rejects or silently drops startup parameters.

use crate::fault::Fault;
use saga_connection::internal::DURABLE_COMMIT;
use sqlx::postgres::{PgConnectOptions, PgConnection};
use sqlx::{AssertSqlSafe, ConnectOptions, Row};
use std::io;
use std::time::Duration;

/// The advice added to each error that a managed service may cause.
pub(crate) const DURABLE_STORAGE: &str = "If the storage itself makes commits durable and replicates them, as with Neon and Aurora, \
                                          use `PgOptions::durable_storage()` or `--durable-storage`";

/// Awaits a request with a timeout. Without one, a lost server would block the request until TCP gives up, which takes
/// 15 minutes to hours. A timeout counts as a connection failure, so the caller must then close the connection.
pub(crate) async fn with_timeout<T>(
    limit: Duration,
    request: impl Future<Output = Result<T, impl Into<Fault>>>,
) -> Result<T, Fault> {
    match tokio::time::timeout(limit, request).await {
        Ok(response) => response.map_err(Into::into),
        Err(_) => {
            let message = format!("the server did not answer within {limit:?}");
            Err(Fault::Sql(sqlx::Error::Io(io::Error::new(io::ErrorKind::TimedOut, message))))
        }
    }
}

/// Disables `transaction_timeout` (PostgreSQL 17 and later), which must not abort a commit or a migration.
const NO_TRANSACTION_TIMEOUT: &str = ", CASE WHEN current_setting('transaction_timeout', true) <> '0' THEN set_config('transaction_timeout', '0', false) END";

#[derive(Clone)]
pub(crate) struct Session {
    name: &'static str,
    /// The name of each setting, and an SQL expression for its value.
    settings: Vec<(&'static str, String)>,
}

/// Omits the startup parameter `extra_float_digits`. PgBouncer rejects it, and no supported server needs it.
pub(crate) fn without_float_digits(server: PgConnectOptions) -> PgConnectOptions {
    server.extra_float_digits(None)
}

impl Session {
    /// Returns the store's default settings for this response timeout.
    pub(crate) fn new(timeout: Duration) -> Session {
        let lock = format!("{}ms", (timeout * 2 / 3).as_millis().max(1));
        // Commits must be durable even if the server defaults to asynchronous commit.
        let settings = vec![("synchronous_commit", DURABLE_COMMIT.to_owned())];
        Session { name: "typed-sagas", settings }.with(&[
            // The server must time out before the client, or an abandoned session would stay in a lock queue. The store
            // retries after a lock timeout.
            ("lock_timeout", lock.as_str()),
            // At a stricter level, single statements would conflict with each other and with serializable steps.
            ("default_transaction_isolation", "read committed"),
            // A plan cached while a table was small would keep its sequential scan.
            ("plan_cache_mode", "force_custom_plan"),
            // A timeout meant for interactive queries must not abort a commit.
            ("statement_timeout", "0"),
            // A worker that vanishes during a transaction holds row locks. The server could take hours to notice.
            ("idle_in_transaction_session_timeout", "5s"),
        ])
    }

    /// Adds or replaces settings.
    pub(crate) fn with(mut self, settings: &[(&'static str, &str)]) -> Session {
        self.settings.retain(|(known, _)| settings.iter().all(|(name, _)| name != known));
        self.settings.extend(settings.iter().map(|(name, value)| (*name, format!("'{value}'"))));
        self
    }

    /// Sets the `application_name`.
    pub(crate) fn named(self, name: &'static str) -> Session {
        Session { name, ..self }
    }

    pub(crate) fn options(&self, server: &PgConnectOptions) -> PgConnectOptions {
        without_float_digits(server.clone()).application_name(self.name)
    }

    /// Opens a connection, but does not set up its session.
    pub(crate) async fn connect(&self, server: &PgConnectOptions) -> Result<PgConnection, sqlx::Error> {
        self.options(server).connect().await
    }

    /// Returns a statement that applies the settings until the end of the transaction.
    pub(crate) fn local(&self) -> String {
        let set = |(name, value): &(&str, String)| format!("set_config('{name}', {value}, true)");
        format!("SELECT {}; ", Vec::from_iter(self.settings.iter().map(set)).join(", "))
    }

    /// Applies the settings in one statement. Fails if the server is a standby.
    pub(crate) async fn set_up(&self, connection: &mut PgConnection) -> Result<(), sqlx::Error> {
        let set = |(name, value): &(&str, String)| format!(", set_config('{name}', {value}, false)");
        let settings: String = self.settings.iter().map(set).collect();
        check_and_select(connection, &(settings + NO_TRANSACTION_TIMEOUT)).await
    }
}

/// Checks that the server accepts writes. After a failover, open connections and the host name may still lead to the
/// old primary.
pub(crate) async fn check_writable(connection: &mut PgConnection) -> Result<(), sqlx::Error> {
    check_and_select(connection, "").await
}

async fn check_and_select(connection: &mut PgConnection, more_columns: &str) -> Result<(), sqlx::Error> {
    let sql = format!("SELECT pg_is_in_recovery(){more_columns}");
    if sqlx::raw_sql(AssertSqlSafe(sql)).fetch_one(connection).await?.try_get(0)? {
        let message = "the server is a standby, which takes no writes. After a failover, wait until the URL points to the new primary";
        return Err(sqlx::Error::Io(io::Error::other(message)));
    }
    Ok(())
}
