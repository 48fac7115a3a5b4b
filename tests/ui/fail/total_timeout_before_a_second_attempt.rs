#![deny(deprecated)]

use saga_tests::prelude::*;

#[step(read_only, idempotent, total_timeout = "45s", retry(max_attempts = 5, initial_interval = "2m", max_interval = "10m"))]
pub async fn ask(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
