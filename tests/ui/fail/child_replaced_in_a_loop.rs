#![deny(deprecated)]
use saga_tests::prelude::*;

#[derive(Serialize, Deserialize, Signal)]
pub struct Moved(u64);

#[saga(version = 1, owner = "me")]
pub async fn appointment(cx: &mut Saga, day: u64) -> Result<u64, Refusal> {
    let mut booked = child(cx, reservation(day)).await.map_err(|_| Refusal::No)?;
    while let Some(Moved(day)) = signal::<Moved>(cx).within(days(1)).await {
        booked = child(cx, reservation(day)).await.map_err(|_| Refusal::No)?;
    }
    Ok(booked)
}

fn main() {}
