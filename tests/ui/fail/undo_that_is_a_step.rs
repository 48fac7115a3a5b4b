use saga_tests::prelude::*;

#[step(compensable(undo = cancel, needs = output), unknown = review, idempotent)]
pub async fn book(_cx: &StepCx, id: u64) -> Result<u64, Refused> {
    Ok(id)
}

#[step(verifiable(check = find_cancelled), idempotent)]
pub async fn cancel(_cx: &StepCx, _id: u64, _made: &u64) -> Result<(), Refused> {
    Ok(())
}

pub async fn find_cancelled(_cx: &StepCx, _id: u64, _made: &u64) -> Result<CheckResult<()>, Refused> {
    Ok(CheckResult::NotApplied)
}

fn main() {}
