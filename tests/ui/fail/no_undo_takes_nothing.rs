use saga_tests::prelude::*;

#[step(no_undo = true, idempotent)]
pub async fn mail(_cx: &StepCx) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
