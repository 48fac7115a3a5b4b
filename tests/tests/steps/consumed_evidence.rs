//! Undoing a step that consumed the evidence of an earlier step.

use std::sync::{Arc, Mutex};
use typed_sagas::{Done, Engine, MemoryStore, PlainFailure, RunOutcome, Saga, StepCx, saga, step};

/// The effects that the steps and undos have performed, in order.
#[derive(Debug, Default)]
pub struct EffectLog(Mutex<Vec<&'static str>>);

impl EffectLog {
    fn record(&self, effect: &'static str) {
        self.0.lock().unwrap().push(effect);
    }
}

#[step(compensable(undo = release), idempotent)]
pub async fn reserve(cx: &StepCx<Arc<EffectLog>>) -> Result<u64, PlainFailure> {
    cx.env().record("reserve");
    Ok(1)
}

pub async fn release(cx: &StepCx<Arc<EffectLog>>, _made: Option<&u64>) -> Result<(), PlainFailure> {
    cx.env().record("release");
    Ok(())
}

/// Turns a reservation into an order.
#[step(compensable(undo = cancel), idempotent)]
pub async fn order(cx: &StepCx<Arc<EffectLog>>, _slot: Done<reserve>) -> Result<u64, PlainFailure> {
    cx.env().record("order");
    Ok(2)
}

pub async fn cancel(
    cx: &StepCx<Arc<EffectLog>>,
    _slot: Done<reserve>,
    _made: Option<&u64>,
) -> Result<(), PlainFailure> {
    cx.env().record("cancel");
    Ok(())
}

/// Consumes the order, which is then undone only after this step has been undone.
#[step(compensable(undo = unpack), idempotent)]
pub async fn pack(cx: &StepCx<Arc<EffectLog>>, _order: Done<order>) -> Result<(), PlainFailure> {
    cx.env().record("pack");
    Ok(())
}

pub async fn unpack(cx: &StepCx<Arc<EffectLog>>, _order: Done<order>, _made: Option<&()>) -> Result<(), PlainFailure> {
    cx.env().record("unpack");
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn refused_at_the_end(cx: &mut Saga) -> Result<(), PlainFailure> {
    let slot = reserve(cx).await?;
    let order = order(cx, slot).await?;
    pack(cx, order).await?;
    Err(PlainFailure::refused("nobody pays"))
}

#[tokio::test]
async fn an_unwind_also_undoes_consumed_effects() {
    let log = Arc::new(EffectLog::default());
    let engine = Engine::builder(Arc::new(MemoryStore::new()), log.clone()).saga::<refused_at_the_end>();
    let run = engine.start().await.unwrap().start(refused_at_the_end()).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    assert_eq!(*log.0.lock().unwrap(), ["reserve", "order", "pack", "unpack", "cancel", "release"]);
}
