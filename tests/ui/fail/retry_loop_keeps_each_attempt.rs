#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    for _ in 0..3 {
        reserve(cx, 1).await?;
        if let Some(Decision::Approve) = signal::<Decision>(cx).within(days(1)).await {
            return Ok(());
        }
    }
    Err(Refusal::No)
}

fn main() {}
