//! The variant that a client reads for each kind of call and end.

use super::{OrderState, OrderStateKind, expect_state, order};
use crate::fixtures::{Act, Decision, Refusal, reserve};
use crate::harness::{Failed, Go, Harness, charge, let_workers_run, outcome, ship, to_refusal};
use saga_core::journal;
use saga_core::operator::Role;
use saga_core::time::{days, hours, seconds};
use saga_core::{Client, PlainFailure, Saga, SagaType, child, continue_as_new, join, now, part, saga, signal, sleep};
use serde_json::json;

#[tokio::test(start_paused = true)]
async fn a_client_without_a_worker_follows_a_run_through_its_states() {
    let harness = Harness::new();
    let run = Client::new(harness.store.clone()).start(order(5)).await.unwrap();
    expect_state!(run, OrderState::Starting);

    harness.remote.always("charge", Act::Hold);
    harness.remote.always("ship", Act::Hold);
    let _engine = harness.worker().saga::<order>().start().await.unwrap();
    let_workers_run().await;
    expect_state!(run, OrderState::Charge);

    harness.remote.release("charge");
    let_workers_run().await;
    let length = run.status().await.unwrap().length;
    let waiting = expect_state!(run, OrderState::WaitForDecision);
    assert_eq!(run.status().await.unwrap().length, length);

    waiting.send(Decision::Approve).await.unwrap();
    let_workers_run().await;
    expect_state!(run, OrderState::Ship);

    harness.remote.release("ship");
    let_workers_run().await;
    expect_state!(run, OrderState::Sleep);

    tokio::time::sleep(days(2)).await;
    assert_eq!(expect_state!(run, OrderState::Completed), 5);
    assert_eq!(json!(run.state().await.unwrap()), json!({"state": "Completed", "output": 5}));
}

#[tokio::test(start_paused = true)]
async fn an_unwind_ends_with_the_typed_error_or_the_reason_of_the_cancel() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    let rejected = engine.start(order(5)).await.unwrap();
    let cancelled = engine.start(order(6)).await.unwrap();
    let_workers_run().await;
    harness.remote.always("refund", Act::Hold);
    rejected.send(Decision::Reject).await.unwrap();
    expect_state!(cancelled, OrderState::WaitForDecision).cancel("anna", "wrong size").await.unwrap();
    let_workers_run().await;
    for run in [&rejected, &cancelled] {
        assert_eq!(json!(run.state().await.unwrap()), json!({"state": "Unwinding"}));
    }

    harness.remote.release("refund");
    let_workers_run().await;
    assert_eq!(expect_state!(rejected, OrderState::Refused), Refusal::Rejected);
    assert_eq!(json!(rejected.state().await.unwrap()), json!({"state": "Refused", "error": "Rejected"}));
    assert_eq!(expect_state!(cancelled, OrderState::Cancelled), "cancelled by anna: wrong size");
}

#[tokio::test(start_paused = true)]
async fn a_run_that_needs_a_person_is_in_review_until_it_is_abandoned() {
    let harness = Harness::new();
    harness.remote.always("refund", Act::Refuse);
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    let run = engine.start(order(5)).await.unwrap();
    run.send(Decision::Reject).await.unwrap();
    let review = harness.review(run.id()).await;
    assert_eq!(run.state().await.unwrap().kind(), OrderStateKind::InReview);

    engine.decide(run.id(), review.review, journal::Decision::Abandon, "ada", "refunded by hand").await.unwrap();
    let _ = outcome!(run);
    assert_eq!(json!(run.state().await.unwrap()), json!({"state": "Abandoned", "by": "ada", "left": [0]}));
}

#[test]
fn a_kind_has_one_name_as_text_and_as_json() {
    let names = Vec::from_iter(OrderStateKind::ALL.iter().map(OrderStateKind::to_string)).join(" ");
    let calls = "Starting Charge WaitForDecision Ship Sleep";
    assert_eq!(names, format!("{calls} OtherVersion Unwinding InReview Completed Refused Cancelled Abandoned"));
    for kind in OrderStateKind::ALL {
        assert_eq!(kind.name().parse(), Ok(*kind));
        assert_eq!(json!(kind), json!(kind.name()));
        assert_eq!(serde_json::from_value::<OrderStateKind>(json!(kind)).unwrap(), *kind);
    }
    let error = "ship".parse::<OrderStateKind>().unwrap_err().to_string();
    assert!(error.starts_with("expected a state of `order`: one of Starting, Charge, "), "{error}");
}

pub mod without_state {
    use super::*;

    #[saga(version = 1, owner = "shop")]
    pub async fn order(cx: &mut Saga, cents: u64) -> Result<u64, Refusal> {
        charge(cx, cents).await?;
        match signal::<Decision>(cx).within(days(3)).await {
            Some(Decision::Approve) => {}
            Some(Decision::Reject) => return Err(Refusal::Rejected),
            None => return Err(Refusal::Expired),
        }
        ship(cx).await?;
        sleep(cx, days(1)).await;
        Ok(cents)
    }
}

#[test]
fn a_state_type_does_not_change_the_fingerprint() {
    assert_eq!(order::DEFINITION.fingerprint(), without_state::order::DEFINITION.fingerprint());
}

pub mod v2 {
    use super::*;

    #[saga(version = 2, owner = "shop")]
    pub async fn order(cx: &mut Saga, cents: u64) -> Result<u64, Refusal> {
        signal::<Go>(cx).forever().await;
        let _ = signal::<Decision>(cx).forever().await;
        Ok(cents)
    }
}

