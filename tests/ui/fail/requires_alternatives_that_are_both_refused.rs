use saga_tests::prelude::*;

#[step(irreversible, idempotent, requires(reserve | look))]
pub async fn send(_cx: &StepCx<Gateway>) -> Result<(), Refused> {
    Ok(())
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    if reserve(cx, id).await.is_err() && look(cx).await.is_err() {
        sleep(cx, days(1)).await;
    }
    send(cx).await?;
    Ok(())
}

fn main() {}
