//! Callers with outdated knowledge of a run, after a purge, a rewind or a deploy. They get an error or reach the right
//! run, and nothing is silently dropped.

use crate::fixtures::reserve;
use crate::harness::{Failed, Go, Harness, assert_done, assert_refused, let_workers_run, outcome};
use saga_core::operator::Role;
use saga_core::store::{Refused, StoreFuture};
use saga_core::time::seconds;
use saga_core::{CallNumber, Client, ClientError, RunOutcome, Saga, continue_as_new, saga, signal};
use saga_faults::intercept::{InterceptedStore, Interceptor};
use std::sync::Arc;

#[saga(version = 1, owner = "shop", keeps(reserve))]
pub async fn season(cx: &mut Saga, turns: u32) -> Result<(), Failed> {
    reserve(cx, "a seat").await?;
    signal::<Go>(cx).forever().await;
    signal::<Go>(cx).forever().await;
    if turns == 1 {
        return Ok(());
    }
    continue_as_new(cx, season(turns - 1)).await
}

#[tokio::test(start_paused = true)]
async fn a_handle_to_a_purged_endless_saga_cannot_reach_its_successor() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<season>().start().await.unwrap();
    let started = engine.start(season(2)).key("anna").await.unwrap();
    for _ in 0..2 {
        started.send(Go).await.unwrap();
    }
    let_workers_run().await;
    let found = engine.find::<season>("anna").await.unwrap().unwrap();
    assert_refused(
        harness.anna().pause_run(started.id(), "x").await.unwrap(),
        &format!("continues as run {}", found.id()),
    );
    assert_refused(
        harness.anna().cancel(started.id(), "x").await.unwrap(),
        &format!("continues as run {}", found.id()),
    );
    for _ in 0..2 {
        found.send(Go).await.unwrap();
    }
    assert_eq!(outcome!(started), RunOutcome::Completed(()));
    let_workers_run().await;
    assert_eq!(harness.person("ada", Role::Admin).purge(seconds(1), "old").await.unwrap().unwrap().len(), 2);

    let new = engine.start(season(2)).key("anna").await.unwrap();
    for _turn in 0..2 {
        for old in [&started, &found] {
            assert!(matches!(old.send(Go).await, Err(ClientError::Refused(Refused::NoSuchRun(_)))));
            assert!(old.cancel("anna", "old").await.is_err());
        }
        for _ in 0..2 {
            new.send(Go).await.unwrap();
        }
        let_workers_run().await;
    }
    assert_eq!(outcome!(new), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_signal_resent_during_a_pending_rewind_is_not_deduplicated() {
    let harness = Harness::new();
    let (engine, anna) = (harness.worker().saga::<season>().start().await.unwrap(), harness.anna());
    let run = Client::new(harness.store.clone()).start(season(1)).await.unwrap();
    run.send_once("paid", Go).await.unwrap();
    let_workers_run().await;
    engine.stop(seconds(1)).await;
    assert_done(anna.rewind(&anna.preview_rewind(run.id(), CallNumber(0)).await.unwrap(), "wrong seat").await.unwrap());
    let error = run.send_once("paid", Go).await.unwrap_err().to_string();
    assert!(error.contains("send it again"), "{error}");

    // The pending rewind does not affect a signal that the run has not received yet, even if it is sent twice.
    for _ in 0..2 {
        run.send_once("packed", Go).await.unwrap();
    }
    let _engine = harness.worker().saga::<season>().start().await.unwrap();
    let_workers_run().await;
    run.send_once("paid", Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

/// Delays each inbox read until the workers are idle.
struct SlowInbox;

impl Interceptor for SlowInbox {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            if name == "inbox" {
                let_workers_run().await;
            }
            Ok(())
        })
    }
}

#[tokio::test(start_paused = true)]
async fn a_signal_is_not_dropped_if_a_rewind_starts_concurrently() {
    let harness = Harness::new();
    let (engine, anna) = (harness.worker().saga::<season>().start().await.unwrap(), harness.anna());
    let client = Client::new(Arc::new(InterceptedStore::new(harness.store.clone(), Arc::new(SlowInbox))));
    let run = client.start(season(1)).await.unwrap();
    run.send_once("paid", Go).await.unwrap();
    engine.stop(seconds(1)).await;
    assert_done(anna.rewind(&anna.preview_rewind(run.id(), CallNumber(0)).await.unwrap(), "wrong seat").await.unwrap());
    let worker = async {
        tokio::time::sleep(seconds(1)).await;
        harness.worker().saga::<season>().start().await.unwrap()
    };
    let (sent, _engine) = tokio::join!(run.send_once("paid", Go), worker);
    sent.unwrap();
    run.send_once("packed", Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

mod once {
    use super::*;

    #[saga(version = 1, owner = "shop")]
    pub async fn pass(cx: &mut Saga) -> Result<(), Failed> {
        signal::<Go>(cx).forever().await;
        Ok(())
    }
}

#[saga(version = 2, owner = "shop", continues = once::pass)]
pub async fn pass(cx: &mut Saga) -> Result<(), Failed> {
    signal::<Go>(cx).forever().await;
    continue_as_new(cx, pass()).await
}

#[tokio::test(start_paused = true)]
async fn a_handle_follows_a_saga_that_a_deploy_made_endless() {
    let harness = Harness::new();
    let old = harness.worker().saga::<once::pass>().start().await.unwrap();
    let run = old.start(once::pass()).key("anna").await.unwrap();
    let_workers_run().await;
    old.stop(seconds(1)).await;
    let _new = harness.worker().saga::<pass>().start().await.unwrap();
    run.send(Go).await.unwrap();
    let_workers_run().await;
    let_workers_run().await;
    assert_eq!(harness.person("ada", Role::Admin).purge(seconds(1), "old").await.unwrap().unwrap(), []);

    let _ = run.cancel("anna", "enough").await.unwrap();
    assert!(matches!(outcome!(run), RunOutcome::Cancelled { .. }));
}
