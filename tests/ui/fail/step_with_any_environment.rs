use saga_tests::prelude::*;

#[step(irreversible, idempotent)]
pub async fn pay(_cx: &StepCx<impl Send>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
