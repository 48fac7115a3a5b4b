use saga_tests::prelude::*;

#[step(no_undo, may_stay, idempotent)]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
