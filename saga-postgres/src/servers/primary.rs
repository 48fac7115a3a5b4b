//! The current primary, from the time the store chooses it until the store abandons it, as in a failover.
//!
//! Abandoning a primary interrupts every request to it. The requests would otherwise hang: a deposed primary never
//! acknowledges a commit, and a failed machine never closes its connections.

use super::choice::Choice;
use super::report::Report;
use crate::connect::Server;
use crate::fault::Fault;
use crate::session::{Session, check_writable, with_timeout};
use saga_connection::internal::DURABLE_COMMIT;
use sqlx::pool::PoolConnection;
use sqlx::postgres::{PgConnectOptions, PgPoolOptions};
use sqlx::{AssertSqlSafe, Executor, PgConnection, PgPool, Postgres};
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::SetOnce;

pub(crate) struct Primary {
    server: Arc<Server>,
    pub(crate) pool: PgPool,
    /// Whether the store created the pool. Such a pool checks each connection itself.
    pub(crate) has_own_pool: bool,
    /// `None` for a single host that is not watched, and therefore never abandoned.
    pub(super) choice: Option<Choice>,
    /// The timeout for one response.
    pub(crate) timeout: Duration,
    abandoned: SetOnce<()>,
}

impl Primary {
    pub(super) fn new(server: &Arc<Server>, choice: Option<Choice>, timeout: Duration) -> Primary {
        let shared = server.shared_pool();
        let pool = shared.cloned().unwrap_or_else(|| own_pool(server, choice, timeout));
        Primary {
            server: Arc::clone(server),
            pool,
            has_own_pool: shared.is_none(),
            choice,
            timeout,
            abandoned: SetOnce::new(),
        }
    }

    /// Returns the options for a new connection. Also sets them on the store's own pool, because sqlx has no
    /// pre-connect hook.
    pub(crate) async fn renew_options(&self) -> Result<PgConnectOptions, Fault> {
        self.renew(Duration::ZERO).await
    }

    async fn renew(&self, max_age: Duration) -> Result<PgConnectOptions, Fault> {
        let options = self.until_abandoned(self.server.options(max_age)).await?;
        if self.has_own_pool {
            self.pool.set_connect_options(options.clone());
        }
        Ok(options)
    }

    /// Renews the credentials of the store's own pool. After a failure, the pool keeps its connections and its last
    /// credentials.
    ///
    /// `max_age` is how long a verification of the server's certificate stays valid.
    pub(crate) async fn renew_pool(&self, max_age: Duration) {
        if self.has_own_pool
            && let Err(fault) = Box::pin(self.renew(max_age)).await
        {
            tracing::warn!(error = fault.into_store_error().into_message(), "cannot renew the credentials of the pool");
        }
    }

    /// Interrupts all requests to this server, and closes the store's own pool.
    pub(super) fn abandon(&self) {
        if self.abandoned.set(()).is_ok() && self.has_own_pool {
            let pool = self.pool.clone();
            let timeout = self.timeout;
            tokio::spawn(async move { tokio::time::timeout(timeout, pool.close()).await });
        }
    }

    pub(crate) fn is_abandoned(&self) -> bool {
        self.abandoned.initialized()
    }

    /// Awaits a request, but gives up if the store abandons this server. That counts as a lost connection, so the
    /// request's outcome is unknown.
    pub(crate) async fn until_abandoned<T>(
        &self,
        request: impl Future<Output = Result<T, impl Into<Fault>>>,
    ) -> Result<T, Fault> {
        tokio::select! {
            biased;
            response = request => response.map_err(Into::into),
            () = self.abandoned.wait(), if self.choice.is_some() => Err(not_the_primary().into()),
        }
    }

    /// Like [`Primary::until_abandoned`], with the response timeout.
    pub(crate) fn with_timeout<T>(
        &self,
        request: impl Future<Output = Result<T, impl Into<Fault>>>,
    ) -> impl Future<Output = Result<T, Fault>> {
        with_timeout(self.timeout, self.until_abandoned(request))
    }

    /// Opens a connection and sets up its session.
    pub(crate) async fn connect(&self, session: &Session) -> Result<PgConnection, Fault> {
        let options = self.renew_options().await?;
        let mut connection = self.until_abandoned(self.server.connect(session, &options)).await?;
        self.with_timeout(self.set_up(session, &mut connection)).await?;
        Ok(connection)
    }

    /// Takes a connection from the pool.
    pub(crate) async fn acquire(&self) -> Result<PoolConnection<Postgres>, Fault> {
        self.until_abandoned(async { self.server.explain(self.pool.acquire().await) }).await
    }

    /// Sets up a session, and checks that it is on this server.
    pub(crate) async fn set_up(&self, session: &Session, connection: &mut PgConnection) -> Result<(), sqlx::Error> {
        session.set_up(connection).await?;
        self.server.set_up(connection).await?;
        if self.choice.is_some() { self.check(connection).await } else { Ok(()) }
    }

    /// Checks that a connection leads to this server, and that the server still accepts writes.
    pub(crate) async fn check(&self, connection: &mut PgConnection) -> Result<(), sqlx::Error> {
        check(self.choice, connection).await
    }
}

fn not_the_primary() -> sqlx::Error {
    sqlx::Error::Io(io::Error::other("the server is no longer the primary that the store chose"))
}

async fn check(choice: Option<Choice>, connection: &mut PgConnection) -> Result<(), sqlx::Error> {
    let Some(choice) = choice else { return check_writable(connection).await };
    if choice.matches(&Report::read(connection).await?) { Ok(()) } else { Err(not_the_primary()) }
}

fn own_pool(server: &Arc<Server>, choice: Option<Choice>, timeout: Duration) -> PgPool {
    let options = server.latest_options();
    let server = Arc::clone(server);
    PgPoolOptions::new()
        .max_connections(8)
        .acquire_timeout(Duration::from_secs(30))
        .idle_timeout(server.idle_timeout)
        .test_before_acquire(false)
        .after_connect(move |connection, _| {
            let server = Arc::clone(&server);
            Box::pin(async move {
                server.probe_again().await?;
                server.set_up(connection).await?;
                if choice.is_some_and(|choice| choice.replicated) {
                    let durable = format!("SELECT set_config('synchronous_commit', {DURABLE_COMMIT}, false)");
                    connection.execute(AssertSqlSafe(durable)).await?;
                }
                check(choice, connection).await
            })
        })
        .before_acquire(move |connection, _| {
            Box::pin(async move { Ok(with_timeout(timeout, check(choice, connection)).await.is_ok()) })
        })
        .connect_lazy_with(options)
}
