//! The public store type, and how it is opened.

use crate::backend::PgBackend;
use crate::batches::Batches;
use crate::claim_cursor::ClaimCursor;
use crate::dedicated_connection::DedicatedConnection;
use crate::fault::Fault;
use crate::idle_connections::IdleConnections;
use crate::listen_notify::Notifier;
use crate::options::PgOptions;
use crate::pooled_connection::Pool;
use crate::servers::Servers;
use crate::session::with_timeout;
use crate::statements::Statements;
use crate::writer::Writer;
use crate::{pooler, schema};
use saga_store::StoreError;
use saga_store::backend::Kernel;
use saga_store::backend::backlog::Backlog;
use saga_store::outbox::Targets;
use sqlx::PgPool;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;

/// A store in a PostgreSQL database. Clones share their connections. Use it in the tokio runtime that opened it.
///
/// A write that has started runs to completion, even if you drop its future.
#[derive(Clone)]
pub struct PgStore {
    kernel: Kernel<PgBackend>,
    /// The targets that validate the messages which steps write to the outbox.
    pub(crate) targets: Targets,
}

saga_store::impl_store!(PgStore, kernel);

impl fmt::Debug for PgStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PgStore").field("clock", &self.backend().clock).finish_non_exhaustive()
    }
}

impl PgStore {
    /// Opens the store in the schema `saga` of the database at this URL. Fails like [`PgOptions::open`].
    pub async fn open(url: &str) -> Result<PgStore, StoreError> {
        PgOptions::url(url).open().await
    }

    /// Returns the SQL that creates the tables in this schema, if you want to run it by hand. Otherwise
    /// [`PgOptions::open`] runs it.
    ///
    /// # Errors
    /// Returns [`StoreError::NotAStore`] if the schema name is not valid.
    pub fn migrations(schema: &str) -> Result<String, StoreError> {
        schema::name(schema).map(|schema| schema::script(&schema))
    }

    /// Returns the connection pool of the primary, for your own transactions. With [`PgOptions::pool`], this is your
    /// pool.
    ///
    /// Call it before each transaction, because a failover closes the pool and opens another. The call also renews the
    /// pool's credentials.
    ///
    /// # Errors
    /// Returns an error if no server is safe to use at the moment.
    pub async fn pool(&self) -> Result<PgPool, StoreError> {
        let primary = self.backend().servers.primary().await.map_err(Fault::into_store_error)?;
        // Accept a recent certificate check: users call this for each transaction, so it must avoid a TLS handshake.
        primary.renew_pool(Duration::from_secs(10)).await;
        Ok(primary.pool.clone())
    }

    pub(crate) fn backend(&self) -> &PgBackend {
        self.kernel.backend()
    }
}

/// Gives the store's own pool its first verified options. A later renewal may fail, and then leaves them in place.
async fn verify_for_own_pool(servers: &Servers) -> Result<(), Fault> {
    let primary = servers.primary().await?;
    if primary.has_own_pool {
        primary.renew_options().await?;
    }
    Ok(())
}

/// Refuses a pooler that shares sessions. Skips the check if a second connection cannot be opened.
async fn check_own_sessions(
    one: &mut DedicatedConnection,
    two: &mut DedicatedConnection,
    timeout: Duration,
) -> Result<(), StoreError> {
    let first = one.connection().await.map_err(Fault::into_store_error)?;
    let Ok(second) = two.connection().await else { return Ok(()) };
    match with_timeout(timeout, pooler::shares_sessions(first, second)).await {
        Ok(true) => Err(pooler::refusal()),
        Ok(false) => Ok(()),
        Err(fault) => {
            one.close();
            two.close();
            Err(fault.into_store_error())
        }
    }
}

impl PgOptions {
    /// Opens the store. Creates or migrates its schema, and checks that the server makes commits durable.
    ///
    /// # Errors
    /// - [`StoreError::NotAStore`] if the URL or the schema name is not valid, or the role may not create the tables.
    /// - [`StoreError::NewerSchema`] if a later release has migrated the schema.
    /// - [`StoreError::OlderSchema`] if the schema needs a migration and [`PgOptions::existing`] is set.
    /// - [`StoreError::Unsafe`] if the server runs without `fsync`, a new store's database is not UTF-8, a pooler
    ///   shares sessions between clients, or a [replicated](PgOptions::replicated) primary has no synchronous standby.
    /// - [`StoreError::Unavailable`] if the server is unreachable or is a standby.
    pub async fn open(self) -> Result<PgStore, StoreError> {
        let schema = schema::name(&self.schema)?;
        let servers = self.servers().await?;
        let PgOptions {
            clock,
            listen,
            existing,
            pool_only,
            idle_timeout,
            durable_storage,
            request_timeout: timeout,
            ..
        } = self;
        // Creates a connection that caches its query plans. Each connection opens on first use.
        let with_cached_plans = || {
            let mut dedicated = DedicatedConnection::to(&servers);
            dedicated.use_generic_plans();
            dedicated
        };
        let mut dedicated = DedicatedConnection::to(&servers);
        let mut claims = with_cached_plans();
        claims.prefer_ordered_indexes();
        // Check the server, and then check or migrate the schema.
        if pool_only {
            verify_for_own_pool(&servers).await.map_err(Fault::into_store_error)?;
        } else {
            check_own_sessions(&mut dedicated, &mut claims, timeout).await?;
        }
        schema::check_durability(&mut dedicated, durable_storage).await.map_err(Fault::into_store_error)?;
        let schema_ready = if existing {
            schema::check_version(&mut dedicated, &schema).await
        } else {
            schema::migrate(&servers, &mut dedicated, &mut claims, &schema).await
        };
        schema_ready.map_err(Fault::into_store_error)?;
        dedicated.use_generic_plans();
        dedicated.count_commits(&schema).await.map_err(Fault::into_store_error)?;
        // The store is usable. The connection that made the checks becomes the writer's.
        let statements = Arc::new(Statements::new(&schema, !pool_only));
        let notifier = if listen { Some(Notifier::start(&servers, &schema)) } else { None };
        let cursor = ClaimCursor::new(notifier.clone());
        let operators = Arc::new(Mutex::new(DedicatedConnection::counting(&servers, &schema)));
        let writer = Writer::start(dedicated, &statements, &clock, &cursor);
        // The checks above may have opened the connection for claims. Close it, because only a worker needs it.
        if let Some(connection) = claims.take_if_idle(Duration::ZERO) {
            servers.close_gracefully(connection);
        }
        let claims = Arc::new(Mutex::new(claims));
        let leases = Arc::new(Mutex::new(with_cached_plans()));
        let journals = Arc::new(Mutex::new(with_cached_plans()));
        let dedicated = [&claims, &leases, &journals, &operators].map(Arc::clone).to_vec();
        let idle = IdleConnections {
            dedicated,
            writer: writer.clone(),
            servers: servers.clone(),
            has_leases: false.into(),
            has_worker: false.into(),
        };
        let backend = PgBackend {
            writer,
            idle: idle.close_after(idle_timeout),
            pool: Pool::new(servers.clone(), Arc::clone(&operators)),
            claims,
            cursor,
            backlog: Backlog::for_concurrent_writers(),
            leases,
            journals,
            operators,
            register_reads: Batches::default(),
            register_swaps: Batches::default(),
            ended_runs: Batches::default(),
            statements,
            clock,
            lease_clock: Arc::default(),
            notifier,
            servers,
        };
        Ok(PgStore { kernel: Kernel::new(backend), targets: Targets::default() })
    }
}
