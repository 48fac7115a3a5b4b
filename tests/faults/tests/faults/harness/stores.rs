//! The stores on which faults are played, each with the number and the settings of its workers. A further store is one line in [`STORES`].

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

/// Opens a store: each call is another process's view of the same one.
type Opens = Arc<dyn Fn() -> Arc<dyn Store> + Send + Sync>;

/// Makes a store, in a file if it needs one.
type Makes = fn(PathBuf, TestClock) -> Opens;

/// The stores.
const STORES: &[(&str, Makes)] = &[("memory", memory), ("sqlite file", sqlite), ("postgres", postgres)];

/// How many stores there are.
pub(crate) fn stores() -> u64 {
    STORES.len() as u64
}

fn memory(_: PathBuf, clock: TestClock) -> Opens {
    let store = MemoryStore::with_clock(clock);
    Arc::new(move || Arc::new(store.clone()))
}

fn sqlite(file: PathBuf, clock: TestClock) -> Opens {
    Arc::new(move || Arc::new(SqliteOptions::file(&file).clock(clock.clone()).open().unwrap()))
}

/// One server for all stores of a test, a schema for each. It ends with the process.
fn postgres(_: PathBuf, clock: TestClock) -> Opens {
    static SERVER: LazyLock<Cluster> = LazyLock::new(|| Cluster::with(&["max_connections=300"]).unwrap());
    static BOUNCER: LazyLock<Bouncer> = LazyLock::new(|| Bouncer::reusing_sessions(&SERVER).unwrap());
    // Stores outlive the workers that are killed: what they do lives elsewhere.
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

/// One store, and so many workers.
#[derive(Clone)]
pub(crate) struct TestStore {
    pub(super) name: String,
    pub(crate) workers: usize,
    pub(crate) settings: Settings,
    opens: Opens,
    /// Where the store's file is, if it has one.
    pub(crate) file: Option<PathBuf>,
    pub(crate) clock: TestClock,
    /// Goes away with the last clone.
    _folder: Arc<tempfile::TempDir>,
}

impl fmt::Debug for TestStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// Each store, once for each number of workers.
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
                opens: open(file.clone(), clock.clone()),
                file: (*store == "sqlite file").then_some(file),
                clock,
                _folder: Arc::new(folder),
            });
        }
    }
    stores
}

/// Short polls; a lease that a busy machine does not lose by itself.
fn settings() -> Settings {
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(50);
    settings.lease = Duration::from_secs(5);
    settings.renew = Duration::from_millis(200);
    settings
}

impl TestStore {
    /// The store, as another process would see it.
    pub(crate) fn store(&self) -> Arc<dyn Store> {
        (self.opens)()
    }

    pub(crate) fn client(&self) -> Client {
        Client::new(self.store())
    }

    /// The clock that the test moves.
    pub(crate) fn manual(&self) -> &ManualClock {
        match &self.clock {
            TestClock::Manual(clock) => clock,
            other => panic!("{other:?} cannot be moved"),
        }
    }

    /// Moves the manual clock along with the machine's, until the test ends.
    pub(crate) fn let_time_pass(&self) {
        let (clock, tick) = (self.manual().clone(), Duration::from_millis(50));
        tokio::spawn(async move {
            loop {
                tokio::time::sleep(tick).await;
                clock.advance(tick);
            }
        });
    }

    /// Lets the clock jump ahead.
    pub(crate) fn jump(&self, seconds: u64) {
        match &self.clock {
            TestClock::Jumping(ahead) => drop(ahead.fetch_add(seconds, Ordering::SeqCst)),
            other => panic!("{other:?} does not jump"),
        }
    }

    /// A lease that ends soon after a worker is killed.
    pub(crate) fn short_leases(mut self) -> TestStore {
        self.settings.lease = Duration::from_millis(900);
        self.settings.renew = Duration::from_millis(100);
        self
    }

    /// A lease that outlasts whatever keeps the only thread busy.
    pub(crate) fn long_leases(mut self) -> TestStore {
        self.settings.lease = Duration::from_secs(60);
        self
    }

    /// The same with something before the store.
    pub(crate) fn intercepted_by<B: saga_faults::intercept::Interceptor>(mut self, interceptor: &Arc<B>) -> TestStore {
        let (opens, interceptor) = (self.opens, interceptor.clone());
        self.opens =
            Arc::new(move || Arc::new(saga_faults::intercept::InterceptedStore::new(opens(), interceptor.clone())));
        self
    }

    /// A worker.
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
        Worker::start(sagas(Engine::builder(self.store(), remote.clone())).settings(self.settings.clone())).await
    }

    /// As many workers as the store has.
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
