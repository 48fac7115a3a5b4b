//! The errors, signals, limits and simulated services that the generated code uses.
#![allow(unused_imports, dead_code, unreachable_pub, reason = "a small sample does not use everything")]

pub use saga_core::simulate::{Explore, World, explore};
pub use saga_core::time::{days, hours, minutes, seconds};
pub use saga_core::*;
pub use saga_sqlite::{SqliteStore, SqliteTransaction};
use serde::{Deserialize, Serialize};

pub const ONE_AT_ONCE: Limit = Limit::named("one at once").max_concurrent(1);
pub const ONE_A_MINUTE: Limit = Limit::named("one a minute").rate(1, minutes(1));
pub const FUSE: Breaker = Breaker::named("fuse").failure_threshold(2).probe_interval(minutes(1)).max_wait(hours(1));

/// The error of every step.
#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[error("declined")]
#[failure(refused)]
pub struct Declined;

/// The error of every saga.
#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum Refusal {
    #[error(transparent)]
    Step(#[from] StepError<Declined>),
    #[error("a child failed")]
    Child,
    #[error("no")]
    No,
}

impl From<StepError<Refusal>> for Refusal {
    fn from(_: StepError<Refusal>) -> Refusal {
        Refusal::Child
    }
}

#[derive(Serialize, Deserialize, Signal)]
pub struct Go;

#[derive(Serialize, Deserialize, Signal)]
#[signal(ask = "editors")]
pub struct Verdict(pub bool);

#[derive(Serialize, Deserialize, Signal)]
#[signal(ask = "editors", approval = "two")]
pub struct Countersign(pub bool);

#[derive(Serialize, Deserialize, Signal)]
#[signal(matching = voter)]
pub struct Vote {
    pub voter: u64,
}

#[derive(Serialize, Deserialize, Signal)]
#[signal(answer = bool)]
pub struct Quote;

/// The signal with `ask`, whose wait opens a review. One version of a saga uses this type, and the other version uses
/// the plain signal in [`unasked`].
pub mod asked {
    #[derive(serde::Serialize, serde::Deserialize, saga_core::Signal)]
    #[signal(ask = "editors")]
    pub struct Consent(pub bool);
}

pub mod unasked {
    #[derive(serde::Serialize, serde::Deserialize, saga_core::Signal)]
    pub struct Consent(pub bool);
}

/// The environment of every worker.
pub struct Services(World);

impl Services {
    pub fn new(world: &World) -> Services {
        Services(world.clone())
    }
}

impl Provides<World> for Services {
    fn provide(&self) -> &World {
        &self.0
    }
}

impl Provides<SqliteStore> for Services {
    fn provide(&self) -> &SqliteStore {
        unreachable!("the simulator replaces a transactional step by its declared output")
    }
}

/// Sends a request to a service that deduplicates by key.
pub fn apply(world: &World, key: &str) -> Result<u64, Declined> {
    world.apply(key);
    Ok(1)
}

/// Sends a request to a service that applies duplicates, but rejects a request that arrives after its undo.
pub fn add(world: &World, key: &str) -> Result<u64, Declined> {
    if !world.holds(key) {
        return apply(world, key);
    }
    world.add(key);
    Ok(1)
}

pub fn revert(cx: &UndoCx<World>) -> Result<(), Declined> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

pub fn find(cx: &StepCx<World>) -> Result<CheckResult<u64>, Declined> {
    Ok(if cx.env().holds(cx.effect_key()) { CheckResult::Applied(1) } else { CheckResult::NotApplied })
}
