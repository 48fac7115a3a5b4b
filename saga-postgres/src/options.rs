//! How a store is opened. Decides the defaults; opens nothing itself.

use crate::connect::{self, Addresses, BeforeConnect, Server, Source};
use crate::servers::Servers;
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
    pub(crate) replicated: bool,
    pub(crate) durable_storage: bool,
    before_connect: Option<BeforeConnect>,
    pub(crate) answer_within: Duration,
}

/// Where reads get their connections.
#[derive(Clone)]
pub(crate) enum Pool {
    Own(Result<Addresses, String>),
    Shared(PgPool),
}

impl fmt::Debug for Pool {
    /// Where the server is and who connects: no password, whatever form it was given in.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Pool::Own(Ok(addresses)) => addresses.fmt(f),
            Pool::Own(Err(error)) => f.write_str(error),
            Pool::Shared(pool) => pool.fmt(f),
        }
    }
}

impl PgOptions {
    /// Uses the database at this address: `postgres://user:password@host:port/database`.
    ///
    /// The address can name a primary and its standbys: `postgres://user@a:5432,b:5432,c:5432/database`. The store then takes the primary with the
    /// highest timeline, follows each fail-over, and never goes back to an older primary. Use [`PgOptions::replicated`] with it.
    ///
    /// The parameters and `PG*` variables are those of libpq. [`PgOptions::open`] warns of each one that it does not honour, and refuses it if libpq would
    /// protect the connection with it. The password file and the certificates are read again for each new connection.
    pub fn url(url: &str) -> PgOptions {
        PgOptions::at(Pool::Own(connect::parse(url)))
    }

    /// Uses the database of this pool, and takes connections for reading from it. The store opens up to seven more connections with the same options,
    /// for work that must not wait: two write, and one each claims runs, reads their journals, renews leases, stores what people do, and listens for
    /// notifications. Each of them takes the pool's current options, so `Pool::set_connect_options` renews their credentials too.
    pub fn pool(pool: PgPool) -> PgOptions {
        PgOptions::at(Pool::Shared(pool))
    }

    fn at(pool: Pool) -> PgOptions {
        let answer_within = Duration::from_secs(10);
        PgOptions {
            pool,
            schema: "saga".to_owned(),
            clock: None,
            listen: true,
            existing: false,
            replicated: false,
            durable_storage: false,
            before_connect: None,
            answer_within,
        }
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

    /// Demands that every acknowledged commit survives the loss of the primary. The store refuses a primary whose `synchronous_standby_names` is empty, at
    /// opening and for as long as it is open. Behind a single address, such as that of HAProxy, it also begins to watch the timeline.
    ///
    /// Give the workers [`Settings::replicated`](saga_engine::Settings::replicated), whose leases outlast a fail-over.
    #[must_use]
    pub fn replicated(mut self) -> PgOptions {
        self.replicated = true;
        self
    }

    /// Declares that the storage below the server makes each commit durable and replicates it, as with Neon and Amazon Aurora. The store then accepts
    /// `fsync = off`, and [`PgOptions::replicated`] asks for neither a standby nor a timeline. The address must name one host.
    ///
    /// The store cannot verify this. On an ordinary server without `fsync`, a crash loses commits, and steps are then sent again.
    #[must_use]
    pub fn durable_storage(mut self) -> PgOptions {
        self.durable_storage = true;
        self
    }

    /// Sets a function that changes the options of each new connection, for example to add a rotated password or an IAM token.
    ///
    /// ```no_run
    /// # async fn token(host: &str, user: &str) -> std::io::Result<String> { Ok(String::new()) }
    /// let options = saga_postgres::PgOptions::url("postgres://app@db.example/shop?sslmode=verify-full").before_connect(|options| async move {
    ///     let token = token(options.get_host(), options.get_username()).await?;
    ///     Ok(options.password(&token))
    /// });
    /// ```
    ///
    /// The store also calls it in [`PgStore::pool`](crate::PgStore::pool), so cache a token that is slow to get. An error fails that connection with
    /// [`StoreError::Unavailable`], and is logged. A pool that you gave to [`PgOptions::pool`] keeps its own options.
    #[must_use]
    pub fn before_connect<F>(mut self, prepare: impl Fn(PgConnectOptions) -> F + Send + Sync + 'static) -> PgOptions
    where
        F: Future<Output = Result<PgConnectOptions, Box<dyn Error + Send + Sync>>> + Send + 'static,
    {
        self.before_connect = Some(BeforeConnect(Arc::new(move |options| Box::pin(prepare(options)))));
        self
    }

    /// Sets how long the server may take for one answer, or for the statements of one commit. After that, the store gives up the connection and uses a
    /// new one, because a machine or a network that fails does not close connections. The default is 10 seconds. Keep it shorter than a lease, so that a
    /// second try can still save the lease. If commits of many runs take longer on a slow network, raise both. Migrations have no limit.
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
                return Err(StoreError::NotAStore(format!("the address of the database is not valid: {error}")));
            }
        };
        if self.durable_storage && sources.len() > 1 {
            let advice = "with `durable_storage`, the address must name one host: the service's endpoint for writes";
            return Err(StoreError::NotAStore(advice.to_owned()));
        }
        let server = |source| Server::new(source, self.before_connect.clone(), self.answer_within);
        let servers = sources.into_iter().map(server).collect();
        Servers::open(servers, self.replicated && !self.durable_storage, self.answer_within).await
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
