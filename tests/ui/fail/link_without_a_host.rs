use saga_tests::prelude::*;

#[step(irreversible, idempotent, link = "/payments/{key}")]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
