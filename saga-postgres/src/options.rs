//! The options for opening a store, and their defaults.

use crate::connect::{self, Addresses, BeforeConnect, Server, Source};
use crate::servers::Servers;
use saga_model::contract::duration::LONGEST;
use saga_store::{Clock, StoreError};
use sqlx::PgPool;
use sqlx::postgres::PgConnectOptions;
use std::error::Error;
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
    pub(crate) pool_only: bool,
    pub(crate) idle_timeout: Duration,
    pub(crate) replicated: bool,
    pub(crate) durable_storage: bool,
    before_connect: Option<BeforeConnect>,
    pub(crate) request_timeout: Duration,
}

/// The source of pooled connections.
#[derive(Clone)]
pub(crate) enum Pool {
    Own(Result<Addresses, String>),
    Shared(PgPool),
}

impl fmt::Debug for Pool {
    /// Writes the servers and the user, but never the password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Pool::Own(Ok(addresses)) => addresses.fmt(f),
            Pool::Own(Err(error)) => f.write_str(error),
            Pool::Shared(pool) => pool.fmt(f),
        }
    }
}

impl PgOptions {
    /// Connects to the database at this URL: `postgres://user:password@host:port/database`.
    ///
    /// The URL can list a primary and its standbys: `postgres://user@a:5432,b:5432,c:5432/database`. The store then
    /// uses the primary with the highest timeline, follows each failover, and never returns to an older primary.
    /// Combine this with [`PgOptions::replicated`].
    ///
    /// The parameters and `PG*` variables are those of libpq. [`PgOptions::open`] warns about an unsupported parameter,
    /// or fails if libpq would use that parameter to secure the connection. The password file and the certificates are
    /// reread for each new connection.
    pub fn url(url: &str) -> PgOptions {
        PgOptions::new(Pool::Own(connect::parse(url)))
    }

    /// Uses the application's pool for reads, transactional steps, blobs, the outbox and some small writes.
    ///
    /// The store opens up to seven more connections with the same options, for work that must not wait for the pool:
    /// two for commits, and one each for claims, journal reads, lease renewals, operator actions and notifications.
    /// [`PgOptions::replicated`] adds one to watch the server. Each new connection uses the pool's current options, so
    /// `Pool::set_connect_options` renews their credentials too.
    pub fn pool(pool: PgPool) -> PgOptions {
        PgOptions::new(Pool::Shared(pool))
    }

    fn new(pool: Pool) -> PgOptions {
        let request_timeout = Duration::from_secs(10);
        PgOptions {
            pool,
            schema: "saga".to_owned(),
            clock: None,
            listen: true,
            existing: false,
            pool_only: false,
            idle_timeout: Duration::from_secs(30),
            replicated: false,
            durable_storage: false,
            before_connect: None,
            request_timeout,
        }
    }

    /// Sets the schema that holds the tables. The name may contain lower-case letters, digits and `_`. The default is
    /// `saga`.
    #[must_use]
    pub fn schema(mut self, schema: &str) -> PgOptions {
        schema.clone_into(&mut self.schema);
        self
    }

    /// Sets whether processes notify each other of due runs, ended runs and answers, with `NOTIFY` and `LISTEN` on a
    /// dedicated connection. The default is `true`. If it is off, or a pooler does not support `LISTEN`, workers find
    /// these runs at their next poll: see `Settings::poll`.
    #[must_use]
    pub fn listen(mut self, listen: bool) -> PgOptions {
        self.listen = listen;
        self
    }

    /// Opens an existing store without migrating it: a missing store or an older schema is an error. Use this in tools
    /// that inspect the store of running workers.
    #[must_use]
    pub fn existing(mut self) -> PgOptions {
        self.existing = true;
        self
    }

    /// Opens no connection besides those of the pool, and holds none between requests. Use this for a process that has
    /// a `Client` or an `OperatorClient`, and no worker. The pool may lead to a transaction pooler, such as PgBouncer in
    /// transaction mode.
    ///
    /// - Each request is one transaction, which costs a few more round trips. The store's settings last only for that
    ///   transaction, so commits are durable and your sessions are unchanged. `transaction_timeout` is not overridden.
    /// - The store notifies workers, but does not listen, so a caller that waits for a run polls.
    /// - The store must [exist](PgOptions::existing). `saga store migrate` therefore rejects `--pool-only`.
    /// - An engine refuses `start` and `run_due` on such a store, because a busy pool could delay its lease renewals.
    /// - [`PgOptions::replicated`] still adds its connection.
    #[must_use]
    pub fn pool_only(mut self) -> PgOptions {
        self.pool_only = true;
        self.existing = true;
        self
    }

    /// Sets how long the store keeps a connection that it does not use. The default is 30 seconds. A worker that is
    /// executing runs keeps its dedicated connections, and a pool passed to [`PgOptions::pool`] keeps its own options.
    #[must_use]
    pub fn idle_timeout(mut self, timeout: Duration) -> PgOptions {
        self.idle_timeout = timeout.clamp(Duration::from_millis(100), LONGEST);
        self
    }

