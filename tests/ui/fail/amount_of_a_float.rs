use saga_tests::prelude::*;

#[step(irreversible, idempotent, amount(value = euros, currency = "EUR"))]
pub async fn pay(_cx: &StepCx<Gateway>, euros: f64) -> Result<f64, Refused> {
    Ok(euros)
}

fn main() {}
