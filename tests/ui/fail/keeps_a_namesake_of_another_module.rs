use saga_tests::prelude::*;

#[step(compensable(undo = release), idempotent, provisional)]
pub async fn reserve(_cx: &StepCx<Gateway>, id: u64) -> Result<u64, Refused> {
    Ok(id)
}

#[saga(version = 1, owner = "me", keeps(self::reserve, funds::reserve))]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    self::reserve(cx, 1).await?;
    Ok(())
}

fn main() {}
