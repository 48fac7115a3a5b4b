use saga_tests::prelude::*;

#[step(no_undo, not_idempotent, retriable)]
pub async fn mail(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
