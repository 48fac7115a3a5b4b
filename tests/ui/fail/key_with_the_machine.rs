#![deny(deprecated)]

use saga_tests::prelude::*;

#[step(no_undo, idempotent(key))]
pub async fn pay(cx: &StepCx<Gateway>) -> Result<(), Refused> {
    transfer(&format!("{}:{}", std::process::id(), cx.key())).await
}

async fn transfer(_reference: &str) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
