//! A call waits while the holder of its claim may still give it up, and continues by itself when the holder does.

use super::steps::{charge, offers};
use crate::fixtures::{Act, FakeRemote};
use crate::harness::{Failed, Go, Harness, assert_done, let_workers_run, outcome, ship, to_refusal};
use saga_core::journal::{Action, Decision};
use saga_core::store::Store;
use saga_core::time::{minutes, seconds};
use saga_core::{Engine, OutcomeOrReview, PlainFailure, RunOutcome, Saga, StepCx, saga, signal, step};

#[saga(version = 1, owner = "shop")]
pub async fn checkout(cx: &mut Saga, invoice: u32) -> Result<u64, Failed> {
    charge(cx, invoice).await?;
    signal::<Go>(cx).forever().await;
    Ok(*ship(cx).await?)
}

/// Takes two seconds, during which its run counts as past its pivot.
#[step(irreversible, idempotent)]
pub async fn confirm(_cx: &StepCx<FakeRemote>, is_available: bool) -> Result<(), PlainFailure> {
    tokio::time::sleep(seconds(2)).await;
    if is_available { Ok(()) } else { Err(PlainFailure::refused("sold out")) }
}

#[saga(version = 1, owner = "shop")]
pub async fn trip(cx: &mut Saga, is_available: bool) -> Result<(), PlainFailure> {
    charge(cx, 1).await.map_err(to_refusal)?;
    confirm(cx, is_available).await?;
    Ok(())
}

async fn shop(harness: &Harness) -> Engine<FakeRemote> {
    harness.worker().settings(Harness::relaxed_settings()).saga::<checkout>().saga::<trip>().start().await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_second_checkout_needs_no_review_if_the_pivot_of_the_first_is_refused() {
    let harness = Harness::new();
    let engine = shop(&harness).await;
    engine.start(trip(false)).await.unwrap();
    tokio::time::sleep(seconds(1)).await;
    assert_eq!(outcome!(engine.start(trip(true)).await.unwrap()), RunOutcome::Completed(()));
    assert_eq!(harness.remote.sent(), ["charge", "refund", "charge"]);
    assert_eq!(harness.all_reviews().await, []);
}

#[tokio::test(start_paused = true)]
async fn a_second_checkout_continues_however_late_the_first_is_refunded() {
    for (delay, reviews) in [(minutes(5), 0), (minutes(150), 1)] {
        let harness = Harness::new();
        let engine = shop(&harness).await;
        let first = engine.start(checkout(1)).await.unwrap();
        let_workers_run().await;
        let second = engine.start(checkout(1)).await.unwrap();
        second.send(Go).await.unwrap();
        tokio::time::sleep(delay).await;
        assert_done(harness.anna().cancel(first.id(), "the customer has left").await.unwrap());
        tokio::time::sleep(minutes(60)).await;
        assert!(matches!(outcome!(second), RunOutcome::Completed(_)));
        assert_eq!(harness.remote.sent(), ["charge", "refund", "charge", "ship"]);
        assert_eq!(harness.all_reviews().await.len(), reviews);
    }
}

#[tokio::test(start_paused = true)]
async fn a_call_is_not_sent_while_its_review_is_assigned() {
    let harness = Harness::new();
    harness.remote.script("charge", &[Act::LoseRequest]);
    let engine = shop(&harness).await;
    let doubt = harness.review(engine.start(checkout(1)).await.unwrap().id()).await;
    let second = engine.start(checkout(1)).await.unwrap().id();
    let review = harness.violation(second, "once_conflict").await.review;
    assert_done(harness.anna().assign(second, review, Some("anna")).await.unwrap());
    harness.settle(&doubt, Decision::MarkNotApplied).await;
    tokio::time::sleep(minutes(10)).await;
    assert_eq!(harness.remote.count("charge"), 1);

    assert_done(harness.anna().assign(second, review, None).await.unwrap());
    tokio::time::sleep(minutes(20)).await;
    assert_eq!(harness.remote.count("charge"), 2);
}

#[tokio::test(start_paused = true)]
async fn a_call_stops_waiting_when_the_effect_of_the_holder_is_final() {
    let harness = Harness::new();
    let engine = shop(&harness).await;
    let first = engine.start(checkout(1)).await.unwrap();
    let_workers_run().await;
    let second = engine.start(checkout(1)).await.unwrap().id();
    tokio::time::sleep(minutes(70)).await;
    assert!(!offers(&harness.violation(second, "once_conflict").await).contains(&Action::MarkUndone));

    first.send(Go).await.unwrap();
    tokio::time::sleep(minutes(20)).await;
    assert!(offers(&harness.violation(second, "once_conflict").await).contains(&Action::MarkUndone));
    assert_eq!(harness.store.run(second).await.unwrap().unwrap().due, None);
    assert_eq!(harness.remote.sent(), ["charge", "ship"]);
}

#[tokio::test(start_paused = true)]
async fn a_caller_learns_of_a_review_that_may_close_by_itself() {
    let harness = Harness::new();
    harness.remote.script("charge", &[Act::LoseRequest]);
    let engine = shop(&harness).await;
    harness.review(engine.start(checkout(1)).await.unwrap().id()).await;
    let second = engine.start(checkout(1)).await.unwrap();
    let answer = tokio::time::timeout(seconds(30), second.outcome_or_review()).await.unwrap().unwrap();
    assert!(matches!(answer, OutcomeOrReview::Review(_)), "{answer:?}");
}

#[tokio::test(start_paused = true)]
async fn a_review_stays_open_once_it_is_escalated_or_its_run_is_paused() {
    for is_escalated in [true, false] {
        let harness = Harness::new();
        harness.remote.script("charge", &[Act::LoseRequest]);
        let engine = shop(&harness).await;
        let doubt = harness.review(engine.start(checkout(1)).await.unwrap().id()).await;
        let second = engine.start(checkout(1)).await.unwrap().id();
        let review = harness.violation(second, "once_conflict").await.review;
        if is_escalated {
            let decision = Decision::Escalate { owner: "finance".to_owned() };
            assert_done(harness.anna().decide(second, review, decision, "pay by hand", None).await.unwrap());
        } else {
            assert_done(harness.anna().pause_run(second, "pay by hand").await.unwrap());
        }
        harness.settle(&doubt, Decision::MarkNotApplied).await;
        tokio::time::sleep(minutes(10)).await;
        assert_eq!(harness.remote.count("charge"), 1);
        assert!(harness.all_reviews().await.iter().any(|row| row.run == second && row.settled.is_none()));
    }
}
