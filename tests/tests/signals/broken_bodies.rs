//! Only the body can tell whether a signal is the one that it waits for, so a broken body must consume none.

use crate::fixtures::{settings, virtual_store};
use saga_core::{Engine, OutcomeOrReview, PlainFailure, Saga, Signal, saga, signal};
use serde::{Deserialize, Serialize};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Stands for a deploy with a bug.
static IS_BROKEN: AtomicBool = AtomicBool::new(false);

fn invoice_number() -> u32 {
    assert!(!IS_BROKEN.load(Ordering::SeqCst), "a bad deploy");
    1
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(matching = invoice)]
pub struct Paid {
    invoice: u32,
}

#[saga(version = 1, owner = "billing")]
pub async fn awaits_payment(cx: &mut Saga) -> Result<u32, PlainFailure> {
    let invoice = invoice_number();
    Ok(signal::<Paid>(cx).matching(&invoice).forever().await.invoice)
}

#[tokio::test(start_paused = true)]
async fn a_body_that_panics_does_not_consume_the_signal_for_another_value() {
    let store = virtual_store();
    let start_engine = || Engine::builder(store.clone(), ()).saga::<awaits_payment>().settings(settings()).start();
    let engine = start_engine().await.unwrap();
    let id = engine.start(awaits_payment()).await.unwrap().id();
    tokio::time::sleep(Duration::from_secs(5)).await;
    assert!(engine.stop(Duration::ZERO).await);

    IS_BROKEN.store(true, Ordering::SeqCst);
    let engine = start_engine().await.unwrap();
    let run = engine.run::<awaits_payment>(id).await.unwrap();
    run.send(Paid { invoice: 2 }).await.unwrap();

    let OutcomeOrReview::Review(status) = run.outcome_or_review().await.unwrap() else { panic!("the run has ended") };
    let state = engine.inspect(id).await.unwrap();
    assert_eq!(state.open_review().unwrap().last.code.as_deref(), Some("body_stuck"));
    assert_eq!(state.open_waits().count(), 1, "the payment of another invoice has ended the wait");
    assert_eq!(status.unconsumed_signals, 1);
}
