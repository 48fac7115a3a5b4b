use saga_tests::prelude::*;

#[step(irreversible, idempotent, timeout = "5m", total_timeout = "2m")]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
