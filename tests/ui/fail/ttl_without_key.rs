use saga_tests::prelude::*;

#[step(no_undo, idempotent(ttl = "24h"))]
pub async fn pay(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
