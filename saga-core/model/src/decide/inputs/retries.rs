//! The effective retry policies of a step, its undo and its check.
//!
//! A policy that the step declares always applies. Otherwise the version of the engine's defaults decides:
//!
//! | | `V0` | `V1` |
//! | --- | --- | --- |
//! | a step | `default_retry`, or [`Retry::DEFAULT`] | `default_retry`, or almost a day |
//! | a step that can simply fail | the same | `default_retry`, or [`Retry::PATIENT`] |
//! | an undo or a check | the policy of steps cut to a day, or its built-in policy if that is longer | almost a day |

use crate::contract::duration::days;
use crate::contract::{Breaker, DEFAULT_CHECKS, DEFAULT_MEMORY, Defaults, Retry, StepContract, Verification};
use crate::journal::{Phase, Run};
use crate::run::CallNumber;
use std::time::Duration;

/// The most attempts that an undo or a check gets without declaring them. The journal limit does not stop them.
const MAX_UNDECLARED_ATTEMPTS: u32 = 1_000;

/// Returns whether a failed undo or check gets another attempt.
///
/// A service answers every refund with "retry after an hour". Such postponed attempts do not count against `policy`,
/// but they have limits of their own, because only a review tells a person that the effect is still there.
pub(crate) fn allows_retry(run: &Run, policy: Retry, call: CallNumber, phase: Phase) -> bool {
    let failures = run.step(call).map_or(0, |step| step.attempts(phase).failed);
    let (postponements, postponed_for) = run.postponements(call, phase);
    let is_postponed_too_long = postponements >= MAX_UNDECLARED_ATTEMPTS || postponed_for >= DEFAULT_MEMORY;
    policy.allows_another(failures) && !is_postponed_too_long
}

/// The policy of [`Defaults::V1`] for everything that is safe to repeat. Its delays add up to almost a day.
const LASTING: Retry = Retry::PATIENT.max_attempts(296);

/// The retry policies of the steps, undos and checks that declare none.
///
/// The policies follow from `version` and `configured`. They are stored because every attempt needs them, and
/// deriving one under `V0` can sum the delays of a thousand policies.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct RetryDefaults {
    version: Defaults,
    /// The policy that `default_retry` has set.
    configured: Option<Retry>,
    step: Retry,
    undo: Retry,
    check: Retry,
}

impl Default for RetryDefaults {
    fn default() -> Self {
        RetryDefaults::BUILT_IN
    }
}

impl RetryDefaults {
    /// The defaults of an engine that sets none.
    pub const BUILT_IN: RetryDefaults = RetryDefaults {
        version: Defaults::V0,
        configured: None,
        step: Retry::DEFAULT,
        undo: Retry::DEFAULT_UNDO,
        check: DEFAULT_CHECKS,
    };

    /// Creates the defaults of an engine. `configured` is the policy of `default_retry`, which replaces that of steps.
    pub fn new(version: Defaults, configured: Option<Retry>) -> RetryDefaults {
        if version >= Defaults::V1 {
            let step = configured.unwrap_or(LASTING);
            RetryDefaults { version, configured, step, undo: LASTING, check: LASTING }
        } else {
            let step = configured.unwrap_or(Retry::DEFAULT);
            let inherited = within_a_day(step);
            let undo = longer_of(inherited, Retry::DEFAULT_UNDO);
            let check = longer_of(inherited, DEFAULT_CHECKS);
            RetryDefaults { version, configured, step, undo, check }
        }
    }

    /// Returns the version of the engine's defaults.
    pub fn version(&self) -> Defaults {
        self.version
    }

    /// Returns the policy that `default_retry` has set.
    pub fn configured(&self) -> Option<Retry> {
        self.configured
    }

    /// Returns the policy for undeclared attempts of this phase.
    pub fn of(&self, phase: Phase) -> Retry {
        match phase {
            Phase::Forward => self.step,
            Phase::Undo => self.undo,
            Phase::Check => self.check,
        }
    }

    /// Returns these defaults with at most this many attempts in each policy, for the simulator.
    pub fn cut_to(self, attempts: u32) -> RetryDefaults {
        let cut = |policy: Retry| policy.max_attempts(policy.times.min(attempts));
        let defaults = RetryDefaults::new(self.version, self.configured.map(cut));
        RetryDefaults { step: cut(defaults.step), undo: cut(defaults.undo), check: cut(defaults.check), ..defaults }
    }

    /// Returns the effective policy for the attempts of a step, its undo or its check.
    pub fn policy(&self, contract: &StepContract, phase: Phase) -> Retry {
        if phase == Phase::Check && contract.verification.is_none() {
            return self.policy(contract, Phase::Forward);
        }
        declared_policy(contract, phase).unwrap_or(self.of(phase))
    }

