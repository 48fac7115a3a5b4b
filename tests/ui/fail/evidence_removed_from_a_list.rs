#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn cart(cx: &mut Saga, ids: Vec<u64>) -> Result<usize, Refusal> {
    let mut items = Vec::new();
    for id in ids {
        items.push((id, reserve(cx, id).await?));
    }
    if let Some(Decision::Reject) = signal::<Decision>(cx).within(days(1)).await {
        items.swap_remove(0);
    }
    Ok(items.len())
}

fn main() {}
