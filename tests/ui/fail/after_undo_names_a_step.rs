use saga_tests::prelude::*;

#[saga(version = 1, owner = "me", after_undo = reserve(id))]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    publish(cx, id).await?;
    Ok(())
}

fn main() {}
