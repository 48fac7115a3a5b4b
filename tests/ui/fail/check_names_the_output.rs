use saga_tests::prelude::*;

#[step(verifiable(check = find(output)), idempotent)]
pub async fn pay(_cx: &StepCx, order: u64, cents: u32) -> Result<u64, Refused> {
    Ok(order + u64::from(cents))
}

pub async fn find(_cx: &StepCx, _output: u64) -> Result<CheckResult<u64>, Refused> {
    Ok(CheckResult::NotApplied)
}

fn main() {}
