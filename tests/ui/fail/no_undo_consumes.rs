use saga_tests::prelude::*;

#[step(no_undo, idempotent)]
pub async fn mail(_cx: &StepCx<Gateway>, _slot: Done<reserve>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
