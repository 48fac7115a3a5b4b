//! Attempts that failed because of the blob store, which holds large inputs and outputs.
//!
//! A charge succeeds, but the worker lacks the permission to store its receipt. The worker's configuration is at fault,
//! not the step, so the body never gets such a failure as an error:
//!
//! - The outcome counts as unknown, because the effect may exist.
//! - The first attempts do not count against the step's retry policy.
//! - If the failure lasts, `open_step` or `unknown_outcome` opens a review.

use crate::contract::{Class, Retry, StepContract};
use crate::exchange::FailureReport;
use crate::journal::{Phase, StepState};
use std::time::Duration;

/// The number of initial attempts (about 35 minutes) in which a blob store failure does not count against the retry
/// policy. A time limit would not work here, because it would also run out while no worker is running.
const UNCOUNTED_ATTEMPTS: u32 = 100;

/// Returns the class of a failed attempt: `Unknown` if the blob store failed in an attempt that can have an effect, and
/// otherwise the reported class.
pub(super) fn class(report: &FailureReport, contract: &StepContract, phase: Phase) -> Class {
    let can_have_an_effect = phase != Phase::Check && !contract.is_read_only();
    if report.is_from_the_blob_store() && can_have_an_effect { Class::Unknown } else { report.class }
}

/// Returns the backoff before the next attempt, if this failure does not count against the retry policy.
pub(super) fn uncounted_delay(step: &StepState, report: &FailureReport, jitter: f64) -> Option<Duration> {
    let attempts = step.forward.started;
    if report.is_from_the_blob_store() && attempts <= UNCOUNTED_ATTEMPTS {
        return Some(Retry::DEFAULT.delay(attempts, jitter));
    }
    None
}
