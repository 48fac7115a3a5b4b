//! Attempts that failed because of the blob store, which holds large inputs and outputs.
//!
//! A charge succeeds, but the worker lacks the permission to store its receipt. The worker's configuration is at fault,
//! not the step, so the body never gets such a failure as an error:
//!
//! - The outcome counts as unknown, because the effect may exist.
//! - The first attempts do not count against the step's retry policy.
//! - If the failure lasts, `open_step` or `unknown_outcome` opens a review.

use crate::contract::{Retry, StepContract};
use crate::journal::{Phase, StepState};
use std::time::Duration;

/// The number of initial attempts (about 35 minutes) in which a blob store failure does not count against the retry
/// policy. A time limit would not work here, because it would also run out while no worker is running.
const UNCOUNTED_ATTEMPTS: u32 = 100;

/// Returns whether an attempt whose blob store has failed may have had an effect before that.
pub(crate) fn may_have_an_effect(contract: &StepContract, phase: Phase) -> bool {
    phase != Phase::Check && !contract.is_read_only()
}

/// Returns the backoff after a failure of the blob store, unless that failure counts against the retry policy.
pub(crate) fn uncounted_delay(step: &StepState, jitter: f64) -> Option<Duration> {
    let attempts = step.forward.started;
    if attempts <= UNCOUNTED_ATTEMPTS { Some(Retry::DEFAULT.delay(attempts, jitter)) } else { None }
}
