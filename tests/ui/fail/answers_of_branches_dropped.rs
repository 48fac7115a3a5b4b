#![deny(deprecated)]

use saga_tests::prelude::*;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    all!(cx, _voter in [1, 2] => {
        let vote = signal::<Decision>(cx).any().forever().await;
        Ok(vote)
    })
    .await?;
    publish(cx, 1).await?;
    Ok(())
}

fn main() {}
