use saga_tests::prelude::*;

#[saga(version = 1, owner = "me", state = "OrderState")]
pub async fn order(cx: &mut Saga) -> Result<u64, Refusal> {
    Ok(*reserve(cx, 1).await?)
}

fn main() {}
