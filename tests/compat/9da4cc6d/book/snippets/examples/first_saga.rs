//! The tutorial's first program. It uses the shop example's payment steps and mock, as the reader does.
#![allow(clippy::print_stdout, reason = "the tutorial's program prints its outcomes")]

#[path = "../../../examples/shop/src/payments.rs"]
pub mod payments;
#[path = "../../../examples/shop/tests/mocks/provider.rs"]
pub mod provider;

// ANCHOR: main
use payments::{Payment, Payments, authorize, capture};
use std::sync::Arc;
use typed_sagas::http::{HttpFailure, Remote};
use typed_sagas::prelude::*;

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
