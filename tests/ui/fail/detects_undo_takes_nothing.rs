use saga_tests::prelude::*;

#[step(irreversible, idempotent, verifiable(check = find, detects_undo = "yes"))]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

pub async fn find(_cx: &StepCx<Gateway>) -> Result<CheckResult<()>, Refused> {
    Ok(CheckResult::NotApplied)
}

fn main() {}
