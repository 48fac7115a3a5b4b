use saga_tests::prelude::*;

#[saga(version = 1, owner = "me", keeps(reserve))]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    reserve(cx, id).await?;
    Ok(())
}

fn main() {}
