#![deny(deprecated)]

use saga_tests::prelude::*;

#[step(irreversible, idempotent, retry(max_attempts = 1, initial_interval = "1s"))]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
