//! Retry policies with exponential backoff.
//!
//! The random value for the jitter is an argument, so that decisions are reproducible.

use core::ops::RangeInclusive;
use core::time::Duration;

/// A retry policy: a limited number of attempts, with capped exponential backoff and optional jitter.
#[derive(Debug, Clone, Copy, PartialEq)]
#[doc(alias("RetryPolicy", "backoff"))]
pub struct Retry {
    /// The total number of attempts, including the first. At least 1.
    pub times: u32,
    /// The delay before the second attempt.
    pub base: Duration,
    /// The multiplier for each further delay. At least 1.
    pub factor: f64,
    /// The longest delay.
    pub cap: Duration,
    /// Whether each delay is randomly shortened by up to half, so that runs do not all retry at the same time.
    pub jitter: bool,
}

/// The field that makes a retry policy invalid.
#[derive(Debug, Clone, Copy)]
#[allow(missing_docs, reason = "the variants name the fields")]
pub enum RetryFlaw {
    Times,
    Factor,
    Base,
    Cap,
}

impl RetryFlaw {
    pub(super) const fn message(self) -> &'static str {
        match self {
            RetryFlaw::Times => {
                "this policy allows no attempt\nhelp: `max_attempts` counts the first one too, so set it to 1 or more"
            }
            RetryFlaw::Factor => "the `factor` of this policy is out of range\nhelp: use a number from 1 to 1000",
            RetryFlaw::Base => {
                "the `initial_interval` of this policy is zero\nhelp: set it above zero, so that there is a pause between attempts"
            }
            RetryFlaw::Cap => {
                "the `max_interval` of this policy is shorter than its `initial_interval`\nhelp: set `max_interval` too"
            }
        }
    }
}

impl Retry {
    /// A single attempt, without retries.
    pub const ONCE: Retry = Retry { times: 1, jitter: false, ..Retry::DEFAULT };

    /// 5 attempts, 200 ms doubling up to 30 s, with jitter. It gives up after 1.5 to 3 seconds.
    ///
    /// It is the policy of steps under `Defaults::V0`, and supplies the fields that a step's `retry(..)` omits.
    pub const DEFAULT: Retry =
        Retry { times: 5, base: Duration::from_millis(200), factor: 2.0, cap: Duration::from_secs(30), jitter: true };

    /// 8 attempts, 200 ms doubling up to 60 s, with jitter. It gives up after 13 to 25 seconds.
    ///
    /// It is the policy of undos under `Defaults::V0`, and supplies the fields that an undo's `retry(..)` omits.
    pub const DEFAULT_UNDO: Retry = Retry { times: 8, cap: Duration::from_secs(60), ..Retry::DEFAULT };

    /// A policy that outlasts an outage of an hour: 35 attempts, 1 s doubling up to 5 minutes, with jitter.
    ///
    /// It gives up after 67 to 134 minutes, long before a typical service forgets an idempotency key.
    pub const PATIENT: Retry =
        Retry { times: 35, base: Duration::from_secs(1), factor: 2.0, cap: Duration::from_secs(300), jitter: true };

    /// Creates a policy with unlimited attempts, and delays that double from `base` up to `cap`.
    pub const fn doubling(base: Duration, cap: Duration) -> Retry {
        let base = if base.as_nanos() > cap.as_nanos() { cap } else { base };
        Retry { times: u32::MAX, base, factor: 2.0, cap, jitter: false }
    }

    /// Sets the total number of attempts, including the first: `Retry::DEFAULT.max_attempts(3)`.
    #[must_use]
    pub const fn max_attempts(self, attempts: u32) -> Retry {
        Retry { times: attempts, ..self }
    }

    /// Sets the delay before the second attempt.
    #[must_use]
    pub const fn initial_interval(self, delay: Duration) -> Retry {
        Retry { base: delay, ..self }
    }

    /// Sets the multiplier for each further delay.
    #[must_use]
    pub const fn factor(self, factor: f64) -> Retry {
        Retry { factor, ..self }
    }

    /// Sets the longest delay.
    #[must_use]
    pub const fn max_interval(self, delay: Duration) -> Retry {
        Retry { cap: delay, ..self }
    }

    /// Sets whether each delay is randomly shortened by up to half.
    #[must_use]
    pub const fn jitter(self, jitter: bool) -> Retry {
        Retry { jitter, ..self }
    }

    /// Fails compilation if the policy of `retry = CONSTANT` is invalid. Used by generated code.
    #[doc(hidden)]
    #[track_caller]
    pub const fn check(self) {
        if let Some(flaw) = self.flaw() {
            super::fail_compilation(flaw.message());
        }
    }

