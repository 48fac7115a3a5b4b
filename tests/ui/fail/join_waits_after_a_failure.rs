#![deny(deprecated)]
use saga_tests::prelude::*;

#[derive(Serialize, Deserialize, Signal)]
pub struct Packed;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    join!(cx, { Ok(*reserve(cx, 1).await?) }, { Ok(signal::<Packed>(cx).forever().await) }).await?;
    publish(cx, 1).await?;
    Ok(())
}

fn main() {}
