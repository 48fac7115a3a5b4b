//! Concurrent branches (`join!` and `all!`) on a real engine.

use crate::fixtures::virtual_store;
use saga_core::time::seconds;
use saga_core::{Engine, RunOutcome, Saga, Settings, Signal, StepCx, StepError, all, join, saga, signal, sleep, step};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// A fake booking service with configurable delays and refusals. It logs each booking and undo.
#[derive(Debug, Clone, Default)]
struct FakeAgency(Arc<Mutex<Bookings>>);

#[derive(Debug, Default)]
struct Bookings {
    slow: Vec<(String, u64)>,
    refused: Vec<String>,
    events: Vec<String>,
    in_flight: usize,
    max_in_flight: usize,
}

#[derive(Debug, Clone, PartialEq, thiserror::Error, Serialize, Deserialize, saga_core::Failure)]
pub enum Full {
    #[failure(refused)]
    #[error("{0} is full")]
    Full(String),
}

impl FakeAgency {
    fn slow(self, name: &str, millis: u64) -> FakeAgency {
        self.0.lock().unwrap().slow.push((name.to_owned(), millis));
        self
    }

    fn refused(self, name: &str) -> FakeAgency {
        self.0.lock().unwrap().refused.push(name.to_owned());
        self
    }

    fn events(&self) -> Vec<String> {
        self.0.lock().unwrap().events.clone()
    }

    async fn book(&self, name: &str) -> Result<String, Full> {
        let delay = {
            let mut bookings = self.0.lock().unwrap();
            bookings.in_flight += 1;
            bookings.max_in_flight = bookings.max_in_flight.max(bookings.in_flight);
            bookings.slow.iter().find(|(slow, _)| slow == name).map_or(0, |(_, delay)| *delay)
        };
        // Even a zero-length sleep would sometimes yield to other tasks.
        if delay > 0 {
            tokio::time::sleep(Duration::from_millis(delay)).await;
        }
        let mut bookings = self.0.lock().unwrap();
        bookings.in_flight -= 1;
        if bookings.refused.iter().any(|refused| refused == name) {
            return Err(Full::Full(name.to_owned()));
        }
        bookings.events.push(name.to_owned());
        Ok(name.to_uppercase())
    }
}

