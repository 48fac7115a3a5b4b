//! A program that exercises the code that the macros generate. Each crate in this folder includes it, and imports the
//! library as `super::sagas` from a different dependency name.

use super::sagas::time::days;
use super::sagas::{
    CheckResult, Done, Environment, Failure, Saga, Signal, StepCx, StepError, child, join, saga, signal, sleep, step,
};
use serde::{Deserialize, Serialize};

/// A stub of the remote service.
#[derive(Debug)]
pub struct Airline;

impl Airline {
    fn book(&self, passenger: &str, key: &str) -> String {
        format!("{passenger} {key}")
    }
}

/// The environment of the engine.
#[derive(Debug, Environment)]
pub struct Services {
    /// The service that the steps call.
    pub airline: Airline,
}

/// An error from the airline.
#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum AirlineError {
    /// The flight has no free seat.
    #[failure(refused, code = "full", reference = flight)]
    #[error("flight {flight} is full")]
    Full {
        /// The flight number.
        flight: u32,
    },
}

/// The traveller's confirmation.
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(name = "go")]
pub struct Go;

/// Reserves a seat. The step is both compensable and verifiable.
#[step(compensable(undo = release, needs = output), verifiable(check = find), idempotent(key), retry(max_attempts = 2), timeout = "5s")]
pub async fn reserve(cx: &StepCx<Airline>, flight: u32, passenger: &str) -> Result<String, AirlineError> {
    if flight == 0 { Err(AirlineError::Full { flight }) } else { Ok(cx.env().book(passenger, cx.key())) }
}

/// Undoes `reserve`.
pub async fn release(_: &StepCx<Airline>, _flight: u32, _passenger: &str, _made: &String) -> Result<(), AirlineError> {
    Ok(())
}

/// Checks whether `reserve` took effect.
pub async fn find(_: &StepCx<Airline>, _flight: u32, _passenger: &str) -> Result<CheckResult<String>, AirlineError> {
    Ok(CheckResult::NotApplied)
}

/// Confirms a reserved seat. This is the pivot.
#[step(irreversible, idempotent)]
pub async fn confirm(_: &StepCx<Airline>, seat: Done<reserve>) -> Result<usize, AirlineError> {
    Ok(seat.len())
}

/// A saga that `trip` runs as a child.
#[saga(version = 1, owner = "travel")]
pub async fn hotel(_cx: &mut Saga, nights: u32) -> Result<u32, String> {
    Ok(nights)
}

/// A saga with concurrent steps, a child and waits.
#[saga(version = 1, owner = "travel", deadline = "7d")]
pub async fn trip(cx: &mut Saga, passenger: String) -> Result<usize, StepError<AirlineError>> {
    let (outbound, _inbound) =
        join!(cx, { reserve(cx, 1, &passenger).await }, { reserve(cx, 2, &passenger).await }).await?;
    let _ = child(cx, hotel(2)).await;
    sleep(cx, std::time::Duration::ZERO).await;
    let _: Option<Go> = signal::<Go>(cx).within(days(1)).await;
    Ok(confirm(cx, outbound).await?.into_inner())
}

#[cfg(test)]
mod tests {
    use super::super::sagas::{Engine, RunOutcome, store::MemoryStore};
    use super::*;
    use std::sync::Arc;

    #[tokio::test]
    async fn a_saga_runs_under_any_dependency_name() -> Result<(), Box<dyn std::error::Error>> {
        let builder = Engine::builder(Arc::new(MemoryStore::new()), Services { airline: Airline });
        let engine = builder.saga::<trip>().saga::<hotel>().start().await?;
        let run = engine.start(trip("Ada".to_owned())).await?;
        run.send(Go).await?;
        assert!(matches!(run.outcome().await?, RunOutcome::Completed(1..)));
        Ok(())
    }
}
