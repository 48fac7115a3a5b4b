//! Deploys with `continues`: changed contracts apply to open runs, and old and new workers share a store.

use crate::fixtures::{Act, FakeRemote, RemoteError, reserve};
use crate::harness::{Failed, Go, Harness, assert_done, charge, let_workers_run, outcome, ship, to_refusal};
use saga_core::journal::Reason;
use saga_core::operator::{Report, Role};
use saga_core::store::{Page, Store, WorkerId};
use saga_core::time::{hours, seconds};
use saga_core::{
    Client, PlainFailure, RunOutcome, Saga, Signal, StepCx, StepOutput, UndoCx, child, first, saga, signal, sleep, step,
};
use serde::{Deserialize, Serialize};

#[step(compensable(undo = void, expires_after = "3h"), idempotent(key))]
pub async fn authorize(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("authorize", cx.key(), 1).await
}

pub async fn void(cx: &UndoCx<FakeRemote>, _made: StepOutput<'_, u64>) -> Result<(), RemoteError> {
    cx.env().act("void", cx.undo_key(), -1).await.map(drop)
}

mod v1 {
    use super::*;

    #[derive(Debug, Serialize, Deserialize, Signal)]
    #[signal(ask = "editors")]
    pub struct Checked;

    #[derive(Debug, Serialize, Deserialize, Signal)]
    pub struct Signed;

