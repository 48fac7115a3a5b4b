use saga_tests::prelude::*;

#[step(irreversible, idempotent, approval(above = 100_000))]
pub async fn pay(_cx: &StepCx<Gateway>, cents: u64) -> Result<u64, Refused> {
    Ok(cents)
}

fn main() {}
