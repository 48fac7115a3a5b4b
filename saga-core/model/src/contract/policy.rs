//! The settings of a step that an application can override, and their checks.

use super::duration::LONGEST;
use super::{Breaker, KeyMemory, Limit, Retry, StepContract, Verification};
use core::time::Duration;

/// Overrides for one step, set with `EngineBuilder::step_policy`. Anything that is not set stays as declared.
///
/// Facts about the remote service cannot be overridden: reversibility, idempotency, `settle`, `ttl` and
/// `expires_after`.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
#[must_use]
pub struct StepPolicy {
    timeout: Option<Duration>,
    total_timeout: Option<Duration>,
    retry: Option<Retry>,
    max_attempts: Option<u32>,
    undo_retry: Option<Retry>,
    check_retry: Option<Retry>,
    #[doc(hidden)]
    pub limit: Option<Limit>,
    #[doc(hidden)]
    pub breaker: Option<Breaker>,
    #[doc(hidden)]
    pub owner: Option<String>,
}

impl StepPolicy {
    /// Sets the timeout of one attempt of the step, its undo or its check.
    ///
    /// Suppose that a step declares 30 seconds, and you set 5. An attempt then ends after 5 seconds, but the service
    /// may still be working on the request. The engine therefore waits as long as under the declared timeout before it
    /// concludes that there is no effect.
    ///
    /// Workers store their timeouts, whether declared or configured. A worker that is already running reads them when
    /// it claims a run with an unanswered attempt. If a deploy lowers a timeout, the workers that start within the next
    /// day still allow for the longer one.
    pub fn timeout(self, timeout: Duration) -> Self {
        StepPolicy { timeout: Some(timeout), ..self }
    }

    /// Sets the time limit for all attempts of the step together. It must be at least the timeout.
    pub fn total_timeout(self, total_timeout: Duration) -> Self {
        StepPolicy { total_timeout: Some(total_timeout), ..self }
    }

    /// Sets the retry policy of the step.
    pub fn retry(self, retry: Retry) -> Self {
        StepPolicy { retry: Some(retry), ..self }
    }

    /// Sets the number of attempts, including the first.
    ///
    /// The delays are those of [`StepPolicy::retry`], or else the declared ones, or else those of [`Retry::DEFAULT`].
    /// They never come from `Defaults::V1`, so `max_attempts(5)` alone gives up within 3 seconds.
    pub fn max_attempts(self, max_attempts: u32) -> Self {
        StepPolicy { max_attempts: Some(max_attempts), ..self }
    }

    /// Sets the retry policy of the step's undo.
    pub fn undo_retry(self, undo_retry: Retry) -> Self {
        StepPolicy { undo_retry: Some(undo_retry), ..self }
    }

    /// Sets the retry policy of the step's check.
    pub fn check_retry(self, check_retry: Retry) -> Self {
        StepPolicy { check_retry: Some(check_retry), ..self }
    }

    /// Puts the step under this limit, instead of the declared one.
    ///
    /// The step keeps its `limit_key` only if this limit has the name of the declared one.
    pub fn limit(self, limit: Limit) -> Self {
        StepPolicy { limit: Some(limit), ..self }
    }

    /// Puts the step under this circuit breaker, instead of the declared one.
    pub fn breaker(self, breaker: Breaker) -> Self {
        StepPolicy { breaker: Some(breaker), ..self }
    }

    /// Sets the owner of the reviews about the step.
    pub fn owner(self, owner: impl Into<String>) -> Self {
        StepPolicy { owner: Some(owner.into()), ..self }
    }

    /// Combines two policies. The values of `later` take precedence.
    #[doc(hidden)]
    pub fn followed_by(self, later: &StepPolicy) -> StepPolicy {
        // A later `retry` also replaces an earlier `max_attempts`.
        let earlier_max_attempts = if later.retry.is_some() { None } else { self.max_attempts };
        StepPolicy {
            timeout: later.timeout.or(self.timeout),
            total_timeout: later.total_timeout.or(self.total_timeout),
            retry: later.retry.or(self.retry),
            max_attempts: later.max_attempts.or(earlier_max_attempts),
            undo_retry: later.undo_retry.or(self.undo_retry),
            check_retry: later.check_retry.or(self.check_retry),
            limit: later.limit.or(self.limit),
            breaker: later.breaker.or(self.breaker),
            owner: later.owner.clone().or(self.owner),
        }
    }

