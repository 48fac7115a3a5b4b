//! What a step promises: its declared reversibility, idempotency and limits.
//!
//! Decides the vocabulary of a promise and whether its numbers are sane. Knows no journal, no store, no clock: a contract
//! is a constant that the macro writes beside the step, and every other room reads.

pub use saga_model::contract::{
    Class, DEFAULT_CHECKS, DEFAULT_MEMORY, DEFAULT_TIMEOUT, Idempotency, Limit, Names, Needs, OnUnknown, Retry,
    Reversibility, StepContract, StepName, Verification,
};

/// Durations as people write them (`"200ms"`, `"7d"`) and the bounds of every duration in a saga.
///
/// Decides which spans of time are accepted. The macro applies the same grammar when it compiles; this one serves
/// configuration and command lines.
pub mod duration {
    pub use saga_model::contract::duration::{DurationError, LONGEST, days, hours, millis, minutes, parse, seconds};
}
