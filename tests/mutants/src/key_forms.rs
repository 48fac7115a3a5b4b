//! Correct sagas whose code asks for another form of a key than the service has seen, as it may after a deploy.
#![allow(missing_docs, unreachable_pub, reason = "the names and attributes of these items describe them")]

use saga_core::simulate::World;
use saga_core::{KeyForm, PlainFailure, Saga, StepCx, UndoCx, saga, step};

/// Returns the form that the code asks for. A release that prefers UUIDs is deployed after the first attempt.
fn configured_form(attempt: u32) -> KeyForm {
    if attempt == 1 { KeyForm::Short } else { KeyForm::Uuid }
}

/// The response to its first request is lost.
#[step(irreversible, idempotent(key), allow(misused_key))]
pub async fn remit(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    cx.env().apply(&cx.key_in(configured_form(cx.attempt())));
    if cx.attempt() == 1 { Err(PlainFailure::unknown("the gateway timed out")) } else { Ok(()) }
}

#[saga(version = 1, owner = "finance")]
pub async fn reformatted(cx: &mut Saga) -> Result<(), PlainFailure> {
    remit(cx).await?;
    Ok(())
}

#[step(compensable(undo = credit), idempotent(key), allow(misused_key))]
pub async fn debit(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    cx.env().apply(&cx.key_in(KeyForm::Short));
    Ok(())
}

/// Belongs to the later release.
async fn credit(cx: &UndoCx<World>) -> Result<(), PlainFailure> {
    cx.env().revert(&cx.effect_key_in(configured_form(2)));
    Ok(())
}

#[saga(version = 1, owner = "finance")]
pub async fn returned(cx: &mut Saga) -> Result<(), PlainFailure> {
    debit(cx).await?;
    Err(PlainFailure::refused("the goods were returned"))
}
