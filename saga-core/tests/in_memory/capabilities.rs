//! An engine does not start on a store that lacks a capability which one of its sagas needs.

use crate::Go;
use crate::custom_store::{CustomStore, UnusualStore};
use saga_core::store::{Capability, MemoryStore, Store};
use saga_core::{
    BuildError, Engine, EngineBuilder, Limit, PlainFailure, Saga, StepCx, child, continue_as_new, saga, signal,
    start_detached, step,
};
use std::sync::Arc;

const BANK: Limit = Limit::named("bank").max_concurrent(1);

#[step(read_only, idempotent, limit = BANK)]
pub async fn balance(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn statement(cx: &mut Saga) -> Result<(), PlainFailure> {
    balance(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn audit(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, statement()).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", exclusive(account))]
pub async fn deposit(cx: &mut Saga, account: u32) -> Result<u32, PlainFailure> {
    signal::<Go>(cx).forever().await;
    Ok(account)
}

#[saga(version = 3, owner = "shop")]
pub async fn subscription(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Go>(cx).forever().await;
    continue_as_new(cx, subscription()).await
}

#[saga(version = 1, owner = "shop")]
pub async fn sign_up(cx: &mut Saga) -> Result<(), PlainFailure> {
    start_detached(cx, subscription()).await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn plain(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Go>(cx).forever().await;
    Ok(())
}

fn on_custom_store() -> EngineBuilder<()> {
    Engine::builder(Arc::new(CustomStore(Arc::new(MemoryStore::new()))), ())
}

async fn missing(builder: EngineBuilder<()>) -> (&'static str, Capability) {
    match builder.start().await {
        Err(BuildError::CapabilityMissing { saga, capability, .. }) => (saga, capability),
        other => panic!("expected a missing capability, got {other:?}"),
    }
}

#[tokio::test]
async fn the_error_names_the_saga_the_capability_and_the_method() {
    let store = Arc::new(CustomStore(Arc::new(MemoryStore::new())));
    let error = Engine::builder(store.clone(), ()).saga::<subscription>().start().await.unwrap_err();
    assert_eq!(
        error.to_string(),
        "`subscription` v3 needs a store with the capability `EndlessSagas`: implement `Store::begin_again`"
    );
    assert!(store.workers().await.unwrap().is_empty());
}

#[tokio::test]
async fn children_and_detached_runs_are_checked_too() {
    let detaching = on_custom_store().saga::<sign_up>().saga::<subscription>();
    assert_eq!(missing(detaching).await, ("subscription", Capability::EndlessSagas));
    let parent = on_custom_store().saga::<audit>().saga::<statement>();
    assert_eq!(missing(parent).await, ("statement", Capability::Registers));
    let without_detached = on_custom_store().saga::<sign_up>().start().await;
    assert!(matches!(without_detached, Err(BuildError::ChildMissing { .. })));
}

#[tokio::test]
async fn exclusive_needs_registers_whatever_the_store_claims() {
    assert_eq!(missing(on_custom_store().saga::<deposit>()).await, ("deposit", Capability::Registers));
    let unusual = Engine::builder(Arc::new(UnusualStore(Arc::new(MemoryStore::new()))), ());
    assert_eq!(missing(unusual.saga::<deposit>()).await, ("deposit", Capability::Registers));
}

#[tokio::test]
async fn unneeded_capabilities_and_failed_probes_do_not_prevent_a_start() {
    on_custom_store().saga::<plain>().start().await.unwrap();
    let unusual = Engine::builder(Arc::new(UnusualStore(Arc::new(MemoryStore::new()))), ());
    unusual.saga::<subscription>().start().await.unwrap();
    let complete = Engine::builder(Arc::new(MemoryStore::new()), ());
    complete.saga::<subscription>().saga::<deposit>().saga::<statement>().start().await.unwrap();
}
