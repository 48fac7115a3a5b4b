//! Step contracts: the reversibility, idempotency, retry policy and limits that a step declares.
//!
//! A contract is a constant that `#[step]` generates next to the step.
//!
//! The accessors read `self.inputs.0`, which holds all of a contract's private fields and not only the names of its
//! inputs. `outline::PrivateFields` explains why.

mod breaker;
mod class;
mod defaults;
pub mod duration;
mod intent;
mod key_memory;
mod limit;
pub mod outline;
mod own_connection;
mod policy;
mod quiet_period;
mod retry;
mod wrapper;

pub use breaker::Breaker;
pub use class::{Class, Idempotency, Needs, OnUnknown, Reversibility, Verification};
pub use defaults::Defaults;
pub use intent::Keep;
pub use key_memory::KeyMemory;
pub use limit::{Limit, LimitSize};
pub use outline::Names;
pub use policy::StepPolicy;
pub use quiet_period::{QuietPeriod, RaisedTimeout};
pub use retry::{Retry, RetryFlaw};

use core::time::Duration;
use outline::DeclaredRetries;

/// The timeout of one attempt if the step declares no `timeout`: 30 seconds.
///
/// Every attempt has a timeout. Without one, it could block its run forever.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);

/// The default retry policy for a check that fails or returns "pending". If the last retry is inconclusive too, the
/// engine undoes the step if that is safe, and otherwise opens a review.
pub const DEFAULT_CHECKS: Retry =
    Retry { times: 20, base: Duration::from_millis(500), factor: 2.0, cap: Duration::from_secs(60), jitter: true };

/// The assumed retention of an idempotency key at the remote service, if the step declares none: 24 hours, which is
/// what payment providers typically document.
pub const DEFAULT_MEMORY: Duration = Duration::from_secs(24 * 3_600);

/// The declared properties of one step. `#[step]` generates it as a constant.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct StepContract {
    /// The step's name in the journal: the name of the function.
    pub name: &'static str,
    /// The module that declares the step. Together with the name, it identifies the step across crates.
    pub module: &'static str,
    /// Whether the effect can be undone.
    pub reversibility: Reversibility,
    /// The timing of the step's check; `None` if it has no check.
    pub verification: Option<Verification>,
    /// Whether the step may be sent twice.
    pub idempotency: Idempotency,
    /// The engine's first action after an unknown outcome.
    pub unknown: OnUnknown,
    /// Whether the step is never refused: it succeeds eventually or opens a review. Only such steps may follow a pivot.
    pub retriable: bool,
    /// The retry policy of the step. If the step declares none, `EngineBuilder::default_retry` takes precedence.
    pub retry: Retry,
    /// The retry policy of the undo. If the undo declares none, `EngineBuilder::default_retry` may extend it.
    pub undo_retry: Retry,
    /// The timeout of one attempt. The outcome of an attempt that times out is unknown.
    pub timeout: Duration,
    /// The time limit for all attempts together, counted from the start of the first attempt.
    pub within: Option<Duration>,
    /// The steps that must have completed on every path to this one. Omits alternatives, as in `requires(a | b)`.
    pub requires: &'static [StepName],
    /// The names of the inputs in the journal, in order.
    pub inputs: Names,
    /// The inputs that are masked everywhere except in the step itself. `"output"` masks the output.
    pub redacted: &'static [&'static str],
    /// The owner of reviews about this step. If it is `None`, they go to the saga's owner.
    pub owner: Option<&'static str>,
    /// Whether an operator's irreversible decision about this step needs a second person's approval.
    pub two_people: bool,
}

/// The qualified name of a step. The name alone is ambiguous: two crates may both have a step called `reserve`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StepName {
    /// The function's name.
    pub name: &'static str,
    /// The module that declares it.
    pub module: &'static str,
}

impl StepContract {
    /// Creates a contract with the defaults for all other fields.
    pub const fn plain(
        name: &'static str,
        module: &'static str,
        reversibility: Reversibility,
        idempotency: Idempotency,
    ) -> StepContract {
        StepContract {
            name,
            module,
            reversibility,
            verification: None,
            idempotency,
            unknown: OnUnknown::Resolve,
            retriable: false,
            retry: Retry::DEFAULT,
            undo_retry: Retry::DEFAULT_UNDO,
            timeout: DEFAULT_TIMEOUT,
            within: None,
            requires: &[],
            inputs: Names::NONE,
            redacted: &[],
            owner: None,
            two_people: false,
        }
    }

    /// Returns the contract of a saga that runs as a child.
    ///
    /// Unless it is irreversible, a completed child can be undone until its parent ends. If an operator abandons the
    /// child, the parent treats the outcome as unknown and opens a review.
    pub const fn child(name: &'static str, irreversible: bool) -> StepContract {
        let reversibility = if irreversible {
            Reversibility::Irreversible
        } else {
            Reversibility::Compensable { needs: Needs::Output }
        };
        let plain = StepContract::plain(name, "a child", reversibility, Idempotency::NotIdempotent);
        StepContract { unknown: OnUnknown::Review, ..plain }
    }

