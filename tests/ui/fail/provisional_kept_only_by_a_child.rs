use saga_tests::prelude::*;

#[step(compensable(undo = release), idempotent, provisional)]
pub async fn hold(_cx: &StepCx<Gateway>, id: u64) -> Result<u64, Refused> {
    Ok(id)
}

#[saga(version = 1, owner = "me", keeps(hold))]
pub async fn secure(cx: &mut Saga, id: u64) -> Result<u64, Refusal> {
    Ok(*hold(cx, id).await?)
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    child(cx, secure(id)).await.map_err(|_| Refusal::No)?;
    Ok(())
}

fn main() {}
