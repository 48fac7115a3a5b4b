#![deny(deprecated)]
use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn purchase(cx: &mut Saga, voters: Vec<u64>) -> Result<(), Refusal> {
    reserve(cx, 1).await?;
    all!(cx, _voter in voters => {
        match signal::<Decision>(cx).any().forever().await {
            Decision::Approve => Ok(()),
            Decision::Reject => Err(Refusal::No),
        }
    }).await?;
    Ok(())
}

fn main() {}
