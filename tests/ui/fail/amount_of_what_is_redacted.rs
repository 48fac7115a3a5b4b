use saga_tests::prelude::*;

#[step(irreversible, idempotent, redact(cents), amount(value = cents, currency = "EUR"))]
pub async fn pay(_cx: &StepCx<Gateway>, cents: u64) -> Result<u64, Refused> {
    Ok(cents)
}

fn main() {}
