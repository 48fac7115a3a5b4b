//! A helper that borrows a checked list may leave its items in place.

use saga_tests::prelude::*;

fn sort(ids: &mut [u64]) {
    ids.sort_unstable();
}

#[saga(version = 1, owner = "me")]
pub async fn sorted(cx: &mut Saga, mut ids: Vec<u64>) -> Result<(), Refusal> {
    let wanted = &mut ids;
    if wanted.is_empty() {
        return Err(Refusal::No);
    }
    sort(wanted);
    for id in wanted.iter() {
        reserve(cx, *id).await?;
    }
    publish_any(cx).await?;
    Ok(())
}
