use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, ids: Vec<u64>) -> Result<Vec<bool>, Refusal> {
    all!(cx, id in ids, fail fast => { Ok(publish(cx, id).await.is_ok()) }).await
}

fn main() {}
