use saga_tests::prelude::*;

const TIMEOUT: std::time::Duration = seconds(0);

#[step(irreversible, idempotent, timeout = TIMEOUT)]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
