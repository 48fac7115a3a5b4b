//! The effective retry policies of a step: its own, or else the engine's defaults.

use crate::contract::{DEFAULT_CHECKS, DEFAULT_MEMORY, Retry, StepContract, Verification};
use crate::journal::{Phase, Run};
use crate::run::CallNumber;

/// The most attempts that an undo or a check gets without declaring them. The journal limit does not stop them.
const MAX_UNDECLARED_ATTEMPTS: u32 = 1_000;

/// Returns whether a failed undo or check gets another attempt.
///
/// An attempt that the remote service postpones does not count against `policy`. Those attempts have their own limits,
/// because only a review tells a person about the effect.
pub(super) fn allows_retry(run: &Run, policy: Retry, call: CallNumber, phase: Phase) -> bool {
    let (postponed, waited) = run.postponements(call, phase);
    let failed = run.step(call).map_or(0, |step| step.attempts(phase).failed);
    policy.allows_another(failed) && postponed < MAX_UNDECLARED_ATTEMPTS && waited < DEFAULT_MEMORY
}

/// The retry policies of the steps, undos and checks that declare none.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct RetryDefaults {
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
    pub const BUILT_IN: RetryDefaults =
        RetryDefaults { step: Retry::DEFAULT, undo: Retry::DEFAULT_UNDO, check: DEFAULT_CHECKS };

    /// Creates the defaults of an engine whose steps use `step`.
    ///
    /// Undos and checks use it too if it lasts longer than their built-in policy. They give up within a day, because
    /// only then does a review tell a person about the effect.
    pub fn new(step: Retry) -> RetryDefaults {
        let longest = |policy: Retry| *policy.total_delay().end();
        let mut shortened = (1..=step.times.min(MAX_UNDECLARED_ATTEMPTS)).rev().map(|times| Retry { times, ..step });
        let inherited = shortened.find(|policy| longest(*policy) <= DEFAULT_MEMORY);
        let longer = |built_in| inherited.filter(|policy| longest(*policy) > longest(built_in)).unwrap_or(built_in);
        RetryDefaults { step, undo: longer(Retry::DEFAULT_UNDO), check: longer(DEFAULT_CHECKS) }
    }

    /// Returns the policy for undeclared attempts of this phase.
    pub fn of(&self, phase: Phase) -> Retry {
        match phase {
            Phase::Forward => self.step,
            Phase::Undo => self.undo,
            Phase::Check => self.check,
        }
    }

    /// Returns the effective policy for the attempts of a step, its undo or its check.
    pub fn policy(&self, contract: &StepContract, phase: Phase) -> Retry {
        let declared = contract.declared_retries();
        let (policy, is_declared) = match (phase, contract.verification) {
            (Phase::Undo, _) => (contract.undo_retry, declared.undo),
            (Phase::Check, Some(verification)) => (verification.retry, declared.check),
            (Phase::Check, None) => return self.policy(contract, Phase::Forward),
            (Phase::Forward, _) => (contract.retry, declared.step),
        };
        // A contract that is written as a struct literal has no flags.
        if is_declared || policy != RetryDefaults::BUILT_IN.of(phase) { policy } else { self.of(phase) }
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::contract::duration::{hours, minutes, seconds};

    #[test]
    fn undos_and_checks_take_the_longer_policy() {
        let policies = |step| [Phase::Undo, Phase::Check].map(|phase| RetryDefaults::new(step).of(phase));
        let short = Retry::PATIENT.max_attempts(8);
        assert_eq!(policies(Retry::ONCE), [Retry::DEFAULT_UNDO, DEFAULT_CHECKS]);
        assert_eq!(policies(short), [short, DEFAULT_CHECKS]);
        assert_eq!(policies(Retry::PATIENT), [Retry::PATIENT; 2]);
        assert_eq!(RetryDefaults::new(Retry::DEFAULT), RetryDefaults::BUILT_IN);
    }

    #[test]
    fn an_undo_gives_up_under_an_endless_default() {
        let attempts = |delay| RetryDefaults::new(Retry::doubling(delay, delay)).of(Phase::Undo).times;
        assert_eq!((attempts(seconds(1)), attempts(hours(1))), (1_000, 25));
    }

    #[test]
    fn a_declared_policy_is_kept() {
        let (defaults, plain) = (RetryDefaults::new(Retry::PATIENT), StepContract::read("ci-ab 003 0000 pay  shop"));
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
