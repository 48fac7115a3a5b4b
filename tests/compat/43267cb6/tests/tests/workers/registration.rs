//! Registering a saga together with its descendants.

use crate::harness::{Harness, outcome};
use saga_core::store::Store;
use saga_core::{BuildError, PlainFailure, RunOutcome, Saga, child, part, saga, start_detached};

#[saga(name = "bank.fee", version = 1, owner = "bank")]
async fn fee(_cx: &mut Saga) -> Result<u32, PlainFailure> {
    Ok(1)
}

#[saga(name = "bank.fee", version = 2, owner = "bank", continues = fee)]
async fn new_fee(_cx: &mut Saga) -> Result<u32, PlainFailure> {
    Ok(2)
}

#[saga(name = "bank.fee", version = 1, owner = "bank")]
async fn namesake(_cx: &mut Saga) -> Result<u32, PlainFailure> {
    Ok(3)
}

#[saga(version = 1, owner = "bank")]
async fn payment(cx: &mut Saga) -> Result<u32, PlainFailure> {
    Ok(child(cx, fee()).await?)
}

#[saga(version = 1, owner = "shop")]
async fn survey(_cx: &mut Saga) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
async fn apology(_cx: &mut Saga) -> Result<(), PlainFailure> {
    Ok(())
}

#[part]
async fn pay(cx: &mut Saga) -> Result<u32, PlainFailure> {
    Ok(child(cx, payment()).await?)
}

#[saga(version = 1, owner = "shop", parts(pay), after_undo = |_reason| apology())]
async fn order(cx: &mut Saga) -> Result<u32, PlainFailure> {
    let paid = pay(cx).await?;
    start_detached(cx, survey()).await;
    Ok(paid)
}

#[tokio::test(start_paused = true)]
async fn descendants_are_registered_through_parts_and_detached_starts() {
    let harness = Harness::new();
    let engine = harness.worker().saga_with_children::<order>().start().await.unwrap();
    assert_eq!(harness.store.workers().await.unwrap()[0].definitions.len(), 5);
    assert_eq!(outcome!(engine.start(order()).await.unwrap()), RunOutcome::Completed(1));
}

#[tokio::test(start_paused = true)]
async fn a_registered_successor_runs_the_child_in_either_order() {
    for builder in [
        Harness::new().worker().saga_with_children::<order>().saga::<new_fee>(),
        Harness::new().worker().saga::<new_fee>().saga_with_children::<order>(),
    ] {
        let engine = builder.start().await.unwrap();
        assert_eq!(outcome!(engine.start(order()).await.unwrap()), RunOutcome::Completed(2));
    }
}

#[tokio::test(start_paused = true)]
async fn a_namesake_does_not_replace_a_descendant() {
    let started = Harness::new().worker().saga_with_children::<order>().saga::<namesake>().start().await;
    assert!(matches!(started, Err(BuildError::NameClash(_))));
}

#[tokio::test(start_paused = true)]
async fn a_missing_child_is_named_by_its_type() {
    let error = Harness::new().worker().saga::<payment>().start().await.unwrap_err().to_string();
    assert!(error.ends_with(&format!("add `.saga::<{}::fee>()`", module_path!())), "{error}");
}
