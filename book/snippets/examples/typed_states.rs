//! A saga with a state type, and a page that matches on it.

use serde::{Deserialize, Serialize};
use typed_sagas::prelude::*;
use typed_sagas::{Page, RunQuery};

#[step(compensable(undo = release_seat), idempotent)]
pub async fn reserve_seat(_cx: &StepCx) -> Result<u32, PlainFailure> {
    Ok(17)
}

pub async fn release_seat(_cx: &UndoCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[step(irreversible, idempotent)]
pub async fn confirm(_cx: &StepCx, seat: Done<reserve_seat>) -> Result<String, PlainFailure> {
    Ok(format!("ticket for seat {}", *seat))
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Approval;

// ANCHOR: saga
#[saga(version = 1, owner = "travel", state = TripState)]
pub async fn trip(cx: &mut Saga) -> Result<String, PlainFailure> {
    let seat = reserve_seat(cx).await?;
    signal::<Approval>(cx).forever().await;
    Ok(confirm(cx, seat).await?.into_inner())
}
// ANCHOR_END: saga

pub async fn describe(run: &Handle<trip>) -> Result<String, ClientError> {
    // ANCHOR: describe
    let text = match run.state().await? {
        TripState::Starting(_) | TripState::ReserveSeat(_) => "reserving your seat".to_owned(),
        TripState::WaitForApproval(_) => "waiting for your manager".to_owned(),
        TripState::Confirm(_) => "issuing your ticket".to_owned(),
        TripState::Completed(ticket) => ticket,
        TripState::Refused(error) => format!("not booked: {error}"),
        TripState::Unwinding | TripState::Cancelled(_) => "not booked".to_owned(),
        TripState::InReview | TripState::OtherVersion | TripState::Abandoned { .. } => "please call us".to_owned(),
    };
    // ANCHOR_END: describe
    Ok(text)
}

pub async fn decide(run: &Handle<trip>, is_approved: bool) -> Result<(), ClientError> {
    // ANCHOR: act
    match run.state().await? {
        TripState::WaitForApproval(trip) if is_approved => trip.send(Approval).await?,
        TripState::WaitForApproval(trip) => trip.cancel("anna", "too expensive").await?,
        _ => {} // there is nothing to decide
    }
    // ANCHOR_END: act
    Ok(())
}

pub async fn to_approve(client: &Client) -> Result<Vec<String>, ClientError> {
    // ANCHOR: list
    let waiting = client.runs_in_state(TripStateKind::WaitForApproval, RunQuery::default(), Page::first(50)).await?;
    // ANCHOR_END: list
    Ok(waiting.into_iter().map(|row| row.key).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;

    #[tokio::test(start_paused = true)]
    async fn a_page_follows_two_trips() -> Result<(), Box<dyn std::error::Error>> {
        let engine = Engine::builder(Arc::new(MemoryStore::new()), ()).saga::<trip>().start().await?;
        for (key, is_approved, expected) in [("a", true, "ticket for seat 17"), ("b", false, "not booked")] {
            let run = engine.start(trip()).key(key).await?;
            tokio::time::sleep(seconds(1)).await;
            assert_eq!(describe(&run).await?, "waiting for your manager");
            assert_eq!(to_approve(&engine).await?, [key]);
            decide(&run, is_approved).await?;
            let _ = run.outcome().await?;
            assert_eq!(describe(&run).await?, expected);
        }
        Ok(())
    }
}
