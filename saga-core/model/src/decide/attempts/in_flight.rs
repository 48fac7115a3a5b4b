//! The bound on the attempts of one step that a run has in flight, under [`Defaults::V1`].
//!
//! An `all!` without `at most` starts all its branches at once, and 4,000 requests would use up a worker's sockets.
//!
//! - The bound delays attempts, not branches. The body makes the same calls with or without it, so any worker can
//!   replay the run, and a branch that waits for a signal, a timer or a child takes no room.
//! - A call waits only for attempts in flight, which end by their timeout at the latest. It cannot wait for ever.
//! - Each step has its own bound, so that a wide fan-out does not hold up the other steps of its run.

use crate::contract::Defaults;
use crate::decide::{BodyState, Situation};

/// The bound, unless the body has declared a larger one.
const DEFAULT_BOUND: usize = 128;

/// Returns whether another attempt of this step has to wait until one of those in flight has ended.
pub(crate) fn is_full(at: &Situation<'_>, step: &str) -> bool {
    let has_own_limit = at.permits.limited.contains(&step);
    if at.retries.version() < Defaults::V1 || has_own_limit {
        return false;
    }
    let declared = match at.body {
        BodyState::Pending(pending) => pending.fan_outs().largest_bound(),
        _ => 0,
    };
    at.run.running_count_of(step) >= DEFAULT_BOUND.max(declared)
}