    #[saga(version = 1, owner = "shop")]
    pub async fn sale(cx: &mut Saga) -> Result<u32, Failed> {
        signal::<Go>(cx).forever().await;
        Ok(1)
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn trial(cx: &mut Saga) -> Result<(), Failed> {
        signal::<Go>(cx).forever().await;
        Ok(())
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn rental(cx: &mut Saga) -> Result<(), Failed> {
        reserve(cx, "a car").await?;
        signal::<Go>(cx).forever().await;
        Ok(())
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn contract(cx: &mut Saga) -> Result<(), Failed> {
        signal::<Checked>(cx).forever().await;
        signal::<Signed>(cx).forever().await;
        Ok(())
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn stock(cx: &mut Saga) -> Result<(), Failed> {
        signal::<Go>(cx).forever().await;
        Ok(())
    }
}

mod v2 {
    use super::*;

    #[derive(Debug, Serialize, Deserialize, Signal)]
    pub struct Checked;

    #[derive(Debug, Serialize, Deserialize, Signal)]
    #[signal(ask = "lawyers")]
    pub struct Signed;

    #[saga(version = 2, owner = "shop", continues = v1::sale)]
    pub async fn sale(cx: &mut Saga) -> Result<u32, Failed> {
        signal::<Go>(cx).forever().await;
        charge(cx, 5).await?;
        sleep(cx, seconds(100)).await;
        ship(cx).await?;
        Ok(2)
    }

    #[saga(version = 2, owner = "shop", continues = v1::trial)]
    pub async fn trial(cx: &mut Saga) -> Result<(), Failed> {
        signal::<Go>(cx).forever().await;
        first!(
            cx,
            {
                charge(cx, 5).await?;
                sleep(cx, seconds(100)).await;
                Ok(())
            },
            {
                signal::<Checked>(cx).forever().await;
                Ok(())
            }
        )
        .await
    }

    #[saga(version = 2, owner = "shop", deadline = "2h", continues = v1::rental)]
    pub async fn rental(cx: &mut Saga) -> Result<(), Failed> {
        reserve(cx, "a car").await?;
        signal::<Go>(cx).forever().await;
        authorize(cx).await?;
        signal::<Go>(cx).forever().await;
        Ok(())
    }

    #[saga(version = 2, owner = "shop", continues = v1::contract)]
    pub async fn contract(cx: &mut Saga) -> Result<(), Failed> {
        signal::<Checked>(cx).forever().await;
        signal::<Signed>(cx).forever().await;
        Ok(())
    }

    #[saga(version = 2, owner = "shop", continues = v1::stock)]
    pub async fn stock(cx: &mut Saga) -> Result<(), Failed> {
        signal::<Go>(cx).forever().await;
        ship(cx).await?;
        Ok(())
    }
}

#[saga(version = 1, owner = "shop")]
pub async fn checkout(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, v1::stock()).await.map_err(to_refusal)?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn an_old_worker_quarantines_a_run_advanced_by_new_code() {
    let harness = Harness::new();
    let run = Client::new(harness.store.clone()).start(v1::sale()).await.unwrap();
    let new = harness.worker().saga::<v2::sale>().start().await.unwrap();
    run.send(Go).await.unwrap();
    let_workers_run().await;
    new.stop(seconds(1)).await;
    let old = harness.worker().saga::<v1::sale>().start().await.unwrap();
    tokio::time::sleep(seconds(200)).await;
    assert_eq!(harness.review(run.id()).await.reason, Reason::JournalBroken);
    old.stop(seconds(1)).await;
    let _new = harness.worker().saga::<v2::sale>().start().await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(2));
}

#[tokio::test(start_paused = true)]
async fn an_old_worker_leaves_a_run_advanced_by_new_code_to_a_live_new_worker() {
    let harness = Harness::new();
    let run = Client::new(harness.store.clone()).start(v1::sale()).await.unwrap();
    let new = harness.worker().saga::<v2::sale>().start().await.unwrap();
    run.send(Go).await.unwrap();
    let_workers_run().await;
    new.stop(seconds(1)).await;
    tokio::time::sleep(seconds(200)).await;
    // A new worker has enrolled, but does not claim runs yet.
    let definition = harness.store.run(run.id()).await.unwrap().unwrap().definition;
    harness.store.enroll(&WorkerId("new".to_owned()), vec![definition], seconds(300)).await.unwrap();
    let old = harness.worker().saga::<v1::sale>().start().await.unwrap();
    tokio::time::sleep(seconds(100)).await;
    let status = harness.store.run(run.id()).await.unwrap().unwrap().why.unwrap();
    assert!(status.starts_with("waits for another worker"), "{status}");
    let _new = harness.worker().saga::<v2::sale>().start().await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(2));
    assert_eq!(harness.store.reviews(false, Page::first(9)).await.unwrap(), []);
    old.stop(seconds(1)).await;
}

#[tokio::test(start_paused = true)]
async fn an_added_deadline_counts_from_the_deploy_for_open_runs() {
    let harness = Harness::new();
    let old = harness.worker().saga::<v1::rental>().start().await.unwrap();
    let client = Client::new(harness.store.clone());
    let (idle, moving) = (client.start(v1::rental()).await.unwrap(), client.start(v1::rental()).await.unwrap());
    let_workers_run().await;
    old.stop(seconds(1)).await;
    tokio::time::sleep(hours(5)).await;
    let _new = harness.worker().saga::<v2::rental>().start().await.unwrap();
    tokio::time::sleep(hours(1)).await;
    moving.send(Go).await.unwrap();
    tokio::time::sleep(seconds(3_500)).await;
    assert_eq!(harness.remote.sent(), ["reserve", "reserve", "authorize"]);
    for run in [idle, moving] {
        assert!(matches!(outcome!(run), RunOutcome::Cancelled(_)));
        assert_eq!(harness.remote.left(run.id()), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn reviews_follow_an_ask_that_a_deploy_adds_or_removes() {
    let harness = Harness::new();
    let old = harness.worker().saga::<v1::contract>().start().await.unwrap();
    let client = Client::new(harness.store.clone());
    let start = async || client.start(v1::contract()).await.unwrap();
    let (signalled, answered, further) = (start().await, start().await, start().await);
    further.send(v1::Checked).await.unwrap();
    let_workers_run().await;
    old.stop(seconds(1)).await;
    let _new = harness.worker().saga::<v2::contract>().start().await.unwrap();
    signalled.send(v1::Checked).await.unwrap();
    let review = harness.review(answered.id()).await.review;
    assert_done(harness.anna().answer(answered.id(), review, "null", "fine").await.unwrap());
    let_workers_run().await;
    for run in [signalled, answered, further] {
        let owners: Vec<String> = harness.reviews(run.id()).await.into_iter().map(|review| review.owner).collect();
        assert_eq!(owners, ["lawyers"]);
    }
}

#[tokio::test(start_paused = true)]
async fn an_engine_rejects_a_child_that_gains_a_pivot_under_its_parent() {
    let error = Harness::new().worker().saga::<checkout>().saga::<v2::stock>().start().await.unwrap_err().to_string();
    assert!(
        error.starts_with("`stock` v2 would run the children of `checkout`, but it has an irreversible"),
        "{error}"
    );
}

#[tokio::test(start_paused = true)]
async fn an_undoable_child_never_passes_a_pivot_added_by_a_deploy() {
    let harness = Harness::new();
    let old = harness.worker().saga::<checkout>().saga::<v1::stock>().start().await.unwrap();
    let client = Client::new(harness.store.clone());
    let run = client.start(checkout()).await.unwrap();
    let_workers_run().await;
    old.stop(seconds(1)).await;
    let _new = harness.worker().saga::<v2::stock>().start().await.unwrap();
    let child_run = client.find::<v1::stock>(&format!("{}:0:stock", run.id())).await.unwrap().unwrap();
    child_run.send(Go).await.unwrap();
    let_workers_run().await;
    assert_eq!((harness.remote.count("ship"), harness.review(child_run.id()).await.reason), (0, Reason::JournalBroken));
}

#[tokio::test(start_paused = true)]
async fn an_old_worker_does_not_suspend_a_run_in_unknown_branches() {
    let harness = Harness::new();
    harness.remote.always("charge", Act::LoseReply);
    let run = Client::new(harness.store.clone()).start(v1::trial()).await.unwrap();
    run.send(Go).await.unwrap();
    let new = harness.worker().saga::<v2::trial>().start().await.unwrap();
    assert_eq!(harness.review(run.id()).await.reason, Reason::UnknownOutcome);
    new.stop(seconds(1)).await;
    let old = harness.worker().saga::<v1::trial>().start().await.unwrap();
    let applied = Report::applied::<charge>(harness.remote.keys("charge").pop().unwrap(), &7);
    harness.program(Role::Operator).report(applied).await.unwrap();
    let_workers_run().await;
    old.stop(seconds(1)).await;
    let _new = harness.worker().saga::<v2::trial>().start().await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_new_signal_can_be_sent_after_an_old_worker_restarts() {
    let harness = Harness::new();
    let client = Client::new(harness.store.clone());
    let run = client.start(v1::trial()).await.unwrap();
    run.send(Go).await.unwrap();
    let new = harness.worker().saga::<v2::trial>().start().await.unwrap();
    let_workers_run().await;
    for _ in 0..2 {
        harness.worker().saga::<v1::trial>().start().await.unwrap().stop(seconds(1)).await;
    }
    let run = new.run::<v2::trial>(run.id()).await.unwrap();
    run.send(v2::Checked).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(harness.remote.sent(), ["charge", "refund"]);
}
