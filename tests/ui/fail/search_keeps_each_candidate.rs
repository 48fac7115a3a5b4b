#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn stay(cx: &mut Saga, hotels: Vec<u64>) -> Result<u64, Refusal> {
    for hotel in hotels {
        reserve(cx, hotel).await?;
        if let Some(Decision::Approve) = signal::<Decision>(cx).within(days(1)).await {
            return Ok(hotel);
        }
    }
    Err(Refusal::No)
}

fn main() {}
