use saga_tests::prelude::*;

#[step(compensable(undo = release), idempotent, provisional)]
pub async fn hold(_cx: &StepCx<Gateway>, id: u64) -> Result<u64, Refused> {
    Ok(id)
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    hold(cx, id).await?;
    publish(cx, id).await?;
    Ok(())
}

fn main() {}
