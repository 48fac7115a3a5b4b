use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, ids: Vec<u64>) -> Result<(), Refusal> {
    all!(cx, id in ids => { Ok(*reserve(cx, id).await?) }).await?;
    publish_any(cx).await?;
    Ok(())
}

fn main() {}
