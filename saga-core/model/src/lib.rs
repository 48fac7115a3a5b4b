//! The data model of typed-sagas, and the pure function that decides what a run does next.
//!
//! This crate is internal: its API can change in any release. Use `typed-sagas`, which re-exports the stable part.
//!
//! No decision here reads a clock, performs I/O or needs an async runtime, so the engine, the stores, the operator
//! tools and the simulator all share the same logic.
//!
//! | module | contents |
//! | --- | --- |
//! | [`contract`] | the declaration of a step: reversibility, idempotency, retries, limits |
//! | [`definition`] | the control-flow graph of a saga, its fingerprint, and the compile-time checks |
//! | [`journal`] | the entries of a journal, and the fold that turns them into the state of a run |
//! | [`decide`] | the decision function: from a run, its definition and its inbox to the next action |
//! | `paths` | the paths through a definition that explain a journal |
//! | [`position`] | the variant of its saga's state type that a run is in |
//! | [`outage`] | the state of a circuit breaker: when it probes, and how traffic returns |
//! | [`exchange`] | the requests of a saga's body, the answers to them, and step failures |
//! | [`payload`], [`journaled`], [`canonical`], [`value_tree`] | serialized values, and their comparison |
//! | [`shape`] | JSON schemas inferred from types, to validate what operators enter |
//! | [`run`], [`key`] | run IDs, call numbers, timestamps and idempotency keys |
//! | [`identity`] | the identities that stay the same if work is repeated after a restore |
//! | [`recovery`] | the record that a store has lost commits |
//! | [`period`] | the dates and times that people type |
//! | [`participant`] | the deduplication outcomes for services that sagas call |
//! | [`sorted`], [`sparse`] | a compact set and map, for the calls that are open at once |
//! | `schedule` | cron expressions and schedule policies (feature `schedules`) |
//! | `legacy` | the encodings that stored data and released types impose, each in one place |

pub mod canonical;
pub mod contract;
pub mod decide;
pub mod definition;
pub mod escape;
pub mod exchange;
pub mod identity;
pub mod journal;
pub mod journaled;
pub mod key;
mod legacy;
mod micros;
pub mod outage;
pub mod participant;
#[doc(hidden)]
pub mod paths;
pub mod payload;
pub mod period;
pub mod position;
pub mod recovery;
pub mod run;
#[cfg(feature = "schedules")]
pub mod schedule;
pub mod shape;
pub mod sorted;
pub mod sparse;
pub mod value_tree;