    /// Returns the policy of a step that has had no effect, and may return its error to the body.
    ///
    /// A booking cannot connect, because its service is down. Failing is a safe way out that needs no person, so `V1`
    /// takes it after an hour or two, and not after the day for which it puts off a review.
    pub(crate) fn policy_before_failing(&self, contract: &StepContract) -> Retry {
        let is_chosen_by_user = self.configured.is_some() || declared_policy(contract, Phase::Forward).is_some();
        if self.version >= Defaults::V1 && !is_chosen_by_user {
            Retry::PATIENT
        } else {
            self.policy(contract, Phase::Forward)
        }
    }

    /// Returns the time for which a call waits at an open breaker before a review opens.
    pub(crate) fn max_wait(&self, breaker: Breaker) -> Duration {
        if self.version >= Defaults::V1 && !breaker.declares_max_wait() { days(1) } else { breaker.max_wait }
    }

    /// Returns the contract with its effective policies.
    pub fn apply(&self, contract: &StepContract) -> StepContract {
        let check = |verification| Verification { retry: self.policy(contract, Phase::Check), ..verification };
        StepContract {
            retry: self.policy(contract, Phase::Forward),
            undo_retry: self.policy(contract, Phase::Undo),
            verification: contract.verification.map(check),
            ..*contract
        }
    }
}

/// Shortens the policy of steps for undos and checks, which inherit it under `V0`.
///
/// They give up within a day, because only then does a review tell a person about the effect.
fn within_a_day(step: Retry) -> Option<Retry> {
    let most_attempts = step.times.min(MAX_UNDECLARED_ATTEMPTS);
    let mut longest_first = (1..=most_attempts).rev().map(|times| Retry { times, ..step });
    longest_first.find(|policy| *policy.total_delay().end() <= DEFAULT_MEMORY)
}

/// Returns the policy whose delays add up to more.
fn longer_of(inherited: Option<Retry>, built_in: Retry) -> Retry {
    match inherited {
        Some(inherited) if inherited.total_delay().end() > built_in.total_delay().end() => inherited,
        _ => built_in,
    }
}

/// Returns the policy that the step's author or `step_policy` has given to this phase.
fn declared_policy(contract: &StepContract, phase: Phase) -> Option<Retry> {
    let flags = contract.declared_retries();
    let (policy, has_flag) = match phase {
        Phase::Forward => (contract.retry, flags.step),
        Phase::Undo => (contract.undo_retry, flags.undo),
        Phase::Check => (contract.verification?.retry, flags.check),
    };
    // A contract that is written as a struct literal has no flags. Its policy counts as declared if it differs from the
    // built-in one.
    let is_declared = has_flag || policy != RetryDefaults::BUILT_IN.of(phase);
    if is_declared { Some(policy) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::contract::duration::{hours, minutes, seconds};

    fn configured(step: Retry) -> RetryDefaults {
        RetryDefaults::new(Defaults::V0, Some(step))
    }

    #[test]
    fn the_lasting_policy_ends_within_a_day() {
        let (shortest, longest) = LASTING.total_delay().into_inner();
        assert!(shortest > hours(12) - minutes(1) && longest <= days(1), "{shortest:?} to {longest:?}");
    }

    #[test]
    fn undos_and_checks_take_the_longer_policy() {
        let policies = |step| [Phase::Undo, Phase::Check].map(|phase| configured(step).of(phase));
        let short = Retry::PATIENT.max_attempts(8);
        assert_eq!(policies(Retry::ONCE), [Retry::DEFAULT_UNDO, DEFAULT_CHECKS]);
        assert_eq!(policies(short), [short, DEFAULT_CHECKS]);
        assert_eq!(policies(Retry::PATIENT), [Retry::PATIENT; 2]);
        assert_eq!(policies(Retry::DEFAULT), [Retry::DEFAULT_UNDO, DEFAULT_CHECKS]);
    }

    #[test]
    fn an_undo_gives_up_under_an_endless_default() {
        let attempts = |delay| configured(Retry::doubling(delay, delay)).of(Phase::Undo).times;
        assert_eq!((attempts(seconds(1)), attempts(hours(1))), (1_000, 25));
    }

    #[test]
    fn a_declared_policy_is_kept() {
        let (defaults, plain) = (configured(Retry::PATIENT), StepContract::read("ci-ab 003 0000 pay  shop"));
        let verification = Some(Verification { settle: minutes(1), retry: DEFAULT_CHECKS });
        let plain = StepContract { verification, ..plain };
        let times =
            |contract| [Phase::Forward, Phase::Undo, Phase::Check].map(|phase| defaults.policy(&contract, phase).times);
        assert_eq!(times(plain.with_declared_retries(true, false, false)), [5, 35, 35]);
        assert_eq!(times(plain.with_declared_retries(false, true, false)), [35, 8, 35]);
        assert_eq!(times(plain.with_declared_retries(false, false, true)), [35, 35, 20]);
        assert_eq!(times(StepContract { retry: Retry::ONCE, ..plain }), [1, 35, 35]);
    }
}
