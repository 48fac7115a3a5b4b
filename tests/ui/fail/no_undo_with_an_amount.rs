#![deny(deprecated)]
use saga_tests::prelude::*;

#[step(no_undo, idempotent, amount(value = cents, currency = "EUR"))]
pub async fn tip(_cx: &StepCx<Gateway>, cents: u64) -> Result<u64, Refused> {
    Ok(cents)
}

fn main() {}
