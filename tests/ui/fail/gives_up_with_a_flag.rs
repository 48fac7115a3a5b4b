#![deny(deprecated)]
use saga_tests::prelude::*;

#[derive(Serialize, Deserialize, Signal)]
pub struct Packed;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<bool, Refusal> {
    let (_, is_packed) =
        join!(cx, { Ok(*reserve(cx, 1).await?) }, { Ok(signal::<Packed>(cx).within(days(1)).await.is_some()) }).await?;
    if is_packed {
        publish(cx, 1).await?;
    }
    Ok(is_packed)
}

fn main() {}
