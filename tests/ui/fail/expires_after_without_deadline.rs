use saga_tests::prelude::*;

#[step(compensable(undo = void, expires_after = "7d"), idempotent)]
pub async fn hold(_cx: &StepCx<Gateway>) -> Result<u64, Refused> {
    Ok(1)
}
pub async fn void(_cx: &saga_core::UndoCx<Gateway>, _made: Option<&u64>) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "support")]
pub async fn without_end(cx: &mut Saga) -> Result<u64, StepError<Refused>> {
    Ok(hold(cx).await?.into_inner())
}

fn main() {}
