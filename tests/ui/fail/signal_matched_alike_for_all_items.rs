#![deny(deprecated)]
use saga_tests::prelude::*;

#[derive(Serialize, Deserialize, Signal)]
#[signal(matching = id)]
pub struct Scanned { id: u64 }

#[saga(version = 1, owner = "me")]
pub async fn order(cx: &mut Saga, order: u64, parcels: Vec<u64>) -> Result<(), Refusal> {
    all!(cx, parcel in parcels => {
        signal::<Scanned>(cx).matching(&order).forever().await;
        Ok(*reserve(cx, parcel).await?)
    }).await?;
    Ok(())
}

fn main() {}
