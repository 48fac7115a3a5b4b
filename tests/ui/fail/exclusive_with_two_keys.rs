use saga_tests::prelude::*;

#[saga(version = 1, owner = "me", exclusive(shop, id))]
pub async fn order(cx: &mut Saga, shop: u64, id: u64) -> Result<(), Refusal> {
    reserve(cx, shop + id).await?;
    Ok(())
}

fn main() {}
