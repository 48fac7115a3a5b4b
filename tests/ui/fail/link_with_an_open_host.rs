use saga_tests::prelude::*;

#[step(irreversible, idempotent, link = "https://{reference}.example/payments")]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
