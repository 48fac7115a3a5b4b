//! A faulty undo, and the simulator's finding that the tutorial shows for it.

use super::first_saga::payments::{Payment, Payments};
use super::first_saga::provider;
use serde_json::json;
use typed_sagas::http::{HttpFailure, segment};
use typed_sagas::prelude::*;
use typed_sagas::simulate::explore;

#[step(compensable(undo = void), idempotent(key))]
async fn authorize(cx: &StepCx<Payments>) -> Result<Payment, HttpFailure> {
    let payment = json!({ "order_id": "order-1", "card": "visa", "cents": 1500 });
    cx.env().0.post("/payments").json(&payment).send(cx).await?.json()
}

// ANCHOR: faulty
async fn void(cx: &UndoCx<Payments>, _payment: Made<'_, Payment>) -> Result<(), HttpFailure> {
    let _ = cx.env().0.delete(format!("/holds/{}", segment(cx.effect_key()))).send(cx).await;
    Ok(()) // bug: the request may have failed
}
// ANCHOR_END: faulty

#[saga(version = 1, owner = "payments")]
async fn order(cx: &mut Saga) -> Result<(), PlainFailure> {
    authorize(cx).await?;
    Err(PlainFailure::refused("the payment failed the fraud check"))
}

#[test]
fn the_simulator_finds_an_undo_that_swallows_its_error() {
    const URL: &str = "https://pay.example";
    let simulation = || {
        let simulation = explore(order).environment(|_| Payments::new(URL, "test").unwrap());
        simulation.mock(URL, |world| provider::router(world.state())).faults(1)
    };
    let finding = simulation().run().unwrap_err();
    // The page shortens the run ID and the padding, and has another source location.
    let words = |line: &str| {
        let words = line.split_whitespace().map(|word| if word.starts_with("/holds/") { "/holds/.." } else { word });
        words.collect::<Vec<_>>().join(" ")
    };
    let page: Vec<String> = include_str!("../../src/testing.md").lines().map(words).collect();
    let shown = |line: &str| line.starts_with("  --> ") || page.contains(&words(line));
    assert!(finding.to_string().lines().all(shown), "the page does not show this finding:\n{finding}");
    assert_eq!(words(&simulation().replay(&finding.schedule).unwrap_err().fault), words(&finding.fault));
}
