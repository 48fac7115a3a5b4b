use saga_tests::prelude::*;
use typed_sagas::undo;

#[step(compensable(undo = shorten), idempotent)]
pub async fn extend(_cx: &StepCx<Gateway>, _slot: Done<reserve>) -> Result<(), Refused> {
    Ok(())
}

pub async fn shorten(_cx: &StepCx<Gateway>, _slot: Done<reserve>, _made: Option<&()>) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let boxed = Box::new(reserve(cx, 1).await?);
    let longer = extend(cx, *boxed).await?;
    undo(cx, longer).await?;
    publish_any(cx).await?;
    Ok(())
}

fn main() {}
