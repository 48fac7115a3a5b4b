use saga_tests::prelude::*;

#[step(irreversible, idempotent, link = "https://bank.example/payments/{id}")]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
