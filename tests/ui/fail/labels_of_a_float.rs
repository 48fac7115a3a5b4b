use saga_tests::prelude::*;

#[saga(version = 1, owner = "me", labels(price: f64 = id as f64))]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    reserve(cx, id).await?;
    Ok(())
}

fn main() {}
