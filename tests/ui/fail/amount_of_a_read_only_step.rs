use saga_tests::prelude::*;

#[step(read_only, idempotent, amount(value = cents, currency = "EUR"))]
pub async fn quote(_cx: &StepCx<Gateway>, cents: u64) -> Result<u64, Refused> {
    Ok(cents)
}

fn main() {}
