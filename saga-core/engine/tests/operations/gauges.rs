//! The gauges of open runs and of a recovery rise, and go back to zero.

use crate::outages::bank::Site;
use crate::paused_time::{listener, sleeper, start};
use metrics_util::debugging::{DebugValue, DebuggingRecorder};
use saga_core::store::MemoryStore;
use saga_core::time::{days, minutes};
use saga_core::{Client, Engine, Timestamp};
use std::collections::BTreeMap;
use std::sync::Arc;

#[tokio::test(start_paused = true)]
async fn open_overdue_and_unserved_runs_are_counted() {
    let recorder = DebuggingRecorder::new();
    let _recording = metrics::set_default_local_recorder(&recorder);
    // A snapshot resets the recorder's gauges, so add up the changes.
    let mut totals: BTreeMap<String, f64> = BTreeMap::new();
    let mut nonzero = || {
        for (key, _, _, value) in recorder.snapshotter().snapshot().into_vec() {
            if let (DebugValue::Gauge(value), true) = (value, key.key().name().starts_with("saga_runs_")) {
                let labels: String = key.key().labels().map(|label| format!(" {}", label.value())).collect();
                *totals.entry(format!("{}{labels}", key.key().name())).or_default() += value.0;
            }
        }
        let nonzero = totals.iter().filter(|(_, value)| **value != 0.0);
        nonzero.map(|(series, value)| format!("{series}: {value}")).collect::<Vec<_>>()
    };
    let store = MemoryStore::new();
    let engine = Engine::builder(Arc::new(store.clone()), ()).saga::<listener>().start().await.unwrap();
    engine.start(listener(1)).await.unwrap();
    engine.start(listener(2)).await.unwrap();
    Client::new(Arc::new(store.clone())).start(sleeper(1)).await.unwrap();
    tokio::time::sleep(minutes(2)).await;
    let expected = [
        "saga_runs_open listener waiting: 2",
        "saga_runs_open sleeper running: 1",
        "saga_runs_overdue sleeper: 1",
        "saga_runs_without_worker sleeper 1: 1",
    ];
    assert_eq!(nonzero(), expected);
    let _complete = start(&store).await;
    tokio::time::sleep(days(3)).await;
    assert_eq!(nonzero(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_recovery_is_exported_until_it_is_finished() {
    let recorder = DebuggingRecorder::new();
    let _recording = metrics::set_default_local_recorder(&recorder);
    let change = async || {
        tokio::time::sleep(minutes(2)).await;
        let mut series = recorder.snapshotter().snapshot().into_vec().into_iter();
        series.find(|(key, ..)| key.key().name() == "saga_recovery_open").unwrap().3
    };
    let site = Site::new();
    let (_engine, admin) = (site.worker().await, site.operator());
    assert!(admin.start_recovery(Timestamp(0), "restored").await.unwrap().is_accepted());
    assert_eq!(change().await, DebugValue::Gauge(1.0.into()));
    assert!(admin.finish_recovery("all sent").await.unwrap().is_accepted());
    assert_eq!(change().await, DebugValue::Gauge((-1.0).into()));
}
