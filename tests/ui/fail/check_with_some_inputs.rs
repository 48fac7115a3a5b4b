use saga_tests::prelude::*;

#[step(verifiable(check = find), idempotent)]
pub async fn pay(_cx: &StepCx<Gateway>, _card: u64, _cents: u64) -> Result<(), Refused> {
    Ok(())
}

pub async fn find(_cx: &StepCx<Gateway>, _cents: u64) -> Result<CheckResult<()>, Refused> {
    Ok(CheckResult::NotApplied)
}

fn main() {}