    /// Returns the contract of a detached start, which never fails and is never undone.
    #[doc(hidden)]
    pub const fn detached(name: &'static str) -> StepContract {
        StepContract { reversibility: Reversibility::Kept, retriable: true, ..StepContract::child(name, false) }
    }

    /// Returns the qualified name, which identifies the step across crates.
    pub const fn id(&self) -> StepName {
        StepName { name: self.name, module: self.module }
    }

    /// Returns whether the undo may be called without knowing that the effect exists.
    pub const fn undo_is_safe_when_absent(&self) -> bool {
        matches!(self.reversibility, Reversibility::Compensable { needs: Needs::Nothing })
    }

    /// Returns whether the step may be retried after an unknown outcome.
    pub const fn may_be_sent_again(&self) -> bool {
        !matches!(self.idempotency, Idempotency::NotIdempotent)
    }

    /// Returns the step's `ttl`, if it declares one: how long the remote service retains an idempotency key. After that
    /// time, a request with the same key may be executed again.
    pub const fn remembered(&self) -> Option<Duration> {
        self.inputs.0.remembered
    }

    /// Returns the step's `expires_after`, if it declares one: how long after its start the effect can be undone.
    pub const fn undone_within(&self) -> Option<Duration> {
        self.inputs.0.undone_within
    }

    /// Records `ttl` and `expires_after`, which `remembered` and `undone_within` return. Used by generated code.
    #[doc(hidden)]
    pub const fn with_windows(mut self, remembered: Option<Duration>, undone_within: Option<Duration>) -> StepContract {
        self.inputs.0.remembered = remembered;
        self.inputs.0.undone_within = undone_within;
        self
    }

    /// Records whether the step, its undo and its check declare a retry policy. Used by generated code.
    #[doc(hidden)]
    pub const fn with_declared_retries(mut self, step: bool, undo: bool, check: bool) -> StepContract {
        self.inputs.0.declared_retries = DeclaredRetries { step, undo, check };
        self
    }

    pub(crate) const fn declared_retries(&self) -> DeclaredRetries {
        self.inputs.0.declared_retries
    }

    /// Records `detects_undo`. Used by generated code.
    #[doc(hidden)]
    pub const fn with_undo_detection(mut self) -> StepContract {
        self.inputs.0.detects_undo = true;
        self
    }

    /// Returns whether the step's check no longer finds an effect that was undone.
    pub const fn detects_undo(&self) -> bool {
        self.inputs.0.detects_undo
    }

    /// Returns the time for which a request may be in progress. A shorter configured timeout does not reduce it: the
    /// service is no faster, and an attempt may have been sent under the longer timeout.
    #[doc(hidden)]
    pub fn longest_timeout(&self) -> Duration {
        self.timeout.max(self.inputs.0.earlier_timeout)
    }

    /// Records that attempts may have been sent with this timeout.
    #[doc(hidden)]
    pub fn with_earlier_timeout(mut self, timeout: Duration) -> StepContract {
        if timeout > self.longest_timeout() {
            self.inputs.0.earlier_timeout = timeout;
        }
        self
    }

    /// Returns the `settle` time of the step's check, if the step declares one.
    pub(crate) fn declared_settle(&self) -> Option<Duration> {
        self.verification.filter(Verification::declares_settle).map(|verification| verification.settle)
    }

    /// Returns whether the effect and its journal entry share a transaction, so that the outcome is never unknown.
    pub const fn is_transactional(&self) -> bool {
        matches!(self.idempotency, Idempotency::Transactional)
    }

    /// Returns whether an unknown outcome can stay unresolved: the effect may stay, and the step declares neither a
    /// check nor a review.
    pub const fn may_be_left_unknown(&self) -> bool {
        matches!(self.reversibility, Reversibility::Kept)
            && self.verification.is_none()
            && matches!(self.unknown, OnUnknown::Resolve)
    }

    /// Returns whether the step has no external effect.
    pub const fn is_read_only(&self) -> bool {
        matches!(self.reversibility, Reversibility::ReadOnly)
    }

    /// Returns whether the effect can be undone.
    pub const fn is_compensable(&self) -> bool {
        matches!(self.reversibility, Reversibility::Compensable { .. })
    }

    /// Returns whether the step is a pivot, after which the saga can only go forward.
    pub const fn is_irreversible(&self) -> bool {
        matches!(self.reversibility, Reversibility::Irreversible)
    }

    /// Returns whether the value of the named input may be displayed, because it is not redacted.
    pub fn shows(&self, input: &str) -> bool {
        !self.redacted.contains(&input)
    }
}

#[track_caller]
#[allow(clippy::panic, reason = "a constant reports an error by panicking")]
const fn fail_compilation(message: &str) {
    panic!("{}", message)
}
