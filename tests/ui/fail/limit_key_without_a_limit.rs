use saga_tests::prelude::*;

#[step(irreversible, idempotent, limit_key = customer)]
pub async fn pay(_cx: &StepCx<Gateway>, customer: u64) -> Result<u64, Refused> {
    Ok(customer)
}

fn main() {}
