//! Attempts that failed because of the blob store. The worker's configuration is at fault, not the step, so the body
//! never gets such a failure as an error. The engine retries the attempt, and opens a review if it keeps failing.

use crate::contract::{Class, Retry, StepContract};
use crate::exchange::FailureReport;
use crate::journal::{Phase, StepState};
use std::time::Duration;

/// The number of initial attempts (about 35 minutes) in which a blob store failure does not count against the retry
/// policy. A time limit would not work here, because it would also run out while no worker is running.
const UNCOUNTED_ATTEMPTS: u32 = 100;

/// Classifies a failed attempt. A blob store failure counts as unknown, because the effect may already exist.
pub(super) fn class(report: &FailureReport, contract: &StepContract, phase: Phase) -> Class {
    let may_have_an_effect = report.is_from_the_blob_store() && phase != Phase::Check && !contract.is_read_only();
    if may_have_an_effect { Class::Unknown } else { report.class }
}

/// Returns the backoff before the next attempt, if this failure does not count against the retry policy.
pub(super) fn uncounted_delay(step: &StepState, report: &FailureReport, jitter: f64) -> Option<Duration> {
    let is_uncounted = report.is_from_the_blob_store() && step.forward.started <= UNCOUNTED_ATTEMPTS;
    is_uncounted.then(|| Retry::DEFAULT.delay(step.forward.started, jitter))
}
