//! The server that the store works with, from its choice until the store leaves it.
//!
//! Decides that nothing waits for a server that was left: an old primary answers no commit, and one whose machine has failed closes no connection.

use super::choice::Choice;
use super::report::Report;
use crate::connect::Server;
use crate::fault::Fault;
use crate::session::{Session, in_time, takes_writes};
use sqlx::postgres::{PgConnectOptions, PgPoolOptions};
use sqlx::{Executor, PgConnection, PgPool};
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::SetOnce;

pub(crate) struct Primary {
    server: Arc<Server>,
    pub(crate) pool: PgPool,
    /// Whether the pool is the store's own. That one checks each connection by itself.
    pub(crate) has_own_pool: bool,
    /// None for a single address that nobody watches: the store never leaves that.
    pub(super) choice: Option<Choice>,
    /// How long it may take for an answer.
    pub(crate) within: Duration,
    left: SetOnce<()>,
}

impl Primary {
    pub(super) fn new(server: &Arc<Server>, choice: Option<Choice>, within: Duration) -> Primary {
        let shared = server.shared_pool();
        let pool = shared.cloned().unwrap_or_else(|| own_pool(server, choice, within));
        Primary {
            server: Arc::clone(server),
            pool,
            has_own_pool: shared.is_none(),
            choice,
            within,
            left: SetOnce::new(),
        }
    }

    /// The options for a new connection. The store's own pool gets them too, because sqlx has no hook before it connects.
    pub(crate) async fn renew_options(&self) -> Result<PgConnectOptions, Fault> {
        self.renew(Duration::ZERO).await
    }

    async fn renew(&self, max_age: Duration) -> Result<PgConnectOptions, Fault> {
        let options = self.until_left(self.server.options(max_age)).await?;
        if self.has_own_pool {
            self.pool.set_connect_options(options.clone());
        }
        Ok(options)
    }

    /// Renews the credentials of the store's own pool. After a failure, the pool keeps its connections and its last credentials.
    ///
    /// `max_age` is how long a check of the server's certificate holds.
    pub(crate) async fn renew_pool(&self, max_age: Duration) {
        if self.has_own_pool
            && let Err(fault) = Box::pin(self.renew(max_age)).await
        {
            tracing::warn!(error = fault.words(), "cannot renew the credentials of the pool");
        }
    }

    /// Ends whatever waits for it.
    pub(super) fn leave(&self) {
        if self.left.set(()).is_ok() && self.has_own_pool {
            let (pool, within) = (self.pool.clone(), self.within);
            tokio::spawn(async move { tokio::time::timeout(within, pool.close()).await });
        }
    }

    pub(crate) fn is_left(&self) -> bool {
        self.left.initialized()
    }

    /// Waits for an answer until the store leaves this server. That counts as a lost connection: what was asked may be done or not.
    pub(crate) async fn until_left<T>(
        &self,
        asked: impl Future<Output = Result<T, impl Into<Fault>>>,
    ) -> Result<T, Fault> {
        tokio::select! {
            biased;
            answer = asked => answer.map_err(Into::into),
            () = self.left.wait(), if self.choice.is_some() => Err(not_the_primary().into()),
        }
    }

    /// The same, for a limited time.
    pub(crate) fn in_time<T>(
        &self,
        asked: impl Future<Output = Result<T, impl Into<Fault>>>,
    ) -> impl Future<Output = Result<T, Fault>> {
        in_time(self.within, self.until_left(asked))
    }

    /// A new session.
    pub(crate) async fn connect(&self, session: &Session) -> Result<PgConnection, Fault> {
        let options = self.renew_options().await?;
        let mut connection = self.until_left(self.server.connect(session, &options)).await?;
        self.in_time(self.set_up(session, &mut connection)).await?;
        Ok(connection)
    }

    /// Sets a session up, if it leads to this server.
    pub(crate) async fn set_up(&self, session: &Session, connection: &mut PgConnection) -> Result<(), sqlx::Error> {
        session.set_up(connection).await?;
        self.server.set_up(connection).await?;
        if self.choice.is_some() { self.check(connection).await } else { Ok(()) }
    }

    /// Asks whether a connection leads to this server, and whether that still takes writes.
    pub(crate) async fn check(&self, connection: &mut PgConnection) -> Result<(), sqlx::Error> {
        check(self.choice, connection).await
    }
}

fn not_the_primary() -> sqlx::Error {
    sqlx::Error::Io(io::Error::other("the server is no longer the primary that the store chose"))
}

async fn check(choice: Option<Choice>, connection: &mut PgConnection) -> Result<(), sqlx::Error> {
    let Some(choice) = choice else { return takes_writes(connection).await };
    if choice.fits(&Report::of(connection).await?) { Ok(()) } else { Err(not_the_primary()) }
}

fn own_pool(server: &Arc<Server>, choice: Option<Choice>, within: Duration) -> PgPool {
    let (options, server) = (server.latest_options(), Arc::clone(server));
    PgPoolOptions::new()
        .max_connections(8)
        .acquire_timeout(Duration::from_secs(30))
        .test_before_acquire(false)
        .after_connect(move |connection, _| {
            let server = Arc::clone(&server);
            Box::pin(async move {
                server.set_up(connection).await?;
                if choice.is_some_and(|choice| choice.replicated) {
                    connection.execute("SET synchronous_commit = on").await?;
                }
                check(choice, connection).await
            })
        })
        .before_acquire(move |connection, _| {
            Box::pin(async move { Ok(in_time(within, check(choice, connection)).await.is_ok()) })
        })
        .connect_lazy_with(options)
}
