//! Circuit breakers as inputs of a decision.
//!
//! A breaker only delays attempts that the other rules allow, and keeps failures from using up a retry policy. Those
//! rules are applied again after the wait, so a breaker never makes an unsafe attempt possible.

mod failures;
mod passes;
mod total_timeout;
mod wait;

pub use crate::decide::inputs::permits::OpenBreaker;
pub use failures::{ServiceFailure, verdict};
pub use passes::demands;
pub(crate) use passes::take_passes;
pub(crate) use total_timeout::total_timeout_start;
pub(crate) use wait::hold_back;
