use saga_tests::prelude::*;

const TIMEOUT: u64 = 5;

#[step(irreversible, idempotent, timeout = TIMEOUT, total_timeout = "1h")]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
