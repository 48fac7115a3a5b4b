//! Liveness and readiness during outages, after a panic, and with runs that no worker can execute.

use crate::paused_time::{listener, sleeper, start};
use saga_core::store::{Clock, MemoryStore, Store, SystemClock, TransactionalStore};
use saga_core::time::{millis, minutes, seconds};
use saga_core::{Engine, EngineHealth, HealthProblem, Settings, Timestamp};
use saga_sqlite::{SqliteStore, SqliteTransaction};
use serde_json::json;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

async fn quick_engine(store: Arc<dyn Store>) -> Engine {
    let mut settings = Settings::default();
    (settings.lease, settings.renew, settings.poll) = (millis(600), millis(50), millis(50));
    Engine::builder(store, ()).settings(settings).saga::<sleeper>().start().await.unwrap()
}

async fn wait_for(engine: &Engine, condition: impl Fn(&EngineHealth) -> bool) -> EngineHealth {
    for _ in 0..2_000 {
        let health = engine.health();
        if condition(&health) {
            return health;
        }
        tokio::time::sleep(millis(10)).await;
    }
    panic!("timed out: {}", engine.health());
}

fn move_store(folder: &Path, from: &str, to: &str) {
    for suffix in ["", "-wal", "-shm"] {
        std::fs::rename(folder.join(format!("{from}{suffix}")), folder.join(format!("{to}{suffix}"))).unwrap();
    }
}

#[cfg(unix)]
#[tokio::test]
async fn an_engine_is_not_ready_while_its_database_is_gone() {
    let folder = tempfile::tempdir().unwrap();
    let engine = quick_engine(Arc::new(SqliteStore::open(folder.path().join("sagas.db")).unwrap())).await;
    assert!(engine.health().is_live());
    move_store(folder.path(), "sagas.db", "away.db");
    let health = wait_for(&engine, |health| health.to_string().contains("was removed")).await;
    assert!(health.is_live() && !health.is_ready(), "{health}");
    assert!(health.to_string().starts_with("not ready; the store is not available: "), "{health}");
    move_store(folder.path(), "away.db", "sagas.db");
    assert_eq!(wait_for(&engine, EngineHealth::is_ready).await.to_string(), "ok");
}

#[tokio::test]
async fn an_engine_is_not_ready_while_its_database_hangs() {
    let folder = tempfile::tempdir().unwrap();
    let store = SqliteStore::open(folder.path().join("sagas.db")).unwrap();
    let engine = quick_engine(Arc::new(store.clone())).await;
    let write_lock: SqliteTransaction = store.begin(minutes(1)).await.unwrap();
    let health = wait_for(&engine, |health| !health.is_ready()).await;
    assert!(health.is_live() && health.to_string().contains("no response within"), "{health}");
    drop(write_lock);
    wait_for(&engine, EngineHealth::is_ready).await;
}

#[tokio::test]
async fn stopping_does_not_wait_for_a_database_that_hangs() {
    let folder = tempfile::tempdir().unwrap();
    let store = SqliteStore::open(folder.path().join("sagas.db")).unwrap();
    let engine = quick_engine(Arc::new(store.clone())).await;
    let _write_lock: SqliteTransaction = store.begin(minutes(60)).await.unwrap();
    tokio::time::pause();
    assert!(tokio::time::timeout(seconds(1 + 8), engine.stop(seconds(1))).await.is_ok());
}

#[derive(Debug, Clone, Default)]
struct BreakableClock(Arc<AtomicBool>);

impl Clock for BreakableClock {
    fn now(&self) -> Timestamp {
        assert!(!self.0.load(Ordering::SeqCst), "the clock is broken");
        SystemClock.now()
    }
}

#[tokio::test]
async fn an_engine_is_not_live_after_a_task_panics() {
    let clock = BreakableClock::default();
    let engine = quick_engine(Arc::new(MemoryStore::with_clock(clock.clone()))).await;
    clock.0.store(true, Ordering::SeqCst);
    wait_for(&engine, |health| !health.is_live()).await;
    clock.0.store(false, Ordering::SeqCst);
    tokio::time::sleep(millis(100)).await;
    let health = engine.health();
    assert!(!health.is_ready() && matches!(health.problems()[0], HealthProblem::TaskDied { .. }), "{health}");
}

#[tokio::test(start_paused = true)]
async fn a_stopped_engine_is_live_but_not_ready() {
    let engine = start(&MemoryStore::new()).await;
    assert_eq!(json!(engine.health()), json!({"live": true, "ready": true, "problems": []}));
    engine.stop(seconds(1)).await;
    tokio::time::sleep(seconds(1)).await;
    assert_eq!(json!(engine.health()), json!({"live": true, "ready": false, "problems": [{"kind": "stopped"}]}));
}

#[tokio::test(start_paused = true)]
async fn runs_without_a_worker_are_reported_without_failing_a_probe() {
    let store = MemoryStore::new();
    let old = start(&store).await;
    old.start(sleeper(5)).await.unwrap();
    let new = Engine::builder(Arc::new(store.clone()), ()).saga::<listener>().start().await.unwrap();
    tokio::time::sleep(minutes(1)).await;
    assert_eq!(new.health().to_string(), "ok");
    old.stop(seconds(1)).await;
    tokio::time::sleep(minutes(1)).await;
    let problem = json!({"kind": "runs_without_worker", "saga": "sleeper", "version": 1, "runs": 1});
    assert_eq!(json!(new.health()), json!({"live": true, "ready": true, "problems": [problem]}));
    let _restored = start(&store).await;
    tokio::time::sleep(minutes(1)).await;
    assert_eq!(new.health().to_string(), "ok");
}
