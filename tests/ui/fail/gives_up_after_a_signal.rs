#![deny(deprecated)]
use saga_tests::prelude::*;

#[derive(Serialize, Deserialize)]
pub enum Status { Published, Cancelled }

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<Status, Refusal> {
    reserve(cx, 1).await?;
    if let Decision::Reject = signal::<Decision>(cx).forever().await {
        return Ok(Status::Cancelled);
    }
    publish(cx, 1).await?;
    Ok(Status::Published)
}

fn main() {}
