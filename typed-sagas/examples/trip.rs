//! Books two trips. The second payment is declined, so its seat is released.
use std::{error::Error, sync::Arc};
use typed_sagas::{Defaults, prelude::*};

#[step(compensable(undo = release_seat(city)), provisional, idempotent(key))]
async fn reserve_seat(cx: &StepCx, city: &str) -> Result<u32, PlainFailure> {
    println!("reserve a seat to {city}, key {}", cx.key());
    Ok(17)
}

/// An undo receives the inputs that its step names. It also runs if the step's reply was lost.
async fn release_seat(_cx: &UndoCx, city: &str) -> Result<(), PlainFailure> {
    println!("release the seat to {city}");
    Ok(())
}

#[step(compensable(undo = refund(booking, euros)), idempotent(key), once(payment = booking))]
async fn charge(cx: &StepCx, booking: &str, euros: u32) -> Result<u32, PlainFailure> {
    println!("charge {euros} euros for {booking}, key {}", cx.key());
    if euros > 500 { Err(PlainFailure::refused("the card's limit is 500 euros")) } else { Ok(euros) }
}

async fn refund(_cx: &UndoCx, booking: &str, euros: u32) -> Result<(), PlainFailure> {
    println!("refund {euros} euros for {booking}");
    Ok(())
}

#[step(irreversible, idempotent(key))]
async fn confirm(cx: &StepCx, seat: Done<reserve_seat>, _paid: Done<charge>) -> Result<String, PlainFailure> {
    println!("confirm seat {}, key {}", *seat, cx.key());
    Ok(format!("ticket for seat {}", *seat))
}

#[saga(version = 1, owner = "travel")]
async fn trip(cx: &mut Saga, booking: String, city: String, euros: u32) -> Result<String, PlainFailure> {
    let seat = reserve_seat(cx, &city).await?;
    let paid = charge(cx, &booking, euros).await?;
    Ok(confirm(cx, seat, paid).await?.into_inner())
}

#[typed_sagas::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let store = Arc::new(SqliteStore::open("trips.db")?);
    let engine = Engine::builder(store, ()).defaults(Defaults::V1).saga::<trip>().start().await?;
    for (booking, city, euros) in [("trip-1", "Lisbon", 80), ("trip-2", "Tokyo", 900)] {
        let run = engine.start(trip(booking.to_owned(), city.to_owned(), euros)).key(booking).await?;
        println!("{:?}\n", run.outcome().await?);
    }
    Ok(())
}
