//! The stores that the tests run on, with the number and settings of their workers. To add a store, add it to
//! [`STORES`].

use super::clock::TestClock;
use super::worker::Worker;
use saga_cluster::{Bouncer, Cluster};
use saga_core::store::{ManualClock, MemoryStore, Store};
use saga_core::{Client, Engine, EngineBuilder, Settings};
use saga_faults::FakeRemote;
use saga_postgres::PgOptions;
use saga_sqlite::SqliteOptions;
use std::fmt;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

/// Opens a new handle to the same store, as another process would.
type Opener = Arc<dyn Fn() -> Arc<dyn Store> + Send + Sync>;

/// Creates a store, at the given path if it needs a file.
type Constructor = fn(PathBuf, TestClock) -> Opener;

/// The name and constructor of each store.
const STORES: &[(&str, Constructor)] = &[("memory", memory), ("sqlite file", sqlite), ("postgres", postgres)];

/// Returns the number of stores that each test runs on.
pub(crate) fn store_count() -> u64 {
    STORES.len() as u64
}

fn memory(_: PathBuf, clock: TestClock) -> Opener {
    let store = MemoryStore::with_clock(clock);
    Arc::new(move || Arc::new(store.clone()))
}

fn sqlite(file: PathBuf, clock: TestClock) -> Opener {
    Arc::new(move || Arc::new(SqliteOptions::file(&file).clock(clock.clone()).open().unwrap()))
}

/// All stores of a test share one server, which stops with the process. Each store has its own schema.
fn postgres(_: PathBuf, clock: TestClock) -> Opener {
    static SERVER: LazyLock<Cluster> = LazyLock::new(|| Cluster::with(&["max_connections=300"]).unwrap());
    static BOUNCER: LazyLock<Bouncer> = LazyLock::new(|| Bouncer::reusing_sessions(&SERVER).unwrap());
    // Stores outlive killed workers, so their tasks need a separate runtime.
    static RUNTIME: LazyLock<tokio::runtime::Runtime> =
        LazyLock::new(|| tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap());
    let schema = format!("saga_{}", uuid::Uuid::new_v4().simple());
    Arc::new(move || {
        let options = PgOptions::url(&BOUNCER.url()).schema(&schema);
        let options = match &clock {
            TestClock::Real => options,
            other => options.clock(other.clone()),
        };
        let (sender, opened) = std::sync::mpsc::channel();
        RUNTIME.spawn(async move { sender.send(options.open().await) });
        Arc::new(opened.recv().unwrap().unwrap())
    })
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

/// Creates one store for each combination of backend and worker count.
pub(super) fn test_stores(workers: &[usize], clock: &dyn Fn() -> TestClock) -> Vec<TestStore> {
    let mut stores = Vec::new();
    for (store, open) in STORES {
        for &workers in workers {
            let (folder, clock) = (tempfile::tempdir().unwrap(), clock());
            let file = folder.path().join("sagas.db");
            stores.push(TestStore {
                name: format!("on {store} with {workers} workers"),
                workers,
                settings: settings(),
                opener: open(file.clone(), clock.clone()),
                file: (*store == "sqlite file").then_some(file),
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

    pub(crate) fn is_in_memory(&self) -> bool {
        self.name.starts_with("on memory")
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