    /// Requires every acknowledged commit to survive the loss of the primary. The store refuses a primary whose
    /// `synchronous_standby_names` is empty, both when it opens and later. With this option, the store also detects
    /// failovers behind a single host, such as HAProxy, by watching the server's timeline.
    ///
    /// Give the workers [`Settings::replicated`](saga_engine::Settings::replicated), whose leases outlast a failover.
    #[must_use]
    pub fn replicated(mut self) -> PgOptions {
        self.replicated = true;
        self
    }

    /// Declares that the server's storage layer makes each commit durable and replicates it, as with Neon and Amazon
    /// Aurora. The store then accepts `fsync = off`, and [`PgOptions::replicated`] requires neither a standby nor a
    /// timeline. The URL must have a single host.
    ///
    /// On Aurora, `replicated` fails without this option, because `pg_current_wal_lsn()` needs `wal_level = logical`
    /// there. This follows public documentation and reports: neither service was tested.
    ///
    /// The store cannot verify this. On an ordinary server without `fsync`, a crash loses commits, and steps then run
    /// again.
    #[must_use]
    pub fn durable_storage(mut self) -> PgOptions {
        self.durable_storage = true;
        self
    }

    /// Sets a function that changes the options of each new connection, for example to add a rotated password or an IAM
    /// token.
    ///
    /// ```no_run
    /// # async fn token(host: &str, user: &str) -> std::io::Result<String> { Ok(String::new()) }
    /// let url = "postgres://app@db.example/shop?sslmode=verify-full";
    /// let options = saga_postgres::PgOptions::url(url).before_connect(|options| async move {
    ///     let token = token(options.get_host(), options.get_username()).await?;
    ///     Ok(options.password(&token))
    /// });
    /// ```
    ///
    /// Each call of [`PgStore::pool`](crate::PgStore::pool) also calls the function, so cache the token if it is slow
    /// to get. An error is logged, and fails that connection with [`StoreError::Unavailable`]. A pool passed to
    /// [`PgOptions::pool`] keeps its own options.
    #[must_use]
    pub fn before_connect<F>(mut self, prepare: impl Fn(PgConnectOptions) -> F + Send + Sync + 'static) -> PgOptions
    where
        F: Future<Output = Result<PgConnectOptions, Box<dyn Error + Send + Sync>>> + Send + 'static,
    {
        self.before_connect = Some(BeforeConnect(Arc::new(move |options| Box::pin(prepare(options)))));
        self
    }

    /// Sets the timeout for one response, or for the statements of one commit. The default is 10 seconds. Migrations
    /// have no timeout.
    ///
    /// After a timeout the store reconnects, because a failed machine or network does not close its connections. Keep
    /// the timeout shorter than a lease, so that a retry can still renew the lease. If large commits take longer on a
    /// slow network, raise both the timeout and the lease.
    #[must_use]
    #[doc(alias = "answer_within")]
    pub fn request_timeout(mut self, limit: Duration) -> PgOptions {
        self.request_timeout = limit;
        self
    }

    /// The former name of [`Self::request_timeout`].
    #[doc(hidden)]
    #[must_use]
    pub fn answer_within(self, limit: Duration) -> PgOptions {
        self.request_timeout(limit)
    }

    /// Replaces the server's clock, for tests.
    #[must_use]
    pub fn clock(mut self, clock: impl Clock) -> PgOptions {
        self.clock = Some(Arc::new(clock));
        self
    }

    /// Validates the source of connections, and chooses the primary if the servers are watched.
    pub(crate) async fn servers(&self) -> Result<Servers, StoreError> {
        let sources = match self.pool.clone() {
            Pool::Shared(pool) => vec![Source::Pool(pool)],
            Pool::Own(Ok(Addresses { servers, warnings })) => {
                for warning in warnings {
                    tracing::warn!("connecting to PostgreSQL: {warning}");
                }
                servers.into_iter().map(|server| Source::Address(Box::new(server))).collect()
            }
            Pool::Own(Err(error)) => {
                return Err(StoreError::NotAStore(format!("the connection URL of the database is not valid: {error}")));
            }
        };
        if self.durable_storage && sources.len() > 1 {
            let advice = "with `durable_storage`, the URL must name one host: the service's endpoint for writes";
            return Err(StoreError::NotAStore(advice.to_owned()));
        }
        let server = |source| Server::new(source, self.before_connect.clone(), self.request_timeout, self.idle_timeout);
        let servers = sources.into_iter().map(server).collect();
        // Durable storage replicates by itself, so the server needs neither a standby nor a timeline.
        let requires_standby = self.replicated && !self.durable_storage;
        let mut servers = Servers::open(servers, requires_standby, self.request_timeout).await?;
        servers.is_pool_only = self.pool_only;
        Ok(servers)
    }
}

#[cfg(test)]
mod tests {
    use super::PgOptions;

    #[test]
    fn debug_output_hides_the_password() {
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