    /// Returns the first field that is out of range.
    #[doc(hidden)]
    pub const fn flaw(self) -> Option<RetryFlaw> {
        Some(if self.times == 0 {
            RetryFlaw::Times
        } else if !(self.factor >= 1.0 && self.factor <= 1_000.0) {
            RetryFlaw::Factor
        } else if self.base.is_zero() {
            RetryFlaw::Base
        } else if self.times > 1 && self.base.as_nanos() > self.cap.as_nanos() {
            RetryFlaw::Cap
        } else {
            return None;
        })
    }

    /// Returns whether another attempt is allowed after `made` attempts.
    pub const fn allows_another(&self, made: u32) -> bool {
        made < self.times
    }

    /// Returns how long the policy lasts: the shortest and the longest sum of its delays, which differ by the jitter.
    ///
    /// An outage that is shorter than the start of the range cannot exhaust the policy. The time that the attempts
    /// themselves take is not included. The result saturates at `Duration::MAX`.
    pub fn total_delay(&self) -> RangeInclusive<Duration> {
        let base = self.base.as_secs_f64();
        let cap = self.cap.max(self.base).as_secs_f64();
        let factor = self.factor.max(1.0);
        let delays = f64::from(self.times.saturating_sub(1));
        let seconds = if factor == 1.0 || self.base.is_zero() {
            base * delays
        } else {
            // A geometric series up to the cap. A loop could take billions of iterations.
            let growing = (cap / base).log(factor).ceil().min(delays);
            base * (factor.powf(growing) - 1.0) / (factor - 1.0) + cap * (delays - growing)
        };
        let longest = Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX);
        let shortest = if self.jitter { longest / 2 } else { longest };
        shortest..=longest
    }

    /// Returns the delay after attempt number `made` (1 for the first). `random`, in `0.0..=1.0`, sets the jitter.
    ///
    /// The delay saturates at the cap, and is zero only if the base is zero. It cannot overflow or panic, so the
    /// backoff cannot turn into a busy loop as it did in aws-sdk-java#874.
    pub fn delay(&self, made: u32, random: f64) -> Duration {
        let exponent = f64::from(made.saturating_sub(1));
        let grown = self.base.as_secs_f64() * self.factor.max(1.0).powf(exponent);
        let cap = self.cap.max(self.base);
        let full = if grown.is_finite() && grown < cap.as_secs_f64() {
            Duration::try_from_secs_f64(grown).unwrap_or(cap).clamp(self.base, cap)
        } else {
            cap
        };
        if !self.jitter {
            return full;
        }
        // An `f64` has 53 bits of precision, so for a very long delay the product can round up or be out of range.
        let shortened = full.as_secs_f64() * (1.0 - 0.5 * random.clamp(0.0, 1.0));
        Duration::try_from_secs_f64(shortened).unwrap_or(full).clamp(full / 2, full)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn delay_grows_and_stays_between_base_and_cap(
            base in 1u64..86_400_000_000_000, factor in 1.0f64..10.0, cap in 0u64..3_153_600_000,
            made in prop_oneof![1u32..10_000, Just(u32::MAX)],
        ) {
            let base = Duration::from_nanos(base);
            let cap = Duration::from_secs(cap).max(base);
            let retry = Retry { times: 3, base, factor, cap, jitter: false };
            let delay = retry.delay(made, 0.0);
            prop_assert!(delay >= base && delay <= cap, "{delay:?} outside {base:?}..={cap:?}");
            prop_assert!(retry.delay(made.saturating_add(1), 0.0) >= delay);
        }

        #[test]
        fn total_delay_is_the_sum_of_the_delays(
            times in 1u32..200, base in 0u64..100_000, cap in 0u64..10_000_000, jitter in any::<bool>(),
            factor in prop_oneof![Just(1.0), Just(2.0), 1.001f64..1_000.0],
        ) {
            let base = Duration::from_millis(base + 1);
            let retry = Retry { times, base, factor, cap: Duration::from_millis(cap), jitter };
            let sum = |random| (1..times).map(|made| retry.delay(made, random)).sum::<Duration>();
            let (shortest, longest) = retry.total_delay().into_inner();
            prop_assert!(shortest.abs_diff(sum(1.0)).max(longest.abs_diff(sum(0.0))) < Duration::from_millis(1));
        }

        #[test]
        fn jitter_shortens_by_at_most_half(made in 1u32..100, random in 0.0f64..=1.0) {
            let jittered = Retry::DEFAULT.delay(made, random);
            let full = Retry { jitter: false, ..Retry::DEFAULT }.delay(made, random);
            prop_assert!(jittered <= full && jittered >= full / 2);
        }
    }
}
