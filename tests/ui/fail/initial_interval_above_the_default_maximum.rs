#![deny(deprecated)]

use saga_tests::prelude::*;

#[step(irreversible, idempotent, retry(max_attempts = 3, initial_interval = "1m"))]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
