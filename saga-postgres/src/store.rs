//! The public store type, and how it is opened.

use crate::backend::PgBackend;
use crate::claim_cursor::ClaimCursor;
use crate::dedicated_connection::DedicatedConnection;
use crate::fault::Fault;
use crate::listen_notify::Hints;
use crate::options::PgOptions;
use crate::pooled_connection::Pool;
use crate::session::in_time;
use crate::statements::Statements;
use crate::writer::Writer;
use crate::{pooler, schema};
use saga_store::StoreError;
use saga_store::backend::Kernel;
use saga_store::outbox::Targets;
use sqlx::PgPool;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;

/// A store in a PostgreSQL database. Clones use the same connections. Use it in the tokio runtime in which you opened it.
///
/// Once a write has begun, the store carries it out, even if you drop its future before the answer.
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
    /// Opens the store in the schema `saga` of the database at this address.
    ///
    /// # Errors
    /// See [`PgOptions::open`].
    pub async fn open(url: &str) -> Result<PgStore, StoreError> {
        PgOptions::url(url).open().await
    }

    /// Returns the SQL that creates the tables in this schema, if you want to run it by hand. [`PgOptions::open`] runs it by itself.
    ///
    /// # Errors
    /// [`StoreError::NotAStore`] if the name of the schema is not valid.
    pub fn migrations(schema: &str) -> Result<String, StoreError> {
        schema::name(schema).map(|schema| schema::script(&schema))
    }

    /// Returns the pool of connections to the primary, for transactions of your own. Ask for it before each one: a fail-over closes the pool, and the store
    /// opens another. This call also renews the credentials of the pool. After [`PgOptions::pool`], this is your pool.
    ///
    /// # Errors
    /// When no server may be used at the moment.
    pub async fn pool(&self) -> Result<PgPool, StoreError> {
        let primary = self.backend().servers.primary().await.map_err(Fault::store)?;
        // Users call this for each transaction, which must not cost a handshake.
        primary.renew_pool(Duration::from_secs(10)).await;
        Ok(primary.pool.clone())
    }

    async fn with(options: PgOptions) -> Result<PgStore, StoreError> {
        let schema = schema::name(&options.schema)?;
        let servers = options.servers().await?;
        let PgOptions { clock, listen, existing, durable_storage, answer_within: within, .. } = options;
        let planned = || {
            let mut dedicated = DedicatedConnection::to(&servers);
            dedicated.plan_once();
            dedicated
        };
        let (mut dedicated, mut claims) = (DedicatedConnection::to(&servers), planned());
        has_own_sessions(&mut dedicated, &mut claims, within).await?;
        schema::is_durable(&mut dedicated, durable_storage).await.map_err(Fault::store)?;
        let newest = if existing {
            schema::is_newest(&mut dedicated, &schema).await
        } else {
            schema::migrate(&servers, &mut dedicated, &mut claims, &schema).await
        };
        newest.map_err(Fault::store)?;
        dedicated.plan_once();
        dedicated.count_commits(&schema).await.map_err(Fault::store)?;
        let statements = Arc::new(Statements::of(&schema));
        let hints = listen.then(|| Hints::start(&servers, &schema));
        let cursor = ClaimCursor::new(hints.clone());
        let unfit = Arc::default();
        let writer =
            Writer::start(dedicated, Arc::clone(&statements), clock.clone(), cursor.clone(), Arc::clone(&unfit));
        let backend = PgBackend {
            writer,
            unfit,
            pool: Pool::new(servers.clone()),
            claims: Arc::new(Mutex::new(claims)),
            cursor,
            leases: Arc::new(Mutex::new(planned())),
            journals: Arc::new(Mutex::new(planned())),
            operators: Arc::new(Mutex::new(DedicatedConnection::counting(&servers, &schema))),
            statements,
            clock,
            lease_clock: Arc::default(),
            hints,
            servers,
        };
        Ok(PgStore { kernel: Kernel::new(backend), targets: Targets::default() })
    }

    pub(crate) fn backend(&self) -> &PgBackend {
        self.kernel.backend()
    }
}

/// Where no second connection can be had, that is no reason to refuse a server.
async fn has_own_sessions(
    one: &mut DedicatedConnection,
    two: &mut DedicatedConnection,
    within: Duration,
) -> Result<(), StoreError> {
    let first = one.connection().await.map_err(Fault::store)?;
    let Ok(second) = two.connection().await else { return Ok(()) };
    match in_time(within, pooler::shares_sessions(first, second)).await {
        Ok(true) => Err(pooler::refusal()),
        Ok(false) => Ok(()),
        Err(fault) => {
            one.close();
            two.close();
            Err(fault.store())
        }
    }
}

impl PgOptions {
    /// Opens the store. Creates its schema or upgrades an older one, and checks that the server writes committed data to the disk.
    ///
    /// # Errors
    /// [`StoreError::NotAStore`] if the address or the name of the schema is not valid, or if the role may not create the tables;
    /// [`StoreError::NewerSchema`], [`StoreError::OlderSchema`] after [`PgOptions::existing`]; [`StoreError::Unsafe`] if the server runs without
    /// `fsync`, if the database has another encoding than UTF-8, if a pooler gives the store no sessions of its own, or if a [replicated](PgOptions::replicated)
    /// primary has no synchronous standby;
    /// [`StoreError::Unavailable`] if the server cannot be reached, or is a standby.
    pub async fn open(self) -> Result<PgStore, StoreError> {
        PgStore::with(self).await
    }
}
