use saga_tests::prelude::*;

#[step(no_undo, idempotent, heartbeat = "30s")]
pub async fn import(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
