//! An endless saga: a subscription that charges daily until the customer quits.

use book_snippets::{ApiError, PaymentId, Shop, charge};
use serde::{Deserialize, Serialize};
use typed_sagas::time::days;
use typed_sagas::{Saga, Signal, StepError, continue_as_new, saga, signal};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Quit;

/// Returns the number of days that were paid.
// ANCHOR: saga
#[saga(version = 1, owner = "billing", keeps(charge))]
pub async fn subscription(cx: &mut Saga, contract: String, day: u32) -> Result<u32, StepError<ApiError>> {
    charge(cx, &contract, 50).await?;
    match signal::<Quit>(cx).within(days(1)).await {
        Some(Quit) => Ok(day),
        None => continue_as_new(cx, subscription(contract, day + 1)).await,
    }
}
// ANCHOR_END: saga

#[tokio::test(start_paused = true)]
async fn a_signal_reaches_the_current_turn() -> Result<(), Box<dyn std::error::Error>> {
    use typed_sagas::{Engine, MemoryStore, RunOutcome, store::VirtualClock, time::hours};
    let (store, shop) = (MemoryStore::with_clock(VirtualClock::start()), Shop::default());
    let engine = Engine::builder(std::sync::Arc::new(store), shop.clone()).saga::<subscription>().start().await?;
    let run = engine.start(subscription("contract-42".to_owned(), 1)).key("contract-42").await?;
    tokio::time::sleep(hours(50)).await;
    run.send(Quit).await?; // reaches the third turn
    assert!(matches!(run.outcome().await?, RunOutcome::Completed(3)));
    assert_eq!(shop.mock.effects(), ["charge"; 3]);
    Ok(())
}

#[test]
fn no_fault_charges_a_turn_twice_or_undoes_an_earlier_one() {
    let summary = typed_sagas::simulate::explore(|| subscription("contract-42".to_owned(), 1))
        .environment(|_| Shop::default())
        .output::<charge>(|| PaymentId(7))
        .signal(Quit)
        .times(1)
        .turns(2)
        .prove();
    for second in ["completed, there: charge", "cancelled, there: nothing"] {
        assert!(summary.ends.contains_key(&format!("began again, there: charge; subscription {second}")), "{summary}");
    }
}
