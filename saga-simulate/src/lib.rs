//! The simulator of typed-sagas: runs a saga under every fault schedule up to a bound, and checks invariants.
//!
//! This crate is internal: its API can change in any release. Use `typed-sagas`, which re-exports the stable part.

mod alike;
mod caller;
mod cast;
mod choice;
mod coverage;
mod declarations;
mod director;
mod drive;
mod event;
mod events;
mod exploration;
mod explore;
mod fault_injector;
mod fleet;
mod invariants;
mod other_store;
mod pace;
mod record;
mod reduction;
mod report;
mod runs;
#[cfg(feature = "schedules")]
mod scheduled;
mod setup;
mod stage;
mod store;
mod verdict;
mod walk;
mod ways;
mod world;

pub use choice::Choice;
pub use event::Event;
pub use explore::{Explore, explore};
pub use report::{Counterexample, Summary};
pub use verdict::End;
pub use world::World;
