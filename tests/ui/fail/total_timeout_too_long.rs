use saga_tests::prelude::*;

#[step(irreversible, idempotent, total_timeout = "200y")]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
