use saga_tests::prelude::*;

#[saga(version = 1, owner = "me", after_undo = reservation(spare))]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    let spare = id + 1;
    publish(cx, spare).await?;
    Ok(())
}

fn main() {}
