//! The README's program in durare, for `cargo xtask bench compile --builds --peers`.

use durare::{DurableContext, DurableEngine, Error, Result, SqliteProvider, WorkflowOptions};
use std::sync::Arc;

#[durare::step]
async fn reserve_seat(ctx: &DurableContext, city: String) -> Result<u32> {
    println!("reserve a seat to {city}");
    Ok(17)
}

#[durare::step]
async fn release_seat(ctx: &DurableContext, city: String) -> Result<()> {
    println!("release the seat to {city}");
    Ok(())
}

#[durare::step]
async fn charge(ctx: &DurableContext, booking: String, euros: u32) -> Result<u32> {
    println!("charge {euros} euros for {booking}");
    if euros > 500 { Err(Error::app("the card's limit is 500 euros")) } else { Ok(euros) }
}

#[durare::step]
async fn refund(ctx: &DurableContext, booking: String, euros: u32) -> Result<()> {
    println!("refund {euros} euros for {booking}");
    Ok(())
}

#[durare::step]
async fn confirm(ctx: &DurableContext, seat: u32) -> Result<String> {
    println!("confirm seat {seat}");
    Ok(format!("ticket for seat {seat}"))
}

#[durare::workflow]
async fn trip(ctx: DurableContext, input: (String, String, u32)) -> Result<String> {
    let (booking, city, euros) = input;
    let seat = reserve_seat(&ctx, city.clone()).await?;
    if let Err(error) = charge(&ctx, booking.clone(), euros).await {
        release_seat(&ctx, city).await?;
        return Err(error);
    }
    let ticket = confirm(&ctx, seat).await;
    if ticket.is_err() {
        refund(&ctx, booking, euros).await?;
        release_seat(&ctx, city).await?;
    }
    ticket
}

#[tokio::main]
async fn main() -> Result<()> {
    let engine = DurableEngine::new(Arc::new(SqliteProvider::connect("sqlite://trips.db").await?)).await?;
    for (booking, city, euros) in [("trip-1", "Lisbon", 80), ("trip-2", "Tokyo", 900)] {
        let input = (booking.to_owned(), city.to_owned(), euros);
        let run = engine.start_with(Trip, input, WorkflowOptions::with_id(booking)).await?;
        println!("{:?}\n", run.await);
    }
    Ok(())
}
