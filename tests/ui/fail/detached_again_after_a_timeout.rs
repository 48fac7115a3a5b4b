#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::start_detached;

#[derive(Serialize, Deserialize, Signal)]
pub struct Arrived;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, id: u64) -> Result<(), Refusal> {
    start_detached(cx, publication(id)).await;
    if signal::<Arrived>(cx).within(days(1)).await.is_none() {
        start_detached(cx, publication(id)).await;
    }
    Ok(())
}

fn main() {}
