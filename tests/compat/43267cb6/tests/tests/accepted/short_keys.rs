//! A step and its undo send their keys in the short form.

use saga_tests::prelude::*;
use typed_sagas::KeyForm::Long as IMPORTED;
use typed_sagas::{KeyForm, StepOutput, UndoCx};

// ANCHOR: short
const FORM: KeyForm = KeyForm::Short;

#[step(compensable(undo = refund), idempotent(key))]
pub async fn pay(cx: &StepCx<Gateway>, cents: u64) -> Result<u64, Refused> {
    send_payment(&cx.key_in(FORM), cents).await
}

pub async fn refund(cx: &UndoCx<Gateway>, _cents: u64, _made: StepOutput<'_, u64>) -> Result<(), Refused> {
    send_refund(&cx.undo_key_in(FORM), &cx.effect_key_in(FORM)).await
}
// ANCHOR_END: short

/// The macro cannot resolve the imported constant, so it must not assume that the undo uses a different form.
#[step(compensable(undo = give_back), idempotent(key))]
pub async fn lend(cx: &StepCx<Gateway>, cents: u64) -> Result<u64, Refused> {
    send_payment(&cx.key_in(IMPORTED), cents).await
}

pub async fn give_back(cx: &UndoCx<Gateway>, _cents: u64, _made: StepOutput<'_, u64>) -> Result<(), Refused> {
    send_refund(cx.undo_key(), cx.effect_key()).await
}

async fn send_payment(_key: &str, cents: u64) -> Result<u64, Refused> {
    Ok(cents)
}

async fn send_refund(_key: &str, _payment: &str) -> Result<(), Refused> {
    Ok(())
}
