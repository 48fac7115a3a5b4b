//! An operator pauses a run, rewinds it to a step, and resumes it.

use book_snippets::{ApiError, Shop, charge, operator, reserve, settings, ship, wait_for_state};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    Engine, RunOutcome, Saga, Signal, StepCx, StepError,
    decide::{Plan, State},
    operator::Role,
    saga, signal, step,
    store::MemoryStore,
    time::millis,
};

#[step(read_only, idempotent)]
pub async fn price(cx: &StepCx<Shop>, item: &str) -> Result<u64, ApiError> {
    cx.env().warehouse.price(item).await
}

#[derive(Serialize, Deserialize, Signal)]
pub struct Packed;

// ANCHOR: saga
#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, id: String, item: String) -> Result<(), StepError<ApiError>> {
    reserve(cx, &item).await?;
    let cents = price(cx, &item).await?;
    charge(cx, &id, *cents).await?;
    signal::<Packed>(cx).forever().await;
    ship(cx, &id).await?;
    Ok(())
}
// ANCHOR_END: saga

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, shop) = (Arc::new(MemoryStore::new()), Shop::default());
    let engine = Engine::builder(store.clone(), shop.clone()).saga::<order>().settings(settings()).start().await?;
    let anna = operator(&store, "anna", Role::Operator);
    let run = engine.start(order("order-7".to_owned(), "lamp".to_owned())).await?;
    wait_for_state(&run, State::Waiting).await?;
    let id = run.id();
    assert!(shop.mock.has(&format!("{id}:2:charge")));

    assert!(anna.pause_run(id, "the price list was wrong").await?.is_accepted());
    // ANCHOR: rewind
    let targets = anna.rewind_targets(id).await?;
    let (call, _) = targets.into_iter().find(|(_, step)| step == "price").ok_or("the run has not read a price")?;
    let preview = anna.preview_rewind(id, call).await?;
    // Show `preview.plan`, which lists the effects that will be undone.
    let answer = anna.rewind(&preview, "the price list is corrected").await?;
    // ANCHOR_END: rewind
    assert!(preview.plan.iter().any(|planned| planned.step == "charge" && planned.plan == Plan::Undo));
    assert!(answer.is_accepted());
    assert!(anna.resume_run(id, "").await?.is_accepted());

    while shop.mock.sent().len() < 6 {
        tokio::time::sleep(millis(5)).await;
    }
    run.send(Packed).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
    assert_eq!(shop.mock.sent(), ["reserve", "price", "charge", "cancel_payment", "price", "charge", "ship"]);
    assert!(!shop.mock.has(&format!("{id}:2:charge")) && shop.mock.effects().contains(&"charge"));
    Ok(())
}

#[test]
fn a_rewind_cancels_the_payment_and_charges_again() -> Result<(), Box<dyn Error>> {
    main()
}
