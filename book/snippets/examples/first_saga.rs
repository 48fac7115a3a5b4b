//! The tutorial's first program. It uses the mock of the payments example, as the reader does.
#![allow(clippy::print_stdout, reason = "the tutorial's program prints its outcomes")]

#[path = "first_saga/payments.rs"]
pub mod payments;
#[path = "../../../examples/payments/src/mock.rs"]
pub mod provider;

// ANCHOR: main
use payments::{Payment, Payments, authorize, capture};
use std::sync::Arc;
use typed_sagas::http::{HttpFailure, Remote};
use typed_sagas::{CheckResult, prelude::*};

#[saga(version = 1, owner = "payments")]
async fn checkout(cx: &mut Saga, id: String, card: String) -> Result<Payment, StepError<HttpFailure>> {
    let hold = authorize(cx, &id, &card, 1500).await?;
    Ok(capture(cx, hold).await?.into_inner())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    // `service` passes the requests to the mock instead of the network.
    let remote = Remote::builder("https://pay.example").service(provider::router(Arc::default())).build()?;
    let engine = Engine::builder(Arc::new(MemoryStore::new()), Payments(remote)).saga::<checkout>().start().await?;

    for (id, card) in [("order-1", "visa"), ("order-1", "visa"), ("order-2", "declined")] {
        let run = engine.start(checkout(id.to_owned(), card.to_owned())).key(id).await?;
        match run.outcome().await? {
            RunOutcome::Completed(payment) => println!("{id}: paid with {}", payment.id),
            RunOutcome::Refused(error) => println!("{id}: {error}"),
            other => println!("{id}: {other:?}"),
        }
    }
    Ok(())
}
// ANCHOR_END: main

#[test]
fn the_first_program_runs() -> Result<(), Box<dyn std::error::Error>> {
    main()
}

#[tokio::test]
async fn the_page_shows_the_real_refusal() {
    let remote = Remote::builder("https://pay.example").service(provider::router(Arc::default())).build().unwrap();
    let engine = Engine::builder(Arc::new(MemoryStore::new()), Payments(remote)).saga::<checkout>();
    let engine = engine.start().await.unwrap();
    let run = engine.start(checkout("order-2".to_owned(), "declined".to_owned())).await.unwrap();
    let RunOutcome::Refused(error) = run.outcome().await.unwrap() else { panic!("the card was accepted") };
    assert!(include_str!("../../src/first-saga.md").contains(&format!("\norder-2: {error}\n")), "{error}");
}

#[tokio::test]
async fn an_order_can_be_paid_after_a_refusal_but_not_twice() {
    let remote = Remote::builder("https://pay.example").service(provider::router(Arc::default())).build().unwrap();
    let engine = Engine::builder(Arc::new(MemoryStore::new()), Payments(remote)).saga::<checkout>();
    let engine = engine.start().await.unwrap();
    for (card, state) in [("declined", "refused"), ("visa", "completed"), ("visa", "review")] {
        let run = engine.start(checkout("order-1".to_owned(), card.to_owned())).await.unwrap();
        let _ = run.outcome_or_review().await.unwrap();
        assert_eq!(run.status().await.unwrap().state.name(), state);
    }
}

#[tokio::test]
async fn the_check_trusts_only_the_providers_own_404() {
    // A router without routes answers with an empty 404, as some proxies do.
    for (router, expected) in
        [(provider::router(Arc::default()), Some(CheckResult::NotApplied)), (axum::Router::new(), None)]
    {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let payments = Payments::new(&format!("http://{}", listener.local_addr().unwrap()), "test").unwrap();
        tokio::spawn(async { axum::serve(listener, router).await });
        let call = typed_sagas::testing::TestCx::new(payments).call(|cx| authorize(cx, "order-1", "visa", 1500));
        assert_eq!(call.check().await.ok(), expected);
    }
}
