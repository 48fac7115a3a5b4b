#![deny(deprecated)]
use saga_tests::prelude::*;

#[derive(Serialize, Deserialize, Signal)]
pub struct Verdict {
    approved: bool,
    reviewer: String,
}

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    signal::<Verdict>(cx).forever().await;
    publish(cx, 1).await?;
    Ok(())
}

fn main() {}
