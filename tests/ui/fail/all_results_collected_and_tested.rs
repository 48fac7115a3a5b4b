#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    let results = all!(cx, id in [1, 2] => { Ok::<_, Refusal>(reserve(cx, id).await) }).await?;
    let slots = results.into_iter().collect::<Result<Vec<_>, _>>();
    if slots.is_err() {
        reserve(cx, 3).await?;
    }
    Ok(())
}

fn main() {}
