//! An endless saga: a subscription that charges daily until the customer quits.

// ANCHOR: saga
use book_snippets::{Gateway, GatewayError};
use serde::{Deserialize, Serialize};
use typed_sagas::time::days;
use typed_sagas::{Saga, Signal, StepCx, StepError, StepOutput, UndoCx, continue_as_new, saga, signal, step};

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Quit;

/// Returns the number of days that were paid.
#[saga(version = 1, owner = "billing", keeps(charge))]
pub async fn subscription(cx: &mut Saga, customer: String, day: u32) -> Result<u32, StepError<GatewayError>> {
    charge(cx, &customer).await?;
    match signal::<Quit>(cx).within(days(1)).await {
        Some(Quit) => Ok(day),
        None => continue_as_new(cx, subscription(customer, day + 1)).await,
    }
}

#[step(compensable(undo = refund), idempotent(key))]
pub async fn charge(cx: &StepCx<Gateway>, _customer: &str) -> Result<u64, GatewayError> {
    cx.env().apply("charge", cx.key()).await
}

pub async fn refund(cx: &UndoCx<Gateway>, _customer: &str, _charged: StepOutput<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("refund", cx.effect_key()).await
}
// ANCHOR_END: saga

#[tokio::test(start_paused = true)]
async fn a_signal_reaches_the_current_turn() -> Result<(), Box<dyn std::error::Error>> {
    use typed_sagas::{Engine, MemoryStore, RunOutcome, store::VirtualClock, time::hours};
    let (store, gateway) = (MemoryStore::with_clock(VirtualClock::start()), Gateway::default());
    let engine = Engine::builder(std::sync::Arc::new(store), gateway.clone()).saga::<subscription>().start().await?;
    // ANCHOR: run
    let run = engine.start(subscription("anna".to_owned(), 1)).key("anna").await?;
    tokio::time::sleep(hours(50)).await;
    run.send(Quit).await?; // reaches the third turn
    assert!(matches!(run.outcome().await?, RunOutcome::Completed(3)));
    // ANCHOR_END: run
    assert_eq!(gateway.effects(), ["charge"; 3]);
    Ok(())
}

#[test]
fn no_fault_charges_a_turn_twice_or_undoes_an_earlier_one() {
    let summary = typed_sagas::simulate::explore(|| subscription("anna".to_owned(), 1))
        .environment(|_| Gateway::default())
        .output::<charge>(|| 7)
        .signal(Quit)
        .times(1)
        .turns(2)
        .prove();
    for second in ["completed, there: charge", "cancelled, there: nothing"] {
        assert!(summary.ends.contains_key(&format!("began again, there: charge; subscription {second}")), "{summary}");
    }
}
