//! An operator pauses a run, rewinds it to a step, and resumes it.

use book_snippets::{Gateway, GatewayError, operator, settings, wait_for_state};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::{
    Engine, RunOutcome, Saga, Signal, StepCx, StepError, StepOutput, UndoCx,
    decide::{Plan, State},
    operator::Role,
    saga, signal, step,
    store::MemoryStore,
    time::millis,
};

#[step(compensable(undo = release), idempotent(key))]
pub async fn reserve(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("reserve", cx.key()).await
}

pub async fn release(cx: &UndoCx<Gateway>, _made: StepOutput<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("release", cx.effect_key()).await
}

#[step(read_only, idempotent)]
pub async fn price(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().query("price").await
}

#[step(compensable(undo = refund), idempotent(key))]
pub async fn charge(cx: &StepCx<Gateway>, _cents: u64) -> Result<u64, GatewayError> {
    cx.env().apply("charge", cx.key()).await
}

pub async fn refund(cx: &UndoCx<Gateway>, _cents: u64, _made: StepOutput<'_, u64>) -> Result<(), GatewayError> {
    cx.env().revert("refund", cx.effect_key()).await
}

#[step(irreversible, idempotent(key))]
pub async fn ship(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("ship", cx.key()).await
}

#[derive(Serialize, Deserialize, Signal)]
pub struct Packed;

// ANCHOR: saga
#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Result<(), StepError<GatewayError>> {
    reserve(cx).await?;
    let cents = price(cx).await?;
    charge(cx, *cents).await?;
    signal::<Packed>(cx).forever().await;
    ship(cx).await?;
    Ok(())
}
// ANCHOR_END: saga

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, gateway) = (Arc::new(MemoryStore::new()), Gateway::default());
    let engine = Engine::builder(store.clone(), gateway.clone()).saga::<order>().settings(settings()).start().await?;
    let anna = operator(&store, "anna", Role::Operator);
    let run = engine.start(order()).await?;
    wait_for_state(&run, State::Waiting).await?;
    let id = run.id();

    // ANCHOR: rewind
    assert!(anna.pause_run(id, "the price list was wrong").await?.is_accepted());

    let steps = anna.rewind_targets(id).await?;
    let (call, _) = steps.into_iter().find(|(_, step)| step == "price").ok_or("the run has not read a price")?;
    let preview = anna.preview_rewind(id, call).await?;
    assert!(preview.plan.iter().any(|planned| planned.step == "charge" && planned.plan == Plan::Undo));

    assert!(anna.rewind(&preview, "the price list is corrected").await?.is_accepted());
    assert!(anna.resume_run(id, "").await?.is_accepted());
    // ANCHOR_END: rewind
    while gateway.sent().len() < 6 {
        tokio::time::sleep(millis(5)).await;
    }
    run.send(Packed).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
    assert_eq!(gateway.sent(), ["reserve", "price", "charge", "refund", "price", "charge", "ship"]);
    assert!(!gateway.has(&format!("{id}:2:charge")) && gateway.effects().contains(&"charge"));
    Ok(())
}

#[test]
fn a_rewind_refunds_and_charges_again() -> Result<(), Box<dyn Error>> {
    main()
}
