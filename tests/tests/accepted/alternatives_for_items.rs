//! A requirement with alternatives is met by a loop or a fan-out, once an empty list is ruled out.

use saga_tests::prelude::*;

#[step(irreversible, idempotent, requires(reserve | look))]
pub async fn send(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn in_a_loop(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    if ids.is_empty() {
        return Err(Refusal::No);
    }
    for id in ids {
        reserve(cx, id).await?;
    }
    send(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn in_a_fan_out(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    if ids.is_empty() {
        return Err(Refusal::No);
    }
    all!(cx, id in ids => { Ok(*reserve(cx, id).await?) }).await?;
    send(cx).await?;
    Ok(())
}
