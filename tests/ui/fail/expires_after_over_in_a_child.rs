use saga_tests::prelude::*;

#[step(compensable(undo = void, expires_after = "7d"), idempotent)]
pub async fn hold(_cx: &StepCx<Gateway>) -> Result<u64, Refused> {
    Ok(1)
}
pub async fn void(_cx: &saga_core::UndoCx<Gateway>, _made: Option<&u64>) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "support", deadline = "6d")]
pub async fn in_time(cx: &mut Saga) -> Result<u64, StepError<Refused>> {
    Ok(hold(cx).await?.into_inner())
}

#[saga(version = 1, owner = "support", deadline = "8d")]
pub async fn too_long(cx: &mut Saga) -> Result<u64, StepError<StepError<Refused>>> {
    child(cx, in_time()).await
}

fn main() {}
