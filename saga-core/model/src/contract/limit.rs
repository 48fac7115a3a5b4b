//! Concurrency and rate limits for calls to a remote service. The engine enforces them.

use core::time::Duration;

/// A limit that is shared by all steps that declare it, across all workers of a store: `#[step(.., limit = BANK)]`.
///
/// ```
/// # use saga_model::contract::{Limit, duration::seconds};
///
/// pub const BANK: Limit = Limit::named("bank").max_concurrent(10).rate(100, seconds(1));
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
#[doc(alias("rate_limit", "semaphore"))]
pub struct Limit {
    #[doc(hidden)]
    pub name: &'static str,
    #[doc(hidden)]
    pub max_concurrent: Option<u32>,
    #[doc(hidden)]
    pub rate: Option<(u32, Duration)>,
}

impl Limit {
    /// Creates a limit. Workers identify it by its name.
    pub const fn named(name: &'static str) -> Limit {
        Limit { name, max_concurrent: None, rate: None }
    }

    /// Allows at most this many attempts in flight.
    #[doc(alias = "at_once")]
    pub const fn max_concurrent(self, attempts: u32) -> Limit {
        Limit { max_concurrent: Some(attempts), ..self }
    }

    /// The former name of [`Self::max_concurrent`].
    #[doc(hidden)]
    pub const fn at_once(self, attempts: u32) -> Limit {
        self.max_concurrent(attempts)
    }

    /// Allows at most this many attempts to start in any window of length `within`.
    pub const fn rate(self, attempts: u32, within: Duration) -> Limit {
        Limit { rate: Some((attempts, within)), ..self }
    }

    /// Fails compilation if the limit is invalid. Used by generated code.
    #[doc(hidden)]
    #[track_caller]
    pub const fn check(self) {
        if let Some(flaw) = self.flaw() {
            super::fail_compilation(flaw);
        }
    }

    /// Returns the reason why the limit is invalid.
    #[doc(hidden)]
    pub const fn flaw(self) -> Option<&'static str> {
        Some(if self.name.is_empty() || self.name.len() > 200 {
            "the name of this limit is empty or too long\nhelp: use 1 to 200 bytes"
        } else if self.max_concurrent.is_none() && self.rate.is_none() {
            "this limit has no effect\nhelp: add `.max_concurrent(10)` or `.rate(100, seconds(1))`"
        } else if matches!(self.max_concurrent, Some(0)) || matches!(self.rate, Some((0, _))) {
            "this limit allows no attempts\nhelp: use a number of 1 or more"
        } else if matches!(self.rate, Some((_, within)) if within.is_zero() || within.as_secs() > 86_400) {
            "the window of this rate is out of range\nhelp: make it longer than zero and at most one day"
        } else {
            return None;
        })
    }
}
