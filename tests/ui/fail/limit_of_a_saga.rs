use saga_tests::prelude::*;
use typed_sagas::Limit;

pub const ORDERS: Limit = Limit::named("orders").max_concurrent(2);

#[saga(version = 1, owner = "me", limit = ORDERS)]
pub async fn order(cx: &mut Saga) -> Result<u64, Refusal> {
    Ok(*reserve(cx, 1).await?)
}

fn main() {}
