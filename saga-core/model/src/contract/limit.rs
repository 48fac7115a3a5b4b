//! Concurrency and rate limits for calls to a remote service. The engine enforces them.

use crate::micros;
use core::fmt;
use core::time::Duration;
use serde::{Deserialize, Serialize};

/// A limit that is shared by all steps that declare it, across all workers of a store: `#[step(.., limit = BANK)]`.
///
/// ```
/// # use saga_model::contract::{Limit, duration::seconds};
///
/// pub const BANK: Limit = Limit::named("bank").max_concurrent(10).rate(100, seconds(1));
/// ```
///
#[doc = include_str!("../docs/limit.md")]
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

/// The concurrency and the rate of a [`Limit`], without its name. An operator can replace them at run time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LimitSize {
    max_concurrent: Option<u32>,
    rate: Option<Rate>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Rate {
    attempts: u32,
    #[serde(rename = "period_micros", with = "micros")]
    period: Duration,
}

impl LimitSize {
    /// Creates a size from the arguments of [`Limit::max_concurrent`] and [`Limit::rate`]. At least one is required.
    pub fn new(max_concurrent: Option<u32>, rate: Option<(u32, Duration)>) -> LimitSize {
        LimitSize { max_concurrent, rate: rate.map(|(attempts, period)| Rate { attempts, period }) }
    }

    /// Returns the most attempts in flight.
    pub fn max_concurrent(self) -> Option<u32> {
        self.max_concurrent
    }

    /// Returns the most attempts in a period, and that period.
    pub fn rate(self) -> Option<(u32, Duration)> {
        self.rate.map(|rate| (rate.attempts, rate.period))
    }

    /// Returns the limit with this size and name.
    #[doc(hidden)]
    pub fn of(self, name: &'static str) -> Limit {
        Limit { name, max_concurrent: self.max_concurrent, rate: self.rate() }
    }

    /// Returns the reason why the size is invalid.
    #[doc(hidden)]
    pub fn flaw(self) -> Option<&'static str> {
        self.of("any").flaw()
    }
}

impl From<Limit> for LimitSize {
    fn from(limit: Limit) -> LimitSize {
        LimitSize::new(limit.max_concurrent, limit.rate)
    }
}

/// Formats as `10 at once and 100 per 1s`.
impl fmt::Display for LimitSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let concurrency = self.max_concurrent.map(|attempts| format!("{attempts} at once"));
        let rate = self.rate().map(|(attempts, period)| format!("{attempts} per {}", exact(period)));
        f.write_str(&Vec::from_iter(concurrency.into_iter().chain(rate)).join(" and "))
    }
}

/// Formats a period in the largest unit that divides it.
fn exact(period: Duration) -> String {
    for (unit, seconds) in [("d", 86_400_u128), ("h", 3_600), ("m", 60)] {
        if period.as_nanos().is_multiple_of(seconds * 1_000_000_000) {
            return format!("{}{unit}", u128::from(period.as_secs()) / seconds);
        }
    }
    format!("{period:?}")
}
