use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn collection(cx: &mut Saga) -> Result<u64, Refusal> {
    Ok(reserve(cx, 1).await?.into_inner())
}

#[step(no_undo, idempotent)]
pub async fn port(_cx: &StepCx<Gateway>, _fee: &Done<collection>) -> Result<(), Refused> {
    Ok(())
}

fn main() {}
