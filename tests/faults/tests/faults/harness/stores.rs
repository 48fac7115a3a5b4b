//! The stores that the tests run on, with the number and settings of their workers. To add a store, add a
//! [`StoreKind`].

use super::clock::TestClock;
use super::worker::Worker;
use saga_cluster::{MySqlServer, shared};
use saga_core::store::{ManualClock, MemoryStore, Store};
use saga_core::{Client, Engine, EngineBuilder, Settings};
use saga_faults::FakeRemote;
use saga_faults::stores::{StoreKind, select};
use saga_mysql::MySqlOptions;
use saga_mysql::sqlx::{AssertSqlSafe, Connection, Executor, MySqlConnection};
use saga_postgres::PgOptions;
use saga_sqlite::SqliteOptions;
use std::fmt;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

/// Opens a new handle to the same store, as another process would.
type Opener = Arc<dyn Fn() -> Arc<dyn Store> + Send + Sync>;

/// Returns the number of stores that a test runs on, unless it is limited to some kinds.
pub(crate) fn store_count() -> u64 {
    select(&StoreKind::ALL).len() as u64
}

fn memory(clock: TestClock) -> Opener {
    let store = MemoryStore::with_clock(clock);
    Arc::new(move || Arc::new(store.clone()))
}

fn sqlite(file: PathBuf, clock: TestClock) -> Opener {
    Arc::new(move || Arc::new(SqliteOptions::file(&file).clock(clock.clone()).open().unwrap()))
}

/// Each store has its own schema.
fn postgres(clock: TestClock) -> Opener {
    let schema = format!("saga_{}", uuid::Uuid::new_v4().simple());
    Arc::new(move || {
        let options = PgOptions::url(&shared::postgres_url().unwrap()).schema(&schema);
        let options = match &clock {
            TestClock::Real => options,
            other => options.clock(other.clone()),
        };
        Arc::new(block_on(options.open()).unwrap())
    })
}

/// Each store has its own database.
fn mysql(clock: TestClock) -> Opener {
    let url = block_on(new_mysql_database());
    Arc::new(move || {
        let options = match &clock {
            TestClock::Real => MySqlOptions::url(&url),
            other => MySqlOptions::url(&url).clock(other.clone()),
        };
        Arc::new(block_on(options.open()).unwrap())
    })
}

/// Creates a database on the shared server, and returns its URL.
pub(crate) async fn new_mysql_database() -> String {
    let port = shared::mysql_port().unwrap();
    let database = format!("saga_{}", uuid::Uuid::new_v4().simple());
    let mut connection = MySqlConnection::connect(&MySqlServer::url_at(port, "shop")).await.unwrap();
    connection.execute(AssertSqlSafe(format!("CREATE DATABASE {database}"))).await.unwrap();
    connection.close().await.unwrap();
    MySqlServer::url_at(port, &database)
}

/// Runs a future on a separate runtime, because stores outlive the runtimes of killed workers.
fn block_on<T: Send + 'static>(future: impl Future<Output = T> + Send + 'static) -> T {
    static RUNTIME: LazyLock<tokio::runtime::Runtime> =
        LazyLock::new(|| tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap());
    let (sender, output) = std::sync::mpsc::channel();
    RUNTIME.spawn(async move { sender.send(future.await) });
    output.recv().unwrap()
}

/// A store under test, with the number and settings of its workers.
#[derive(Clone)]
pub(crate) struct TestStore {
    pub(super) name: String,
    pub(crate) workers: usize,
    pub(crate) settings: Settings,
    opener: Opener,
    /// The path of the store's file, if it has one.
    pub(crate) file: Option<PathBuf>,
    pub(crate) clock: TestClock,
    /// Removed when the last clone is dropped.
    _folder: Arc<tempfile::TempDir>,
}

