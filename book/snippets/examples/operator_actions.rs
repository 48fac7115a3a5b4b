//! An operator tool plans an action, applies it, and matches on its refusals.

use book_snippets::{ApiError, Shop, operator, reserve, settings, wait_for_state};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use typed_sagas::operator::{ActionOutcome, Operator, OperatorAction, Refusal, Role};
use typed_sagas::{Engine, MemoryStore, RunId, RunOutcome, RunState, Saga, Signal, StepError, saga, signal};

#[derive(Serialize, Deserialize, Signal)]
pub struct Paid;

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, item: String) -> Result<(), StepError<ApiError>> {
    reserve(cx, &item).await?;
    signal::<Paid>(cx).forever().await;
    Ok(())
}

async fn cancel(
    operator: &Operator,
    run: RunId,
    reason: &str,
) -> Result<Result<ActionOutcome, Refusal>, Box<dyn Error>> {
    // ANCHOR: plan
    let plan = operator.plan(OperatorAction::Cancel { run }).await?;
    if let Some(refusal) = plan.refusal {
        return Ok(Err(refusal)); // for example, the role is too low
    }
    // Show the plan, and ask for a reason.
    let outcome = operator.apply(&plan, reason).await?;
    // ANCHOR_END: plan
    Ok(outcome)
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (store, shop) = (Arc::new(MemoryStore::new()), Shop::default());
    let engine = Engine::builder(store.clone(), shop.clone()).saga::<order>().settings(settings()).start().await?;
    let (anna, viewer) = (operator(&store, "anna", Role::Operator), operator(&store, "vera", Role::Viewer));
    let run = engine.start(order("lamp".to_owned())).await?;
    wait_for_state(&run, RunState::Waiting).await?;

    let forbidden = viewer.plan(OperatorAction::Cancel { run: run.id() }).await?;
    assert!(matches!(forbidden.refusal, Some(Refusal::Forbidden { .. })));
    assert_eq!(cancel(&anna, run.id(), "").await?, Err(Refusal::ReasonRequired));
    assert!(matches!(cancel(&anna, run.id(), "ordered twice").await?, Ok(ActionOutcome::Done { .. })));

    assert!(matches!(run.outcome().await?, RunOutcome::Cancelled(_)));
    assert_eq!(shop.mock.sent(), ["reserve", "release"]);
    Ok(())
}

#[test]
fn a_cancel_needs_the_role_and_a_reason() -> Result<(), Box<dyn Error>> {
    main()
}
