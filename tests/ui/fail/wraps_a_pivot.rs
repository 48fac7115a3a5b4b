use saga_tests::prelude::*;

#[step(wraps = publish)]
pub async fn mine(_cx: &StepCx<Gateway>, id: u64) -> Result<(), Refused>;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    mine(cx, 1).await?;
    reserve(cx, 1).await?;
    Ok(())
}

fn main() {}
