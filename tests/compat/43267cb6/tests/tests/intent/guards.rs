//! The pivot holds, whatever the body does with its evidence.

use crate::fixtures::{FakeRemote, RemoteError};
use crate::harness::{Failed, Go, Harness, charge, let_workers_run, outcome, ship};
use saga_core::{CancelResult, Done, RunOutcome, Saga, StepCx, UndoCx, saga, signal, step};

#[step(compensable(undo = untrack), idempotent(key), retriable)]
pub async fn track(cx: &StepCx<FakeRemote>, _parcel: Done<ship>) -> Result<u64, RemoteError> {
    cx.env().act("track", cx.key(), 1).await
}

pub async fn untrack(cx: &UndoCx<FakeRemote>, _parcel: Done<ship>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("untrack", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "shop")]
pub async fn tracked_order(cx: &mut Saga) -> Result<(), Failed> {
    charge(cx, 900).await?;
    let parcel = ship(cx).await?;
    track(cx, parcel).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_run_cannot_be_cancelled_after_the_evidence_of_its_pivot_was_consumed() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<tracked_order>().start().await.unwrap();
    let run = engine.start(tracked_order()).await.unwrap();
    let_workers_run().await;
    assert!(matches!(run.cancel("anna", "too slow").await.unwrap(), CancelResult::PastPivot));
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.sent(), ["charge", "ship", "track"]);
}
