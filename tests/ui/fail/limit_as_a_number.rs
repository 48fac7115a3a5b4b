use saga_tests::prelude::*;

#[step(irreversible, idempotent, limit = 10)]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
