//! How a store is opened. Decides the defaults; opens nothing itself.

use crate::session::{is_well, plain, takes_writes};
use saga_core::store::{Clock, StoreError};
use sqlx::PgPool;
use sqlx::postgres::{PgConnectOptions, PgPoolOptions};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// The options of a [`PgStore`](crate::PgStore).
#[derive(Debug, Clone)]
pub struct PgOptions {
    pub(crate) pool: Pool,
    pub(crate) schema: String,
    pub(crate) clock: Option<Arc<dyn Clock>>,
    pub(crate) listen: bool,
    pub(crate) existing: bool,
    pub(crate) answer_within: Duration,
}

/// Where reads get their connections.
#[derive(Clone)]
pub(crate) enum Pool {
    Own(Result<Box<PgConnectOptions>, String>),
    Shared(PgPool),
}

impl fmt::Debug for Pool {
    /// Where the server is and who connects: no password, whatever form it was given in.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Pool::Own(Ok(options)) => {
                let database = options.get_database().unwrap_or_default();
                write!(f, "{}@{}:{}/{database}", options.get_username(), options.get_host(), options.get_port())
            }
            Pool::Own(Err(error)) => f.write_str(error),
            Pool::Shared(pool) => pool.fmt(f),
        }
    }
}

impl PgOptions {
    /// Uses the database at this address: `postgres://user:password@host:port/database`.
    pub fn url(url: &str) -> PgOptions {
        let is_ours = url.starts_with("postgres://") || url.starts_with("postgresql://");
        let parsed = match url.parse() {
            _ if !is_ours => Err("it begins with `postgres://`".to_owned()),
            Ok(options) => Ok(Box::new(options)),
            Err(error) => Err(sqlx::Error::to_string(&error)),
        };
        PgOptions::at(Pool::Own(parsed))
    }

    /// Uses the database of this pool, and takes connections for reading from it. The store opens up to seven more connections with the same options,
    /// for work that must not wait: two write, and one each claims runs, reads their journals, renews leases, stores what people do, and listens for
    /// notifications.
    pub fn pool(pool: PgPool) -> PgOptions {
        PgOptions::at(Pool::Shared(pool))
    }

    fn at(pool: Pool) -> PgOptions {
        let answer_within = Duration::from_secs(10);
        PgOptions { pool, schema: "saga".to_owned(), clock: None, listen: true, existing: false, answer_within }
    }

    /// Sets the schema that holds the tables. Its name has lower-case letters, digits and `_`. The default is `saga`.
    #[must_use]
    pub fn schema(mut self, schema: &str) -> PgOptions {
        schema.clone_into(&mut self.schema);
        self
    }

    /// Sets whether processes notify each other of due runs, ends and answers, with `NOTIFY` and `LISTEN` on a dedicated connection. The default is `true`. Without it,
    /// or behind a pooler that does not support it, workers find such runs when they next look: see `Settings::poll`.
    #[must_use]
    pub fn listen(mut self, listen: bool) -> PgOptions {
        self.listen = listen;
        self
    }

    /// Opens only an existing store, and does not change its schema: a missing store or an older schema is an error. Use this in tools that look
    /// into the store of running workers.
    #[must_use]
    pub fn existing(mut self) -> PgOptions {
        self.existing = true;
        self
    }

    /// Sets how long the server may take for one answer, or for the statements of one commit. After that, the store gives up the connection and uses a
    /// new one, because a machine or a network that fails does not close connections. The default is 10 seconds. Keep it shorter than a lease, so that a
    /// second try can still save the lease. If commits of many runs take longer on a slow network, raise both.
    #[must_use]
    pub fn answer_within(mut self, limit: Duration) -> PgOptions {
        self.answer_within = limit;
        self
    }

    /// Replaces the server's clock, for tests.
    #[must_use]
    pub fn clock(mut self, clock: impl Clock) -> PgOptions {
        self.clock = Some(Arc::new(clock));
        self
    }
}

impl Pool {
    pub(crate) fn open(self, within: Duration) -> Result<PgPool, StoreError> {
        match self {
            Pool::Shared(pool) => Ok(pool),
            Pool::Own(Err(error)) => {
                Err(StoreError::NotAStore(format!("the address of the database is not valid: {error}")))
            }
            Pool::Own(Ok(options)) => {
                // Each is asked whether it is well before it is used, for a limited time, and a new one whether it is the right server's.
                let pool = PgPoolOptions::new()
                    .max_connections(8)
                    .acquire_timeout(Duration::from_secs(30))
                    .test_before_acquire(false)
                    .after_connect(|connection, _| Box::pin(takes_writes(connection)))
                    .before_acquire(move |connection, _| {
                        Box::pin(async move { Ok(is_well(connection, within).await) })
                    });
                Ok(pool.connect_lazy_with(plain(*options)))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::PgOptions;

    #[test]
    fn options_are_printed_without_their_password() {
        for url in
            ["postgres://ann:hunter2@db.example:5433/shop", "postgres://db.example:5433/shop?user=ann&password=hunter2"]
        {
            let printed = format!("{:?}", PgOptions::url(url));
            assert!(printed.contains("ann@db.example:5433/shop") && !printed.contains("hunter2"), "{printed}");
        }
        let wrong = format!("{:?}", PgOptions::url("postgres://ann:hunter2@db.example:no/shop"));
        assert!(!wrong.contains("hunter2"), "{wrong}");
    }
}
