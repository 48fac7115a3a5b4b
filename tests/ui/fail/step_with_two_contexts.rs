use saga_tests::prelude::*;

#[step(read_only, idempotent)]
pub async fn notify(_cx: &StepCx<Gateway>, _printer: &StepCx<()>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