impl fmt::Debug for TestStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// Creates one store for each combination of worker count and selected kind. With `SAGA_SHORT_TESTS`, a
/// database server gets only the last worker count.
pub(super) fn test_stores(kinds: &[StoreKind], workers: &[usize], clock: &dyn Fn() -> TestClock) -> Vec<TestStore> {
    let is_short = std::env::var_os("SAGA_SHORT_TESTS").is_some();
    let mut stores = Vec::new();
    for kind in select(kinds) {
        let is_sampled = is_short && matches!(kind, StoreKind::Postgres | StoreKind::MySql);
        let workers = if is_sampled { &workers[workers.len() - 1..] } else { workers };
        for &workers in workers {
            let (folder, clock) = (tempfile::tempdir().unwrap(), clock());
            let file = folder.path().join("sagas.db");
            let opener = match kind {
                StoreKind::Memory => memory(clock.clone()),
                StoreKind::Sqlite => sqlite(file.clone(), clock.clone()),
                StoreKind::Postgres => postgres(clock.clone()),
                StoreKind::MySql => mysql(clock.clone()),
            };
            stores.push(TestStore {
                name: format!("on {kind} with {workers} workers"),
                workers,
                settings: settings(),
                opener,
                file: (kind == StoreKind::Sqlite).then_some(file),
                clock,
                _folder: Arc::new(folder),
            });
        }
    }
    stores
}

/// Returns settings with fast polling, and a lease that is long enough for a busy machine.
fn settings() -> Settings {
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(50);
    settings.lease = Duration::from_secs(5);
    settings.renew = Duration::from_millis(200);
    settings
}

impl TestStore {
    /// Opens a new handle to the store, as another process would.
    pub(crate) fn open(&self) -> Arc<dyn Store> {
        (self.opener)()
    }

    pub(crate) fn client(&self) -> Client {
        Client::new(self.open())
    }

    /// Returns the store's manual clock. Panics if it has another kind of clock.
    pub(crate) fn manual_clock(&self) -> &ManualClock {
        match &self.clock {
            TestClock::Manual(clock) => clock,
            other => panic!("{other:?} cannot be moved"),
        }
    }

    /// Advances the manual clock in real time until the test ends.
    pub(crate) fn let_time_pass(&self) {
        let (clock, tick) = (self.manual_clock().clone(), Duration::from_millis(50));
        tokio::spawn(async move {
            loop {
                tokio::time::sleep(tick).await;
                clock.advance(tick);
            }
        });
    }

    /// Makes the clock jump ahead by `seconds`.
    pub(crate) fn jump(&self, seconds: u64) {
        match &self.clock {
            TestClock::Jumping(ahead) => drop(ahead.fetch_add(seconds, Ordering::SeqCst)),
            other => panic!("{other:?} does not jump"),
        }
    }

    /// Uses leases that expire soon after a worker is killed.
    pub(crate) fn short_leases(mut self) -> TestStore {
        self.settings.lease = Duration::from_millis(900);
        self.settings.renew = Duration::from_millis(100);
        self
    }

    /// Uses leases that outlast any work that keeps the worker's only thread busy.
    pub(crate) fn long_leases(mut self) -> TestStore {
        self.settings.lease = Duration::from_secs(60);
        self
    }

    /// Routes all requests to the store through `interceptor`.
    pub(crate) fn intercepted_by<B: saga_faults::intercept::Interceptor>(mut self, interceptor: &Arc<B>) -> TestStore {
        let (opener, interceptor) = (self.opener, interceptor.clone());
        self.opener =
            Arc::new(move || Arc::new(saga_faults::intercept::InterceptedStore::new(opener(), interceptor.clone())));
        self
    }

    /// Starts one worker.
    pub(crate) async fn worker(
        &self,
        remote: &FakeRemote,
        sagas: fn(EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote>,
    ) -> Worker {
        self.try_worker(remote, sagas).await.unwrap()
    }

    pub(crate) async fn try_worker(
        &self,
        remote: &FakeRemote,
        sagas: fn(EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote>,
    ) -> Result<Worker, saga_core::BuildError> {
        Worker::start(sagas(Engine::builder(self.open(), remote.clone())).settings(self.settings.clone())).await
    }

    /// Starts the configured number of workers.
    pub(crate) async fn workers(
        &self,
        remote: &FakeRemote,
        sagas: fn(EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote>,
    ) -> Vec<Worker> {
        let mut workers = Vec::new();
        for _ in 0..self.workers {
            workers.push(self.worker(remote, sagas).await);
        }
        workers
    }
}
