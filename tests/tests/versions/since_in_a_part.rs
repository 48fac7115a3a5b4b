//! A shared part guards a call with `since(cx, 2)`, and a saga of version 1 calls it.

use crate::harness::{Failed, Go, Harness, charge, let_workers_run, outcome, ship};
use saga_core::time::seconds;
use saga_core::{RunOutcome, Saga, part, saga, signal, since};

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
