use saga_tests::prelude::*;

#[step(irreversible, idempotent, retry(max_attempts = "five"))]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
