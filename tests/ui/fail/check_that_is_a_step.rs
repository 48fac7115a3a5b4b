use saga_tests::prelude::*;

#[step(irreversible, verifiable(check = find_payment), idempotent)]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<u64, Refused> {
    Ok(1)
}

#[step(read_only, idempotent)]
pub async fn find_payment(_cx: &StepCx<Gateway>) -> Result<CheckResult<u64>, Refused> {
    Ok(CheckResult::NotApplied)
}

fn main() {}
