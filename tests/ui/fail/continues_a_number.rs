use saga_tests::prelude::*;

#[saga(version = 2, owner = "me", continues = 1)]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    reserve(cx, id).await?;
    Ok(())
}

fn main() {}
