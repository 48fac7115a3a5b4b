//! A starting worker warns if the short form of `once` gives two steps one key.

use crate::logs::Log;
use saga_core::store::MemoryStore;
use saga_core::{Engine, PlainFailure, Saga, StepCx, saga, step};
use std::sync::Arc;

#[step(irreversible, idempotent, once(order_id))]
pub async fn collect(_cx: &StepCx, order_id: u32) -> Result<u32, PlainFailure> {
    Ok(order_id)
}

#[step(irreversible, idempotent, once(order_id))]
pub async fn dispatch(_cx: &StepCx, order_id: u32) -> Result<u32, PlainFailure> {
    Ok(order_id)
}

#[step(irreversible, idempotent, once(order_id = order_id))]
pub async fn debit(_cx: &StepCx, order_id: u32) -> Result<u32, PlainFailure> {
    Ok(order_id)
}

#[saga(version = 1, owner = "shop")]
pub async fn payment(cx: &mut Saga, order_id: u32) -> Result<u32, PlainFailure> {
    Ok(*collect(cx, order_id).await?)
}

#[saga(version = 1, owner = "shop")]
pub async fn reminder(cx: &mut Saga, order_id: u32) -> Result<u32, PlainFailure> {
    Ok(*collect(cx, order_id).await?)
}

#[saga(version = 1, owner = "shop")]
pub async fn direct_debit(cx: &mut Saga, order_id: u32) -> Result<u32, PlainFailure> {
    Ok(*debit(cx, order_id).await?)
}

#[saga(version = 1, owner = "shop")]
pub async fn parcel(cx: &mut Saga, order_id: u32) -> Result<u32, PlainFailure> {
    Ok(*dispatch(cx, order_id).await?)
}

#[tokio::test(start_paused = true)]
async fn only_two_different_steps_with_the_short_form_get_a_warning() {
    let (log, _guard) = Log::record();
    let worker = || Engine::builder(Arc::new(MemoryStore::new()), ()).saga::<payment>();
    let _intended = worker().saga::<reminder>().saga::<direct_debit>().start().await.unwrap();
    assert_eq!(log.count("share one `once` key"), 0);
    let _accidental = worker().saga::<parcel>().start().await.unwrap();
    assert_eq!(log.count("share one `once` key"), 1);
    assert_eq!(log.count(r#"key="order_id" steps={"collect", "dispatch"}"#), 1);
}
