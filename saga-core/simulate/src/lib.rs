//! The simulator of typed-sagas: runs a saga under every fault schedule up to a bound, and checks invariants.
//!
//! This crate is internal: its API can change in any release. Use `typed-sagas`, which re-exports the stable part.
//!
//! # How it works
//!
//! The real engine runs on the memory store, in virtual time. Each commit, step attempt and wait is a *choice point* (a
//! "place" in messages) with several options. The first option is the happy path. A *schedule* lists the choice points
//! at which an execution takes another option, so it reproduces that execution exactly. An option can be a fault, or an
//! *event*: an action by an operator, another run, a deploy or a *provider* (the remote service that a step calls).
//!
//! `exploration` searches the schedules, starting with the fewest faults, and prunes those that reach an explored state
//! (`state_hash`). `driver` executes one schedule. `store` and `fault_injector` intercept commits and attempts, and ask
//! the `chooser` which option to take. `real_step` runs the user's own code, whose requests pass through `network`.
//! `invariants` compares the journals with the effects in the [`World`]. In a test with a real
//! database and real clients, `real_env_attempt` takes the place of `real_step`, and `real_env` that of `network`.

mod backups;
mod builder;
mod choice;
mod chooser;
mod context;
mod coverage;
mod drain;
mod driver;
mod events;
mod executed;
mod exploration;
mod fault_injector;
mod fleet;
mod invariants;
mod local_error;
mod long_retries;
mod long_steps;
mod names;
mod network;
mod notation;
mod other_store;
mod pace;
mod provider;
mod real_env;
mod real_env_attempt;
mod real_env_reduction;
mod real_env_test;
mod real_env_validity;
mod real_step;
mod record;
mod reduction;
mod registration;
mod report;
mod resources;
mod restore_search;
mod runs;
mod sagas;
#[cfg(feature = "schedules")]
mod scheduled_start;
mod search;
mod second_run;
mod setup;
mod state_graph;
mod state_hash;
mod store;
mod trace;
mod transactional_start;
mod world;

pub use builder::{Explore, explore};
pub use choice::Choice;
pub use choice::event::Event;
pub use invariants::base::End;
pub use network::fake::Fault;
pub use real_env::network::Network;
pub use report::{Counterexample, Summary};
pub use world::World;
