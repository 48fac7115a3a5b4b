//! The time budget and the report of a worker or a relay that does what is due, and then returns.

use saga_model::contract::duration::LONGEST;
use std::time::Duration;
use tokio::time::Instant;

/// The time to store the start of the last call, and again the time to store its result.
const COMMIT_TIME: Duration = Duration::from_secs(1);

/// The least time during which calls can start. Without it, every invocation could end before it has done anything.
const MIN_WORKING_TIME: Duration = Duration::from_secs(3);

/// The result of `EngineBuilder::run_due` and of [`Relay::deliver_due`](crate::outbox::Relay::deliver_due).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct DueReport {
    /// The time after which to call again. It is zero if work is due already, and `None` if no work waits for a time.
    ///
    /// It is at most 30 seconds while there is work whose time the store does not know, such as a run in the queue of a
    /// limit. It cannot foresee a start, a signal, a cancel or an operator's action, so call again after those too.
    pub next_due_in: Option<Duration>,
}

impl DueReport {
    /// The value of [`DueReport::next_due_in`] for work whose time the store does not know.
    #[doc(hidden)]
    pub const RECHECK: Duration = Duration::from_secs(30);

    #[doc(hidden)]
    pub fn new(next_due_in: Option<Duration>) -> DueReport {
        DueReport { next_due_in }
    }

    /// Returns whether work is due already, usually because the budget ran out.
    pub fn has_due_work(&self) -> bool {
        self.next_due_in == Some(Duration::ZERO)
    }
}

/// The deadlines of one invocation. They leave each call, such as an attempt or a delivery, its whole timeout.
#[derive(Debug, Clone, Copy)]
pub struct Budget {
    /// No call starts after this time.
    pub last_start: Instant,
    /// Every call has ended by this time.
    pub last_result: Instant,
    /// The invocation returns by this time.
    pub end: Instant,
}

impl Budget {
    /// Returns the shortest budget for calls with this timeout.
    pub fn minimum(timeout: Duration) -> Duration {
        timeout.saturating_add(MIN_WORKING_TIME + 2 * COMMIT_TIME)
    }

    /// Starts a budget for calls whose longest timeout is `timeout`. Returns `None` if `length` is below the minimum.
    pub fn start(length: Duration, timeout: Duration) -> Option<Budget> {
        let length = length.min(LONGEST);
        if length < Budget::minimum(timeout) {
            return None;
        }
        let end = Instant::now() + length;
        let last_result = end - COMMIT_TIME;
        Some(Budget { last_start: last_result - timeout - COMMIT_TIME, last_result, end })
    }
}
