//! The order saga and its steps.

use crate::services::Services;
use serde::{Deserialize, Serialize};
use typed_sagas::prelude::*;
use typed_sagas::{Defaults, EngineBuilder, StepOutput};

/// Configures an engine. The service and its tests share this function.
pub fn register(builder: EngineBuilder<Services>) -> EngineBuilder<Services> {
    builder.defaults(Defaults::V1).saga::<order>()
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Cart {
    pub item: String,
    pub cents: u64,
}

/// Reserves the item and charges for it. If the charge is refused, the engine releases the item.
#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, id: String, cart: Cart) -> Result<(), PlainFailure> {
    reserve(cx, &cart.item).await?;
    charge(cx, &id, cart.cents).await?;
    Ok(())
}

/// `idempotent(key)` promises that the service ignores a repeated request with the same key.
#[step(compensable(undo = release), idempotent(key))]
async fn reserve(cx: &StepCx<Services>, item: &str) -> Result<(), PlainFailure> {
    cx.env().reserve(cx.key(), item).await
}

/// An undo also runs if the step's reply was lost, so it finds the effect by the step's key.
async fn release(
    cx: &UndoCx<Services>,
    _item: &str,
    _output: StepOutput<'_, ()>,
) -> Result<(), PlainFailure> {
    cx.env().release(cx.effect_key()).await
}

/// `once` prevents a second charge for the same order, even by another run.
#[step(irreversible, idempotent(key), once(payment = id))]
async fn charge(cx: &StepCx<Services>, id: &str, cents: u64) -> Result<(), PlainFailure> {
    cx.env().charge(cx.key(), id, cents).await
}