#[tokio::test(start_paused = true)]
async fn a_run_of_another_version_is_matched_by_the_name_of_its_call() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<v2::order>().start().await.unwrap();
    let newer = engine.start(v2::order(5)).await.unwrap();
    let run = Client::new(harness.store.clone()).run::<order>(newer.id()).await.unwrap();
    let_workers_run().await;
    assert_eq!(run.state().await.unwrap().kind(), OrderStateKind::OtherVersion);

    newer.send(Go).await.unwrap();
    let_workers_run().await;
    expect_state!(run, OrderState::WaitForDecision).send(Decision::Approve).await.unwrap();
    let_workers_run().await;
    assert_eq!(expect_state!(run, OrderState::Completed), 5);
}

#[part]
pub async fn pay(cx: &mut Saga) -> Result<(), Failed> {
    signal::<Go>(cx).forever().await;
    sleep(cx, hours(1)).await;
    Ok(())
}

#[part]
pub async fn deliver(cx: &mut Saga) -> Result<(), Failed> {
    sleep(cx, hours(1)).await;
    Ok(())
}

#[saga(version = 1, owner = "shop", state = CheckoutState, parts(pay, deliver))]
pub async fn checkout(cx: &mut Saga) -> Result<(), Failed> {
    pay(cx).await?;
    now(cx).await;
    sleep(cx, hours(1)).await;
    deliver(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_call_that_the_body_shares_with_its_parts_is_placed_by_the_path_of_the_run() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<checkout>().start().await.unwrap();
    let run = engine.start(checkout()).await.unwrap();
    let_workers_run().await;
    expect_state!(run, CheckoutState::Pay).send(Go).await.unwrap();
    tokio::time::sleep(seconds(600)).await;
    for expected in [CheckoutStateKind::Pay, CheckoutStateKind::Sleep, CheckoutStateKind::Deliver] {
        assert_eq!(run.state().await.unwrap().kind(), expected);
        tokio::time::sleep(hours(1)).await;
    }
    expect_state!(run, CheckoutState::Completed);
}

#[saga(version = 1, owner = "shop", state = SeatState)]
pub async fn seat(cx: &mut Saga) -> Result<u64, Failed> {
    signal::<Go>(cx).forever().await;
    Ok(reserve(cx, "a seat").await?.into_inner())
}

#[saga(version = 1, owner = "shop", state = TripState)]
pub async fn trip(cx: &mut Saga) -> Result<(), PlainFailure> {
    join!(cx, { child(cx, seat()).await.map_err(to_refusal) }, {
        let _ = signal::<Decision>(cx).within(days(1)).await;
        Ok(())
    },)
    .await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn among_branches_the_first_open_call_counts_and_a_child_completes_before_its_parent() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<trip>().saga::<seat>().start().await.unwrap();
    let run = engine.start(trip()).await.unwrap();
    let_workers_run().await;
    expect_state!(run, TripState::Seat);

    let child = engine.run::<seat>(run.progress().await.unwrap().children[0].status.run).await.unwrap();
    expect_state!(child, SeatState::WaitForGo).send(Go).await.unwrap();
    let_workers_run().await;
    expect_state!(run, TripState::WaitForDecision);
    assert_eq!(expect_state!(child, SeatState::Completed), 7);
    assert!(!child.status().await.unwrap().state.is_terminal());
}

#[saga(version = 1, owner = "shop", state = SeasonState)]
pub async fn season(cx: &mut Saga, turns: u32) -> Result<u32, Failed> {
    signal::<Go>(cx).forever().await;
    if turns == 1 {
        return Ok(1);
    }
    continue_as_new(cx, season(turns - 1)).await
}

#[tokio::test(start_paused = true)]
async fn an_endless_saga_is_in_the_state_of_its_current_turn() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<season>().start().await.unwrap();
    let run = engine.start(season(2)).await.unwrap();
    let mut turns = Vec::new();
    for _turn in 0..2 {
        let_workers_run().await;
        let waiting = expect_state!(run, SeasonState::WaitForGo);
        turns.push(waiting.id());
        waiting.send(Go).await.unwrap();
    }
    let_workers_run().await;
    assert_ne!(turns[0], turns[1]);
    assert_eq!(expect_state!(run, SeasonState::Completed), 1);
}

#[tokio::test(start_paused = true)]
async fn between_two_calls_a_run_stays_at_the_earlier_one() {
    let harness = Harness::new();
    harness.remote.always("charge", Act::Hold);
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    let run = engine.start(order(5)).await.unwrap();
    let_workers_run().await;
    assert!(harness.person("anna", Role::Operator).pause_run(run.id(), "audit").await.unwrap().is_accepted());
    harness.remote.release("charge");
    let_workers_run().await;
    assert!(run.status().await.unwrap().paused);

    expect_state!(run, OrderState::Charge).cancel("anna", "fraud").await.unwrap();
    let_workers_run().await;
    expect_state!(run, OrderState::Cancelled);
    assert_eq!(harness.remote.sent(), ["charge", "refund"]);
}

#[test]
fn the_documented_constants_tell_the_undos_and_the_pivot() {
    let states = <order as saga_core::state::HasState>::STATE_MAP;
    let names = |holds: &dyn Fn(usize) -> bool| {
        Vec::from_iter(
            (0..states.calls.len()).filter(|variant| holds(*variant)).map(|variant| states.calls[variant].name),
        )
    };
    assert_eq!(names(&|variant| states.has_undo(variant)), ["Charge"]);
    assert_eq!(names(&|variant| states.is_irreversible(variant)), ["Ship"]);
    assert_eq!(names(&|variant| states.is_before_pivot(variant)), ["Charge", "WaitForDecision"]);
}
