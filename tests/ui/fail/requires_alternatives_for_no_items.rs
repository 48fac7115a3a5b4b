use saga_tests::prelude::*;

#[step(irreversible, idempotent, requires(reserve | look))]
pub async fn send(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    for id in ids {
        reserve(cx, id).await?;
    }
    send(cx).await?;
    Ok(())
}

fn main() {}
