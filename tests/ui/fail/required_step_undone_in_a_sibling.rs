use saga_tests::prelude::*;
use typed_sagas::undo;

#[step(read_only, idempotent, requires(reserve))]
pub async fn inspect(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let slot = reserve(cx, 1).await?;
    join!(cx, { Ok(undo(cx, slot).await?) }, { Ok(inspect(cx).await?) }).await?;
    Ok(())
}

fn main() {}
