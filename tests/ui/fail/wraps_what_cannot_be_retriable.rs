use saga_tests::prelude::*;

#[step(no_undo, not_idempotent)]
pub async fn mail(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

#[step(wraps = mail, retriable)]
pub async fn mine(_cx: &StepCx<Gateway>) -> Result<(), Refused>;

fn main() {}
