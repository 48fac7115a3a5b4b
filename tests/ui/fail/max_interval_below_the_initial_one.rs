use saga_tests::prelude::*;

#[step(irreversible, idempotent, retry(initial_interval = "5s", max_interval = "1s"))]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
