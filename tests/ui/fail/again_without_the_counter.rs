#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::again;

#[derive(Serialize, Deserialize, Signal)]
pub struct Moved(String);

#[saga(version = 1, owner = "me", keeps(reserve))]
pub async fn monthly(cx: &mut Saga, month: u64, address: String) -> Result<(), Refusal> {
    reserve(cx, month).await?;
    match signal::<Moved>(cx).within(days(30)).await {
        Some(Moved(to)) => again(cx, monthly(month, to)).await,
        None => again(cx, monthly(month + 1, address)).await,
    }
}

fn main() {}
