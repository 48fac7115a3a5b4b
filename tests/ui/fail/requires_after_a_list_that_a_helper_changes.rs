use saga_tests::prelude::*;

fn keep_even(ids: &mut Vec<u64>) {
    ids.retain(|id| id % 2 == 0);
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, mut ids: Vec<u64>) -> Result<(), Refusal> {
    let wanted = &mut ids;
    if wanted.is_empty() {
        return Err(Refusal::No);
    }
    keep_even(wanted);
    for id in wanted.iter() {
        reserve(cx, *id).await?;
    }
    publish_any(cx).await?;
    Ok(())
}

fn main() {}