#[step(compensable(undo = unbook), idempotent)]
async fn book(cx: &StepCx<FakeAgency>, name: &str) -> Result<String, Full> {
    cx.env().book(name).await
}
async fn unbook(cx: &StepCx<FakeAgency>, name: &str, _made: Option<&String>) -> Result<(), Full> {
    cx.env().0.lock().unwrap().events.push(format!("un{name}"));
    Ok(())
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Paid;

/// Runs two booking branches and a wait concurrently, and then makes one more booking.
#[saga(version = 1, owner = "travel")]
pub async fn trip(cx: &mut Saga, to: String) -> Result<String, StepError<Full>> {
    let (flight, hotel, paid) = join!(
        cx,
        { Ok(book(cx, "flight").await?.into_inner()) },
        {
            let hotel = book(cx, "hotel").await?;
            book(cx, "breakfast").await?;
            Ok(hotel.into_inner())
        },
        { Ok(signal::<Paid>(cx).within(seconds(60)).await.is_some()) },
    )
    .await?;
    book(cx, "insurance").await?;
    Ok(format!("{flight} {hotel} {paid} {to}"))
}

/// Books a seat for each name, two at a time.
#[saga(version = 1, owner = "travel")]
pub async fn seats(cx: &mut Saga, names: Vec<String>) -> Result<Vec<String>, StepError<Full>> {
    let seats = all!(cx, name in &names, at most 2 => { Ok(book(cx, name).await?.into_inner()) }).await?;
    Ok(seats)
}

/// Books a seat for each name, all at once.
#[saga(version = 1, owner = "travel")]
pub async fn crowd(cx: &mut Saga, names: Vec<String>, sleeps_first: bool) -> Result<usize, StepError<Full>> {
    let seats = all!(cx, name in &names, at most 1_200 => {
        if sleeps_first {
            sleep(cx, seconds(1)).await;
        }
        Ok(book(cx, name).await?.into_inner())
    })
    .await?;
    Ok(seats.len())
}

async fn engine(agency: &FakeAgency) -> Engine<FakeAgency> {
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(20);
    let builder = Engine::builder(virtual_store(), agency.clone());
    builder.saga::<trip>().saga::<seats>().saga::<crowd>().settings(settings).start().await.unwrap()
}

fn names(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

#[tokio::test(start_paused = true)]
async fn branches_run_concurrently_and_return_all_outputs() {
    let agency = FakeAgency::default().slow("flight", 300);
    let engine = engine(&agency).await;
    let run = engine.start(trip("oslo".to_owned())).await.unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    assert_eq!(agency.events(), ["hotel", "breakfast"], "the slow flight blocks no other branch");
    run.send(Paid).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed("FLIGHT HOTEL true oslo".to_owned()));
    assert_eq!(agency.events(), ["hotel", "breakfast", "flight", "insurance"]);
}

#[tokio::test(start_paused = true)]
async fn a_failed_branch_awaits_its_siblings_then_undoes_in_reverse_completion_order() {
    let agency = FakeAgency::default().refused("breakfast").slow("flight", 300);
    let engine = engine(&agency).await;
    let run = engine.start(trip("oslo".to_owned())).await.unwrap();
    run.send(Paid).await.unwrap();
    let outcome = run.outcome().await.unwrap();
    assert!(matches!(outcome, RunOutcome::Refused(StepError::Failed(Full::Full(name))) if name == "breakfast"));
    assert_eq!(agency.events(), ["hotel", "flight", "unflight", "unhotel"]);
}

#[tokio::test(start_paused = true)]
async fn at_most_bounds_concurrency_and_outputs_keep_item_order() {
    let agency = FakeAgency::default().slow("a", 60).slow("b", 20).slow("c", 20).slow("d", 20);
    let engine = engine(&agency).await;
    let run = engine.start(seats(names(&["a", "b", "c", "d", "e"]))).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(names(&["A", "B", "C", "D", "E"])));
    assert_eq!(agency.0.lock().unwrap().max_in_flight, 2);
    let none = engine.start(seats(Vec::new())).await.unwrap();
    assert_eq!(none.outcome().await.unwrap(), RunOutcome::Completed(Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn no_item_starts_after_one_has_failed() {
    let agency = FakeAgency::default().refused("b").slow("a", 60);
    let engine = engine(&agency).await;
    let run = engine.start(seats(names(&["a", "b", "c", "d"]))).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    assert_eq!(agency.events(), ["a", "una"]);
}

#[tokio::test(start_paused = true)]
async fn a_cancel_waits_for_steps_in_flight_then_undoes_everything() {
    let agency = FakeAgency::default().slow("flight", 200);
    let engine = engine(&agency).await;
    let run = engine.start(trip("oslo".to_owned())).await.unwrap();
    tokio::time::sleep(Duration::from_millis(80)).await;
    let _ = run.cancel("me", "changed my mind").await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
    assert_eq!(agency.events(), ["hotel", "breakfast", "flight", "unflight", "unbreakfast", "unhotel"]);
}

#[tokio::test(start_paused = true)]
async fn simultaneous_outcomes_beyond_the_append_limit_are_all_stored() {
    for sleeps_first in [false, true] {
        let agency = FakeAgency::default();
        let engine = engine(&agency).await;
        let names: Vec<String> = (0..1_200).map(|number| format!("seat {number}")).collect();
        let run = engine.start(crowd(names, sleeps_first)).await.unwrap();
        let outcome = tokio::time::timeout(Duration::from_secs(60), run.outcome()).await.unwrap().unwrap();
        assert_eq!(outcome, RunOutcome::Completed(1_200));
        assert_eq!(agency.events().len(), 1_200, "each effect is sent once");
    }
}
