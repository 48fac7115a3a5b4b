use saga_tests::prelude::*;

#[saga(version = 2, owner = "me", continues = reserve)]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    reserve(cx, id).await?;
    Ok(())
}

fn main() {}
