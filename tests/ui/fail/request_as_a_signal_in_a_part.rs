#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::part;

#[derive(Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct IsFree(u64);

#[part]
pub async fn next_id(cx: &mut Saga) -> Result<u64, Refusal> {
    Ok(signal::<IsFree>(cx).forever().await.0)
}

fn main() {}
