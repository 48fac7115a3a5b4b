//! The versions of the engine's defaults.

use super::{Idempotency, StepContract};

/// A version of the engine's defaults, for `EngineBuilder::defaults`.
///
/// A released version never changes, so an upgrade of the library keeps your program's policies. Better policies come
/// in a new version, which you select when you are ready. Anything that you declare or configure takes precedence.
///
/// | | `V0` | `V1` |
/// | --- | --- | --- |
/// | a step that fails without an effect is retried for | 3 seconds | 1 to 2 hours, like [`Retry::PATIENT`](super::Retry::PATIENT) |
/// | a `retriable` step, or an idempotent step in doubt | 3 seconds | 12 to 24 hours |
/// | an undo | 25 seconds | 12 to 24 hours |
/// | a check | 13 minutes | 12 to 24 hours |
/// | a call waits at an open circuit breaker for | 2 hours | 24 hours |
/// | the review that then opens | waits for a decision | closes when the service is back, unless a person has taken it |
/// | a step that waits there for its `total_timeout` before its first attempt | keeps waiting | fails, unless it is `retriable` |
/// | the requests of one step that a run has in flight, without a `limit` or a larger `at most` | any number | 128 |
/// | a step, a check or an undo that has been failing for 3 minutes | causes no notice | causes one notice for all its runs, which stay `retrying` |
/// | a queue at a limit that has stood still for an hour | causes no notice | causes one notice for the limit |
/// | the notifier of `notify` gets a notice for | each review | each cause |
/// | the ID of a run with a key is | random | derived from the key, unless an operator has set the store's key policy |
/// | after a purge, that key is | free | taken, with the same exception |
/// | after a restore, an idempotent step with a check is | repeated | looked up first, which can save a review |
/// | a check that finds nothing then rules out the later steps if its step | is not `transactional` | also declares `detects_undo` |
/// | after a finished recovery, a run that has sent a step which its check had not found | stops looking up its steps | still looks them up |
/// | a restored run asks a person to compare it with the services | up to three times about its path, and once about an undo | at most once |
/// | after a change of the store's server, a `not_idempotent` step with a check is | sent | looked up first |
/// | the check of a `not_idempotent` step trusts a 404 or 410 that | no known proxy sends | `not_found` or a preset describes |
/// | a simulation tests whether a check finds the undone effect of an earlier run | no | yes |
/// | without a trace `Propagator`, spans have | each field under two names | each field once, and none that is empty or follows from the others |
///
/// The ranges come from the jitter. Under `V1`, the delay between two attempts doubles from 1 second to 5 minutes.
/// Retries end earlier if they are no longer safe, for example because the service has forgotten the idempotency key.
///
/// The version is not stored. It applies to open runs too, and needs no new saga version. Give all engines of a store
/// the same one. The key policy belongs to the store, so it stays if you go back to `V0`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
#[doc(alias = "BehaviorVersion")]
pub enum Defaults {
    /// The policies of an engine that selects no version.
    V0,
    /// The recommended policies: runs outlast an outage, and a review opens only when nothing safe is left to try.
    V1,
}

impl Defaults {
    /// Returns whether the step's check trusts only a 404 that the user has described.
    ///
    /// A gateway may answer 404 while its service restarts. If the check believed it, a wire transfer would be sent
    /// twice. Other steps are safe to send again.
    #[doc(hidden)]
    pub fn needs_described_not_found(self, step: &StepContract) -> bool {
        self >= Defaults::V1 && step.idempotency == Idempotency::NotIdempotent
    }
}
