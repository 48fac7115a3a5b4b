//! When a wait at a breaker counts towards a step's `total_timeout`.

use crate::contract::{Defaults, StepContract};
use crate::decide::Situation;
use crate::journal::StepState;
use crate::run::{CallNumber, Timestamp};

/// Returns the time from which the step's `total_timeout` counts, or `None` if it has not begun.
///
/// It counts from the first attempt. But a body tries a second provider when the first has not answered in 20 seconds,
/// and an open breaker must not keep it from that. Under [`Defaults::V1`], an earlier wait at a breaker therefore counts
/// for a step that can simply fail. Any other step would only reach a person sooner.
pub(crate) fn total_timeout_start(
    at: &Situation<'_>,
    call: CallNumber,
    step: &StepState,
    contract: &StepContract,
) -> Option<Timestamp> {
    let first_attempt = if step.is_queued() { None } else { Some(step.intended) };
    let can_simply_fail = !contract.retriable && (step.doubt.is_none() || contract.is_read_only());
    if at.retries.version() < Defaults::V1 || !can_simply_fail {
        return first_attempt;
    }
    [first_attempt, at.run.held_up_since(call)].into_iter().flatten().min()
}
