#![deny(deprecated)]
use saga_tests::prelude::*;
use typed_sagas::first;

#[derive(Serialize, Deserialize, Signal)]
pub struct Paid;
#[derive(Serialize, Deserialize, Signal)]
pub struct Packed;

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga) -> Result<(), Refusal> {
    while !first!(cx, {
        signal::<Paid>(cx).forever().await;
        signal::<Packed>(cx).forever().await;
        Ok(true)
    }, { sleep(cx, days(1)).await; Ok(false) }).await? {
        announce(cx).await?;
    }
    Ok(())
}

fn main() {}
