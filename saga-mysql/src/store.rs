//! The public store type, and how it is opened.

use crate::backend::MySqlBackend;
use crate::connection::{Limits, Sessions, WorkKind, work};
use crate::options::MySqlOptions;
use crate::schema;
use crate::server::Settings;
use saga_core::outbox::Targets;
use saga_core::store::StoreError;
use saga_core::store::backend::{Kernel, impl_store};
use sqlx::MySqlPool;
use std::fmt;
use std::sync::Arc;

/// A store in a MySQL or MariaDB database. Clones share their connections.
#[derive(Clone)]
pub struct MySqlStore {
    pub(crate) kernel: Arc<Kernel<MySqlBackend>>,
    /// The targets that validate the messages which steps write to the outbox.
    pub(crate) targets: Targets,
}

impl_store!(MySqlStore, kernel);

impl fmt::Debug for MySqlStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MySqlStore").field("database", &self.sessions().scope.database).finish_non_exhaustive()
    }
}

impl MySqlStore {
    /// Opens the store in the database at this URL. Fails like [`MySqlOptions::open`].
    pub async fn open(url: &str) -> Result<MySqlStore, StoreError> {
        MySqlOptions::url(url).open().await
    }

    /// Returns the SQL that creates the tables in the current database, if you want to run it by hand. Otherwise
    /// [`MySqlOptions::open`] runs it.
    pub fn migrations() -> String {
        schema::script(0)
    }

    /// Returns the connection pool, for your own transactions. With [`MySqlOptions::pool`], this is your pool.
    pub fn pool(&self) -> &MySqlPool {
        &self.sessions().pool
    }

    pub(crate) fn backend(&self) -> &MySqlBackend {
        self.kernel.backend()
    }

    pub(crate) fn sessions(&self) -> &Sessions {
        &self.backend().sessions
    }
}

impl MySqlOptions {
    /// Opens the store. Checks that the server makes commits durable, and creates or migrates the tables.
    ///
    /// # Errors
    /// - [`StoreError::NotAStore`] if the URL is not valid, a table is missing, or the user may not create the tables.
    /// - [`StoreError::NewerSchema`] if a later release has migrated the schema.
    /// - [`StoreError::OlderSchema`] if the schema needs a migration and [`MySqlOptions::existing`] is set.
    /// - [`StoreError::Unsafe`] if the server is too old, or has a setting that could lose a commit. The error names
    ///   it.
    /// - [`StoreError::Unavailable`] if the server is unreachable or read-only, or the database does not exist.
    pub async fn open(self) -> Result<MySqlStore, StoreError> {
        let pool = self.connect_lazily()?;
        let database = self.database.or_else(|| pool.connect_options().get_database().map(str::to_owned));
        let unnamed = "the connection URL names no database: expected mysql://user:password@host:port/database";
        let database = database.ok_or_else(|| StoreError::NotAStore(unnamed.to_owned()))?;
        let mut sessions = Sessions::new(pool, database, Limits { timeout: self.request_timeout, packet: usize::MAX });

        let settings = sessions.run(WorkKind::Writes, work!(pipeline, [] Settings::read(pipeline).await)).await?;
        let problems = settings.problems(self.storage);
        if !problems.is_empty() {
            return Err(StoreError::Unsafe(problems.join("; ")));
        }
        if let Some(problem) = settings.problem_for_new_store()
            && sessions.run(WorkKind::Writes, work!(pipeline, [] schema::version(pipeline).await)).await? == 0
        {
            return Err(StoreError::Unsafe(problem));
        }
        for warning in settings.warnings(self.storage) {
            tracing::warn!("{warning}");
        }
        sessions.limits.packet = settings.max_allowed_packet();
        sessions.has_transaction_timeout = settings.is_mariadb();
        sessions.scope.prefix = settings.statement_prefix();

        let existing = self.existing;
        let prepare = work!(pipeline, [] {
            if existing { schema::check_version(pipeline).await? } else { schema::migrate(pipeline).await? }
            schema::problem(pipeline).await
        });
        if let Some(problem) = sessions.run(WorkKind::Writes, prepare).await? {
            return Err(StoreError::NotAStore(problem));
        }
        let backend = MySqlBackend::new(sessions, self.clock, self.storage, self.isolation_level);
        Ok(MySqlStore { kernel: Arc::new(Kernel::new(backend)), targets: Targets::default() })
    }
}
