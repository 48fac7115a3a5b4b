//! A shared part guards a call with `since(cx, 2)`, and a saga of version 1 calls it.

use crate::harness::{EarlierRules, Failed, Go, Harness, charge, let_workers_run, outcome, ship};
use saga_core::time::seconds;
use saga_core::{Client, RunOutcome, Saga, part, saga, signal, since};
use saga_faults::intercept::InterceptedStore;
use std::sync::Arc;

#[part]
async fn deliver(cx: &mut Saga) -> Result<(), Failed> {
    if since(cx, 2).await {
        charge(cx, 30).await?;
    }
    ship(cx).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "shop", parts(deliver))]
pub async fn order(cx: &mut Saga) -> Result<(), Failed> {
    deliver(cx).await
}

pub mod v2 {
    use super::{Failed, Saga, deliver, saga};

    #[saga(version = 2, owner = "shop", parts(deliver), continues = super::order)]
    pub async fn order(cx: &mut Saga) -> Result<(), Failed> {
        deliver(cx).await
    }
}

#[tokio::test(start_paused = true)]
async fn the_call_is_skipped_before_and_after_the_next_version_takes_over() {
    let harness = Harness::new();
    let old = harness.worker().saga::<order>().start().await.unwrap();
    let run = old.start(order()).await.unwrap();
    let_workers_run().await;
    old.stop(seconds(1)).await;
    let _new = harness.worker().saga::<v2::order>().start().await.unwrap();
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.sent(), ["ship"]);
}

#[tokio::test(start_paused = true)]
async fn a_run_of_an_earlier_release_keeps_the_answer_that_its_journal_has() {
    let harness = Harness::new();
    let client = Client::new(Arc::new(InterceptedStore::new(harness.store.clone(), Arc::new(EarlierRules(1)))));
    let run = client.start(order()).await.unwrap();
    let first = harness.worker().saga::<order>().start().await.unwrap();
    let_workers_run().await;
    first.stop(seconds(1)).await;
    let _second = harness.worker().saga::<order>().start().await.unwrap();
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.sent(), ["charge", "ship"]);
}
