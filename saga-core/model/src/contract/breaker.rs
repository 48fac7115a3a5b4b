//! The declaration of a circuit breaker. `outage` has its state, and `decide` its effect on runs.

use super::duration::{hours, seconds};
use core::time::Duration;

/// A circuit breaker that is shared by all steps that declare it, across all workers of a store:
/// `#[step(.., breaker = BANK)]`.
///
/// It opens when their service keeps failing. The steps, their checks and their undos then wait without using attempts,
/// until a probe gets an answer.
///
/// ```
/// # use saga_model::contract::{Breaker, duration::minutes};
/// pub const BANK: Breaker = Breaker::named("bank").max_wait(minutes(30));
/// ```
///
#[doc = include_str!("../docs/breaker.md")]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
#[must_use]
#[doc(alias("circuit_breaker", "CircuitBreaker"))]
pub struct Breaker {
    #[doc(hidden)]
    pub name: &'static str,
    #[doc(hidden)]
    pub failure_threshold: u32,
    #[doc(hidden)]
    pub probe_interval: Duration,
    #[doc(hidden)]
    pub max_wait: Duration,
    declares_max_wait: bool,
}

impl Breaker {
    /// Creates a breaker. Workers and operators identify it by its name.
    pub const fn named(name: &'static str) -> Breaker {
        Breaker {
            name,
            failure_threshold: 5,
            probe_interval: seconds(10),
            max_wait: hours(2),
            declares_max_wait: false,
        }
    }

    /// Opens the breaker after this many consecutive failed attempts on one worker. The default is 5.
    ///
    /// Only transient failures and unknown outcomes count, except for a 429 with `Retry-After`. Any other result ends
    /// the series, unless it is the result of a check. For example, a refusal is an answer from the service.
    ///
    /// The failures before the breaker opens use up attempts, so do not combine it with a short retry policy.
    pub const fn failure_threshold(self, failure_threshold: u32) -> Breaker {
        Breaker { failure_threshold, ..self }
    }

    /// Sets the time between two probes, which are waiting calls that the open breaker lets through. The default is 10
    /// seconds.
    pub const fn probe_interval(self, probe_interval: Duration) -> Breaker {
        Breaker { probe_interval, ..self }
    }

    /// Opens a review for a call that has waited this long. The default is a day under
    /// [`Defaults::V1`](super::Defaults), and otherwise 2 hours. The maximum is a day.
    pub const fn max_wait(self, max_wait: Duration) -> Breaker {
        Breaker { max_wait, declares_max_wait: true, ..self }
    }

    pub(crate) fn declares_max_wait(self) -> bool {
        self.declares_max_wait
    }

    /// Returns the longest time without a probe, while calls are waiting.
    #[doc(hidden)]
    pub fn max_probe_interval(self) -> Duration {
        self.probe_interval.max(self.max_wait / 8)
    }

    /// Fails compilation if the breaker is invalid. Used by generated code.
    #[doc(hidden)]
    #[track_caller]
    pub const fn check(self) {
        if let Some(flaw) = self.flaw() {
            super::fail_compilation(flaw);
        }
    }

    /// Returns the reason why the breaker is invalid.
    #[doc(hidden)]
    pub const fn flaw(self) -> Option<&'static str> {
        Some(if !is_name(self.name) {
            "the name of this breaker is invalid\nhelp: use 1 to 100 ASCII characters without spaces"
        } else if self.failure_threshold == 0 {
            "this breaker would open without a failure\nhelp: use a `failure_threshold` of 1 or more"
        } else if self.probe_interval.as_millis() < 100 {
            "the `probe_interval` of this breaker is too short\nhelp: use 100 ms or more"
        } else if self.max_wait.as_nanos() <= self.probe_interval.as_nanos() || self.max_wait.as_secs() > 86_400 {
            "the `max_wait` of this breaker is out of range\nhelp: make it longer than `probe_interval` and at most one day"
        } else {
            return None;
        })
    }
}

const fn is_name(name: &str) -> bool {
    let mut remaining = name.as_bytes();
    while let [b'!'..=b'~', tail @ ..] = remaining {
        remaining = tail;
    }
    remaining.is_empty() && matches!(name.len(), 1..=100)
}
