//! The simulator: runs a saga under every combination of faults up to a bound, and checks its invariants.
//!
//! ```
//! # use saga_core::{Failure, Saga, StepCx, StepError, saga, simulate, step};
//! # use serde::{Deserialize, Serialize};
//! # #[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
//! # pub enum Refused { #[failure(refused)] #[error("refused")] Refused }
//! # #[step(compensable(undo = release), idempotent)]
//! # pub async fn reserve(_cx: &StepCx) -> Result<u64, Refused> { Ok(1) }
//! # pub async fn release(_: &StepCx, _made: Option<&u64>) -> Result<(), Refused> { Ok(()) }
//! # #[saga(version = 1, owner = "support")]
//! # pub async fn order(cx: &mut Saga) -> Result<u64, StepError<Refused>> { Ok(reserve(cx).await?.into_inner()) }
//! let summary = simulate::explore(order).output::<reserve>(|| 7).run().unwrap_or_else(|found| panic!("{found}"));
//! assert!(summary.schedules > 10 && summary.ends.len() > 1, "{summary}");
//! ```
//!
//! The simulator runs the real engine, with its workers and leases, on the memory store. Time is virtual and randomness
//! is deterministic. A crashed worker gets no more responses from its store and steps. Payload codecs and notifiers
//! are left out, because they do not affect what a saga does.
//!
//! [`Explore::real_environment`] runs the steps on a real database and through real clients, under the same faults.
//!
//! [`Explore::everything`] also simulates operators, reports from remote services and competing runs, and
//! [`Explore::deploy_from`] simulates a rolling deploy. They act through the same functions as in production.
//!
#![doc = include_str!("docs/simulate.md")]

pub use saga_simulate::{Choice, Counterexample, End, Event, Explore, Fault, Network, Summary, World, explore};
