//! A version that continues another changes the contract of open runs too, and old and new workers share a store.

use super::{Failed, Go, Office, a_while, charge, done, outcome, plain, ship};
use crate::fixtures::{Act, FakeRemote, RemoteError, reserve};
use saga_core::journal::Reason;
use saga_core::operator::{Report, Role};
use saga_core::time::{hours, seconds};
use saga_core::{
    Client, Made, PlainFailure, RunOutcome, Saga, Signal, StepCx, UndoCx, child, first, saga, signal, sleep, step,
};
use serde::{Deserialize, Serialize};

#[step(compensable(undo = void, until = "3h"), idempotent(key))]
pub async fn authorize(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("authorize", cx.key(), 1).await
}

pub async fn void(cx: &UndoCx<FakeRemote>, _made: Made<'_, u64>) -> Result<(), RemoteError> {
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
    child(cx, v1::stock()).await.map_err(plain)?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn an_old_worker_leaves_a_run_that_the_new_body_has_taken_further_to_a_new_one() {
    let office = Office::new();
    let run = Client::new(office.store.clone()).start(v1::sale()).await.unwrap();
    let new = office.worker().saga::<v2::sale>().start().await.unwrap();
    run.send(Go).await.unwrap();
    a_while().await;
    new.stop(seconds(1)).await;
    let old = office.worker().saga::<v1::sale>().start().await.unwrap();
    tokio::time::sleep(seconds(200)).await;
    assert_eq!(office.review(run.run()).await.reason, Reason::JournalBroken);
    old.stop(seconds(1)).await;
    let _new = office.worker().saga::<v2::sale>().start().await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(2));
}

#[tokio::test(start_paused = true)]
async fn an_added_deadline_counts_from_the_deploy_for_open_runs() {
    let office = Office::new();
    let old = office.worker().saga::<v1::rental>().start().await.unwrap();
    let client = Client::new(office.store.clone());
    let (idle, moving) = (client.start(v1::rental()).await.unwrap(), client.start(v1::rental()).await.unwrap());
    a_while().await;
    old.stop(seconds(1)).await;
    tokio::time::sleep(hours(5)).await;
    let _new = office.worker().saga::<v2::rental>().start().await.unwrap();
    tokio::time::sleep(hours(1)).await;
    moving.send(Go).await.unwrap();
    tokio::time::sleep(seconds(3_500)).await;
    assert_eq!(office.remote.sent(), ["reserve", "reserve", "authorize"]);
    for run in [idle, moving] {
        assert!(matches!(outcome!(run), RunOutcome::Cancelled(_)));
        assert_eq!(office.remote.left(run.run()), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn reviews_follow_an_ask_that_a_deploy_adds_or_removes() {
    let office = Office::new();
    let old = office.worker().saga::<v1::contract>().start().await.unwrap();
    let client = Client::new(office.store.clone());
    let start = async || client.start(v1::contract()).await.unwrap();
    let (signalled, answered, further) = (start().await, start().await, start().await);
    further.send(v1::Checked).await.unwrap();
    a_while().await;
    old.stop(seconds(1)).await;
    let _new = office.worker().saga::<v2::contract>().start().await.unwrap();
    signalled.send(v1::Checked).await.unwrap();
    let review = office.review(answered.run()).await.review;
    done(office.anna().answer(answered.run(), review, "null", "fine").await.unwrap());
    a_while().await;
    for run in [signalled, answered, further] {
        let owners: Vec<String> = office.reviews(run.run()).await.into_iter().map(|review| review.owner).collect();
        assert_eq!(owners, ["lawyers"]);
    }
}

#[tokio::test(start_paused = true)]
async fn an_engine_refuses_a_child_that_has_gained_a_pivot_under_its_parent() {
    let error = Office::new().worker().saga::<checkout>().saga::<v2::stock>().start().await.unwrap_err().to_string();
    assert!(
        error.starts_with("`stock` v2 would run the children of `checkout`, but it has an irreversible"),
        "{error}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_child_that_its_parent_may_undo_passes_no_pivot_on_another_worker() {
    let office = Office::new();
    let old = office.worker().saga::<checkout>().saga::<v1::stock>().start().await.unwrap();
    let client = Client::new(office.store.clone());
    let run = client.start(checkout()).await.unwrap();
    a_while().await;
    old.stop(seconds(1)).await;
    let _new = office.worker().saga::<v2::stock>().start().await.unwrap();
    let kid = client.find::<v1::stock>(&format!("{}:0:stock", run.run())).await.unwrap().unwrap();
    kid.send(Go).await.unwrap();
    a_while().await;
    assert_eq!((office.remote.count("ship"), office.review(kid.run()).await.reason), (0, Reason::JournalBroken));
}

#[tokio::test(start_paused = true)]
async fn an_old_worker_does_not_park_a_run_in_branches_that_it_does_not_know() {
    let office = Office::new();
    office.remote.always("charge", Act::LoseReply);
    let run = Client::new(office.store.clone()).start(v1::trial()).await.unwrap();
    run.send(Go).await.unwrap();
    let new = office.worker().saga::<v2::trial>().start().await.unwrap();
    assert_eq!(office.review(run.run()).await.reason, Reason::UnknownOutcome);
    new.stop(seconds(1)).await;
    let old = office.worker().saga::<v1::trial>().start().await.unwrap();
    let applied = Report::applied::<charge>(office.remote.keys("charge").pop().unwrap(), &7);
    office.program(Role::Operator).report(applied).await.unwrap();
    a_while().await;
    old.stop(seconds(1)).await;
    let _new = office.worker().saga::<v2::trial>().start().await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_signal_of_the_new_version_can_still_be_sent_after_an_old_worker_has_started() {
    let office = Office::new();
    let client = Client::new(office.store.clone());
    let run = client.start(v1::trial()).await.unwrap();
    run.send(Go).await.unwrap();
    let new = office.worker().saga::<v2::trial>().start().await.unwrap();
    a_while().await;
    for _ in 0..2 {
        office.worker().saga::<v1::trial>().start().await.unwrap().stop(seconds(1)).await;
    }
    let run = new.run::<v2::trial>(run.run()).await.unwrap();
    run.send(v2::Checked).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(office.remote.sent(), ["charge", "refund"]);
}
