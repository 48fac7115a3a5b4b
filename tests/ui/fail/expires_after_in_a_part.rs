use saga_tests::prelude::*;
use typed_sagas::part;

#[step(compensable(undo = release, expires_after = "7d"), idempotent)]
pub async fn hold(_cx: &StepCx<Gateway>, id: u64) -> Result<u64, Refused> {
    Ok(id)
}

#[part]
pub async fn book(cx: &mut Saga) -> Result<u64, Refusal> {
    Ok(*hold(cx, 1).await?)
}

#[saga(version = 1, owner = "me", parts(book))]
pub async fn order(cx: &mut Saga) -> Result<u64, Refusal> {
    book(cx).await
}

fn main() {}
