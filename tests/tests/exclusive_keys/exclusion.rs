//! Only one run at a time holds an exclusive key.

use crate::fixtures::{Act, reserve};
use crate::harness::{Failed, Go, Harness, assert_done, let_workers_run, outcome};
use saga_core::store::Store;
use saga_core::time::{millis, seconds};
use saga_core::{Client, RunOutcome, Saga, saga, signal};
use serde::{Deserialize, Serialize};
use std::collections::{HashMap, HashSet};

#[saga(version = 1, owner = "support", exclusive(account))]
pub async fn transfer(cx: &mut Saga, account: u32) -> Result<u32, Failed> {
    reserve(cx, "a").await?;
    signal::<Go>(cx).forever().await;
    Ok(account)
}

#[saga(version = 1, owner = "support", exclusive(account = input.0), deadline = "1m")]
pub async fn closing(cx: &mut Saga, input: (u32, bool)) -> Result<bool, Failed> {
    reserve(cx, "b").await?;
    Ok(input.1)
}

/// Returns the IDs of the runs that have sent `reserve`, in order.
fn started_runs(harness: &Harness) -> Vec<String> {
    harness.remote.keys("reserve").iter().map(|key| key.split(':').next().unwrap().to_owned()).collect()
}

#[tokio::test(start_paused = true)]
async fn runs_queue_by_key_in_start_order() {
    let harness = Harness::new();
    let worker = || harness.worker().saga::<transfer>().start();
    let (engines, mut runs) = ([worker().await.unwrap(), worker().await.unwrap()], Vec::new());
    for (engine, account) in engines.iter().cycle().zip([1, 2, 1, 1, 1]) {
        runs.push(engine.start(transfer(account)).await.unwrap());
        let_workers_run().await;
    }
    let ids: Vec<String> = runs.iter().map(|run| run.id().to_string()).collect();
    assert_eq!(started_runs(&harness), ids[..2]);
    saga_faults::wait_until!(
        runs[2].status().await.unwrap().to_string().contains(&format!("waits for run {}", ids[0]))
    );
    for run in runs.iter().rev() {
        run.send(Go).await.unwrap();
    }
    let sent = tokio::time::Instant::now();
    for run in runs {
        assert!(matches!(outcome!(run), RunOutcome::Completed(_)));
    }
    assert!(sent.elapsed() < seconds(2), "each run wakes the next: {:?}", sent.elapsed());
    assert_eq!(started_runs(&harness), ids);
    let_workers_run().await;
    assert_eq!(harness.store.registers().unwrap().registers_from("", 9).await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn a_key_stays_held_during_undos_and_worker_crashes() {
    let harness = Harness::new();
    let (lost, client) =
        (harness.worker().saga::<transfer>().start().await.unwrap(), Client::new(harness.store.clone()));
    let held = client.start(transfer(1)).await.unwrap();
    let_workers_run().await;
    let next = client.start(transfer(1)).await.unwrap();
    harness.remote.script("unreserve", &[Act::Hang, Act::Slow(millis(150))]);
    assert_done(harness.anna().cancel(held.id(), "x").await.unwrap());
    saga_faults::wait_until!(harness.remote.count("unreserve") == 1);
    drop(lost);
    let _engine = harness.worker().saga::<transfer>().start().await.unwrap();
    next.send(Go).await.unwrap();
    assert_eq!(outcome!(next), RunOutcome::Completed(1));
    assert_eq!(harness.remote.sent(), ["reserve", "unreserve", "unreserve", "reserve"]);
}

#[tokio::test(start_paused = true)]
async fn sagas_share_a_key_and_cancelled_or_expired_runs_leave_the_queue() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<transfer>().saga::<closing>().start().await.unwrap();
    let held = engine.start(transfer(1)).await.unwrap();
    let_workers_run().await;
    let (late, cancelled) = (engine.start(closing((1, true))).await.unwrap(), engine.start(transfer(1)).await.unwrap());
    let last = engine.start(transfer(1)).await.unwrap();
    assert_done(harness.anna().cancel(cancelled.id(), "x").await.unwrap());
    assert!(!matches!(outcome!(late), RunOutcome::Completed(_)));
    assert!(!matches!(outcome!(cancelled), RunOutcome::Completed(_)));
    assert_eq!(harness.remote.count("reserve"), 1);
    held.send(Go).await.unwrap();
    last.send(Go).await.unwrap();
    assert_eq!(outcome!(last), RunOutcome::Completed(1));
}

#[tokio::test(start_paused = true)]
async fn tenants_do_not_share_a_key() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<transfer>().start().await.unwrap();
    for tenant in ["north", "south", "north"] {
        engine.start(transfer(1)).tenant(tenant).await.unwrap();
    }
    let_workers_run().await;
    assert_eq!(harness.remote.count("reserve"), 2);
}

#[derive(Serialize, Deserialize)]
pub struct Accounts {
    set: HashSet<u32>,
    map: HashMap<u32, u32>,
}

#[saga(version = 1, owner = "support", exclusive(accounts))]
pub async fn netting(cx: &mut Saga, accounts: Accounts) -> Result<usize, Failed> {
    reserve(cx, "a").await?;
    signal::<Go>(cx).forever().await;
    Ok(accounts.set.len())
}

#[tokio::test(start_paused = true)]
async fn equal_sets_and_maps_are_one_key() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<netting>().start().await.unwrap();
    for (set, map) in [(9, 0), (9, 0), (0, 9), (0, 9), (8, 0)] {
        let accounts = Accounts { set: (0..set).collect(), map: (0..map).zip(0..).collect() };
        engine.start(netting(accounts)).await.unwrap();
        let_workers_run().await;
    }
    assert_eq!(started_runs(&harness).len(), 3);
}
