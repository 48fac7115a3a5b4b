#![deny(deprecated)]
use saga_tests::prelude::*;

#[derive(Serialize, Deserialize)]
pub enum Risk {
    Low,
    High(String),
}

#[step(read_only, idempotent)]
pub async fn assess(_cx: &StepCx<Gateway>) -> Result<Risk, Refused> {
    Ok(Risk::Low)
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    assess(cx).await?;
    publish(cx, 1).await?;
    Ok(())
}

fn main() {}
