//! Generic parts, and the forms that the messages suggest in place of generic steps and clashing signals.
#![deny(deprecated)]

use crate::harness::{Failed, Go, Harness, charge, outcome};
use saga_core::time::seconds;
use saga_core::{Done, PlainFailure, RunOutcome, Saga, Signal, StepCx, part, saga, signal, step, undo, undo_on_error};
use std::sync::Arc;

#[part]
pub async fn charge_for<T>(cx: &mut Saga, price: T) -> Result<Done<charge>, Failed>
where
    T: Into<u64>,
{
    charge(cx, price.into()).await
}

#[part(parts(charge_for))]
pub async fn paid<T: Default, const CENTS: u8>(cx: &mut Saga) -> Result<T, Failed> {
    undo_on_error!(cx, { charge_for(cx, CENTS).await }).await?;
    Ok(T::default())
}

#[part]
pub async fn tip<E: From<Failed>>(cx: &mut Saga) -> Result<u64, E> {
    Ok(*charge(cx, 1).await?)
}

#[saga(version = 1, owner = "shop", deadline = "1d", parts(charge_for, paid, tip))]
pub async fn order(cx: &mut Saga) -> Result<bool, Failed> {
    let trial = charge_for::<u32>(cx, 5).await?;
    undo(cx, trial).await?;
    tip::<Failed>(cx).await?;
    paid::<bool, 3>(cx).await
}

#[tokio::test(start_paused = true)]
async fn a_generic_part_runs_with_inferred_and_with_given_types() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<order>().start().await.unwrap();
    assert_eq!(outcome!(engine.start(order()).await.unwrap()), RunOutcome::Completed(false));
    assert_eq!(harness.remote.sent(), ["charge", "refund", "charge", "charge"]);
}

pub trait Provider: Send + Sync {
    fn fee(&self, item: &serde_json::Value) -> u64;
}

#[step(read_only, idempotent)]
pub async fn fee(cx: &StepCx<Arc<dyn Provider>>, item: &serde_json::Value) -> Result<u64, PlainFailure> {
    Ok(cx.env().fee(item))
}

#[derive(Debug, serde::Serialize, serde::Deserialize, Signal)]
pub struct OtherGo(pub Go);

#[saga(version = 1, owner = "shop")]
pub async fn both(cx: &mut Saga) -> Result<bool, Failed> {
    let first = signal::<Go>(cx).within(seconds(1)).await;
    Ok(signal::<OtherGo>(cx).within(seconds(1)).await.and(first).is_some())
}