    /// Returns the contract with the timeouts and retries of this policy, or the reason why they do not suit it.
    #[doc(hidden)]
    pub fn apply(&self, declared: &StepContract) -> Result<StepContract, String> {
        let retry = match self.max_attempts {
            Some(times) => Some(Retry { times, ..self.retry.unwrap_or(declared.retry) }),
            None => self.retry,
        };
        self.check_ranges(retry)?;
        let check = |check: Verification| Verification { retry: self.check_retry.unwrap_or(check.retry), ..check };
        let tuned = StepContract {
            timeout: self.timeout.unwrap_or(declared.timeout),
            within: self.total_timeout.or(declared.within),
            retry: retry.unwrap_or(declared.retry),
            undo_retry: self.undo_retry.unwrap_or(declared.undo_retry),
            verification: declared.verification.map(check),
            ..*declared
        };
        let timeout = tuned.timeout;
        if let Some(total) = tuned.within
            && total < timeout
        {
            return Err(format!(
                "its `total_timeout` of {total:?} is shorter than its `timeout` of {timeout:?}\nhelp: raise \
                 `total_timeout`, or lower `timeout`"
            ));
        }
        // The window for a retry is the key's `ttl` minus the timeout, so a raised timeout can close it.
        let retry_window = KeyMemory::of(&tuned).and_then(|key| key.lasts(false));
        if timeout > declared.timeout && retry_window == Some(Duration::ZERO) {
            return Err(format!(
                "the service may forget its key within the `timeout` of {timeout:?}\nhelp: use a `timeout` below \
                 `ttl`, which is {:?}",
                declared.remembered().unwrap_or(super::DEFAULT_MEMORY)
            ));
        }
        let flags = declared.declared_retries();
        Ok(tuned.with_earlier_timeout(declared.timeout).with_declared_retries(
            flags.step || retry.is_some(),
            flags.undo || self.undo_retry.is_some(),
            flags.check || self.check_retry.is_some(),
        ))
    }

    /// Fails if the policy has a setting for a function that none of these versions of the step has.
    #[doc(hidden)]
    pub fn check_applies(&self, versions: &[&StepContract]) -> Result<(), &'static str> {
        if self.undo_retry.is_some() && !versions.iter().any(|step| step.is_compensable()) {
            return Err("it has no undo\nhelp: remove `undo_retry`");
        }
        if self.check_retry.is_some() && versions.iter().all(|step| step.verification.is_none()) {
            return Err("it has no check\nhelp: remove `check_retry`");
        }
        Ok(())
    }

    fn check_ranges(&self, retry: Option<Retry>) -> Result<(), String> {
        for (name, duration) in [("timeout", self.timeout), ("total_timeout", self.total_timeout)] {
            if let Some(duration) = duration.filter(|value| !(Duration::from_micros(1)..=LONGEST).contains(value)) {
                return Err(format!("`{name}` must be 1us to 36500d, but is {duration:?}"));
            }
        }
        if self.max_attempts == Some(0) {
            return Err("`max_attempts` must be at least 1, because it counts the first attempt".to_owned());
        }
        for (name, retry) in [("retry", retry), ("undo_retry", self.undo_retry), ("check_retry", self.check_retry)] {
            if let Some(flaw) = retry.and_then(Retry::flaw) {
                return Err(format!("`{name}`: {}", flaw.message()));
            }
        }
        let flaw = self.limit.and_then(Limit::flaw).or(self.breaker.and_then(Breaker::flaw));
        match flaw {
            Some(flaw) => Err(flaw.to_owned()),
            None => Ok(()),
        }
    }
}
