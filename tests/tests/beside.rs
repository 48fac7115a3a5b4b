//! Branches that go on side by side, on the real engine.

use crate::fixtures::virtual_store;
use saga_core::time::seconds;
use saga_core::{Engine, RunOutcome, Saga, Settings, Signal, StepCx, StepError, all, join, saga, signal, sleep, step};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// How long each name takes, which are refused, and what happened.
#[derive(Debug, Clone, Default)]
struct FakeAgency(Arc<Mutex<Bookings>>);

#[derive(Debug, Default)]
struct Bookings {
    slow: Vec<(String, u64)>,
    refused: Vec<String>,
    happened: Vec<String>,
    under_way: usize,
    most: usize,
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

    fn happened(&self) -> Vec<String> {
        self.0.lock().unwrap().happened.clone()
    }

    async fn book(&self, name: &str) -> Result<String, Full> {
        let length = {
            let mut bookings = self.0.lock().unwrap();
            bookings.under_way += 1;
            bookings.most = bookings.most.max(bookings.under_way);
            bookings.slow.iter().find(|(slow, _)| slow == name).map_or(0, |(_, length)| *length)
        };
        // A wait of no length would make the runtime look at other tasks now and then.
        if length > 0 {
            tokio::time::sleep(Duration::from_millis(length)).await;
        }
        let mut bookings = self.0.lock().unwrap();
        bookings.under_way -= 1;
        if bookings.refused.iter().any(|refused| refused == name) {
            return Err(Full::Full(name.to_owned()));
        }
        bookings.happened.push(name.to_owned());
        Ok(name.to_uppercase())
    }
}

#[step(compensable(undo = unbook), idempotent)]
async fn book(cx: &StepCx<FakeAgency>, name: &str) -> Result<String, Full> {
    cx.env().book(name).await
}
async fn unbook(cx: &StepCx<FakeAgency>, name: &str, _made: Option<&String>) -> Result<(), Full> {
    cx.env().0.lock().unwrap().happened.push(format!("un{name}"));
    Ok(())
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub struct Paid;

/// Two bookings and a wait beside each other, then one more.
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

/// A seat for each name, two at a time.
#[saga(version = 1, owner = "travel")]
pub async fn seats(cx: &mut Saga, names: Vec<String>) -> Result<Vec<String>, StepError<Full>> {
    let seats = all!(cx, name in &names, at most 2 => { Ok(book(cx, name).await?.into_inner()) }).await?;
    Ok(seats)
}

/// A seat for each name, all at the same moment.
#[saga(version = 1, owner = "travel")]
pub async fn crowd(cx: &mut Saga, names: Vec<String>, rest: bool) -> Result<usize, StepError<Full>> {
    let seats = all!(cx, name in &names, at most 1_200 => {
        if rest {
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
async fn branches_go_on_side_by_side_and_all_outputs_come_back() {
    let agency = FakeAgency::default().slow("flight", 300);
    let engine = engine(&agency).await;
    let run = engine.start(trip("oslo".to_owned())).await.unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    assert_eq!(agency.happened(), ["hotel", "breakfast"], "the slow flight holds nobody up");
    run.send(Paid).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed("FLIGHT HOTEL true oslo".to_owned()));
    assert_eq!(agency.happened(), ["hotel", "breakfast", "flight", "insurance"]);
}

#[tokio::test(start_paused = true)]
async fn a_branch_that_fails_lets_its_siblings_end_and_then_all_is_undone_in_reverse_order_of_completion() {
    let agency = FakeAgency::default().refused("breakfast").slow("flight", 300);
    let engine = engine(&agency).await;
    let run = engine.start(trip("oslo".to_owned())).await.unwrap();
    run.send(Paid).await.unwrap();
    let outcome = run.outcome().await.unwrap();
    assert!(matches!(outcome, RunOutcome::Refused(StepError::Failed(Full::Full(name))) if name == "breakfast"));
    assert_eq!(agency.happened(), ["hotel", "flight", "unflight", "unhotel"]);
}

#[tokio::test(start_paused = true)]
async fn no_more_than_so_many_go_on_at_a_time_and_outputs_keep_the_order_of_the_items() {
    let agency = FakeAgency::default().slow("a", 60).slow("b", 20).slow("c", 20).slow("d", 20);
    let engine = engine(&agency).await;
    let run = engine.start(seats(names(&["a", "b", "c", "d", "e"]))).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(names(&["A", "B", "C", "D", "E"])));
    assert_eq!(agency.0.lock().unwrap().most, 2);
    let none = engine.start(seats(Vec::new())).await.unwrap();
    assert_eq!(none.outcome().await.unwrap(), RunOutcome::Completed(Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn behind_a_failed_item_none_begins() {
    let agency = FakeAgency::default().refused("b").slow("a", 60);
    let engine = engine(&agency).await;
    let run = engine.start(seats(names(&["a", "b", "c", "d"]))).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    assert_eq!(agency.happened(), ["a", "una"]);
}

#[tokio::test(start_paused = true)]
async fn a_cancel_waits_for_what_is_under_way_and_then_all_is_undone() {
    let agency = FakeAgency::default().slow("flight", 200);
    let engine = engine(&agency).await;
    let run = engine.start(trip("oslo".to_owned())).await.unwrap();
    tokio::time::sleep(Duration::from_millis(80)).await;
    let _ = run.cancel("me", "changed my mind").await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Cancelled(_)));
    assert_eq!(agency.happened(), ["hotel", "breakfast", "flight", "unflight", "unbreakfast", "unhotel"]);
}

#[tokio::test(start_paused = true)]
async fn more_outcomes_at_once_than_one_append_may_hold_are_all_kept() {
    for rest in [false, true] {
        let agency = FakeAgency::default();
        let engine = engine(&agency).await;
        let names: Vec<String> = (0..1_200).map(|number| format!("seat {number}")).collect();
        let run = engine.start(crowd(names, rest)).await.unwrap();
        let outcome = tokio::time::timeout(Duration::from_secs(60), run.outcome()).await.unwrap().unwrap();
        assert_eq!(outcome, RunOutcome::Completed(1_200));
        assert_eq!(agency.happened().len(), 1_200, "each effect is sent once");
    }
}
