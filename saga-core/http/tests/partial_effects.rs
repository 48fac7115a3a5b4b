//! What is known about one item of a step says nothing about the others.

use axum::Router;
use axum::routing::post;
use saga_core::http::{HttpFailure, Remote, StatusCode};
use saga_core::operator::{OperatorClient, Principal, Report, Reported, Role};
use saga_core::store::audit::{Actor, ActorKind};
use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::time::minutes;
use saga_core::{Engine, OutcomeOrReview, PlainFailure, Saga, StepCx, StepOutput, UndoCx, saga, step};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

#[step(irreversible, idempotent(key))]
async fn pay(cx: &StepCx<Remote>, accounts: Vec<u32>) -> Result<(), HttpFailure> {
    for account in accounts {
        match cx.env().post(format!("/{account}")).item(account).send(cx).await {
            Err(failure) if failure.status() == Some(StatusCode::PAYMENT_REQUIRED) => {
                return Err(HttpFailure::refused("declined"));
            }
            result => drop(result?),
        }
    }
    Ok(())
}

#[saga(version = 1, owner = "treasury")]
async fn payroll(cx: &mut Saga, accounts: Vec<u32>) -> Result<(), PlainFailure> {
    pay(cx, accounts).await?;
    Ok(())
}

/// Starts a worker whose bank declines every account but the first.
async fn worker() -> (Engine<Remote>, Arc<MemoryStore>) {
    let bank = Router::new().route("/1", post(async || {})).fallback(async || StatusCode::PAYMENT_REQUIRED);
    let remote = Remote::builder("https://bank.test").service(bank).build().unwrap();
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    (Engine::builder(store.clone(), remote).saga::<payroll>().start().await.unwrap(), store)
}

#[tokio::test(start_paused = true)]
async fn a_declined_item_does_not_hide_the_earlier_ones() {
    let (engine, _) = worker().await;
    for (accounts, needs_review) in [(vec![1, 2], true), (vec![2, 1], false)] {
        let end = engine.start(payroll(accounts)).await.unwrap().outcome_or_review().await.unwrap();
        assert_eq!(matches!(end, OutcomeOrReview::Review(_)), needs_review, "{end:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_report_does_not_settle_a_step_with_items() {
    let (engine, store) = worker().await;
    let actor = Actor { id: "bank".into(), name: "bank".into(), kind: ActorKind::Key };
    let principal = Principal { actor, role: Role::Admin, payloads: true, origin: "test".into() };
    let bank = OperatorClient::new(store).operator(principal);
    let run = engine.start(payroll(vec![1, 2])).await.unwrap();
    let key = format!("{}:0:pay", run.id());
    for report in [Report::applied::<pay>(&key, &()), Report::not_applied::<pay>(&key)] {
        tokio::time::sleep(minutes(1)).await;
        let reported = bank.report(report).await.unwrap();
        assert!(matches!(reported, Reported::Inconclusive { .. }), "{reported:?}");
    }
    tokio::time::sleep(minutes(1)).await;
    assert!(matches!(run.outcome_or_review().await.unwrap(), OutcomeOrReview::Review(_)));
}

#[step(compensable(undo = release), idempotent(key))]
async fn hold(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    for seat in [1, 2] {
        cx.env().post(format!("/{seat}")).item(seat).send(cx).await?;
    }
    Ok(())
}

async fn release(cx: &UndoCx<Remote>, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    for seat in [1, 2] {
        cx.env().delete(format!("/{seat}")).item(seat).send_optional(cx).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "support")]
async fn booking(cx: &mut Saga) -> Result<(), PlainFailure> {
    hold(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn an_undo_is_repeated_if_it_misses_an_item_that_is_still_in_progress() {
    static IS_RELEASED: AtomicBool = AtomicBool::new(false);
    let started = tokio::time::Instant::now();
    let slow_seat = post(async || StatusCode::GATEWAY_TIMEOUT).delete(move || {
        let exists = started.elapsed().as_secs() >= 20;
        IS_RELEASED.store(exists, Ordering::Relaxed);
        std::future::ready(if exists { StatusCode::OK } else { StatusCode::NOT_FOUND })
    });
    let venue = Router::new().route("/2", slow_seat).fallback(async || {});
    let remote = Remote::builder("https://venue.test").service(venue).build().unwrap();
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let engine = Engine::builder(store, remote).saga::<booking>().start().await.unwrap();
    let end = engine.start(booking()).await.unwrap().outcome_or_review().await.unwrap();
    assert!(IS_RELEASED.load(Ordering::Relaxed), "{end:?}");
}
