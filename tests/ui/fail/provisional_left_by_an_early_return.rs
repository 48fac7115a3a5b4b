use saga_tests::prelude::*;
use typed_sagas::undo;

#[step(compensable(undo = release), idempotent, provisional)]
pub async fn hold(_cx: &StepCx<Gateway>, id: u64) -> Result<u64, Refused> {
    Ok(id)
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    let lock = hold(cx, id).await?;
    if *look(cx).await? {
        return Ok(());
    }
    undo(cx, lock).await?;
    Ok(())
}

fn main() {}
