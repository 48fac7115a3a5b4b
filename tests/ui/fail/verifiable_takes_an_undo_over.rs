#![deny(deprecated)]

use saga_tests::prelude::*;

#[step(verifiable(check = find_confirmed), idempotent)]
pub async fn confirm(_cx: &StepCx<Gateway>, _slot: Done<reserve>) -> Result<(), Refused> {
    Ok(())
}
pub async fn find_confirmed(_cx: &StepCx<Gateway>, _slot: Done<reserve>) -> Result<CheckResult<()>, Refused> {
    Ok(CheckResult::NotApplied)
}

fn main() {}
