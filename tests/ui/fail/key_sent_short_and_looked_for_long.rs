#![deny(deprecated)]

use saga_tests::prelude::*;
use typed_sagas::{KeyForm, StepOutput, UndoCx};

#[step(compensable(undo = refund), idempotent(key))]
pub async fn pay(cx: &StepCx<Gateway>) -> Result<u64, Refused> {
    send(&cx.key_in(KeyForm::Short)).await
}

pub async fn refund(cx: &UndoCx<Gateway>, _made: StepOutput<'_, u64>) -> Result<(), Refused> {
    send(cx.effect_key()).await.map(drop)
}

async fn send(_key: &str) -> Result<u64, Refused> {
    Ok(1)
}

fn main() {}
