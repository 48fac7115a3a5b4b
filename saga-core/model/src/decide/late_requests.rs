//! Unanswered requests that can take effect after their run has moved on.
//!
//! Until its quiet time, such a request can overwrite later work: the step's own undo, or the work that an `exclusive`
//! key is meant to keep in order. That work therefore waits, whichever client has sent the request.

use crate::contract::{Idempotency, QuietPeriod, StepContract};
use crate::definition::Definition;
use crate::journal::{Phase, Run};
use crate::run::{CallNumber, Timestamp};

/// Returns the time until which an unanswered request of a settled step can overwrite later work. An open step holds up
/// only its own branch.
pub fn last_arrival(run: &Run, definition: &Definition) -> Option<Timestamp> {
    let is_settled = |call| run.step(call).is_some_and(|step| step.settled.is_some());
    arrivals(run, definition).filter(|(call, _)| is_settled(*call)).map(|(_, time)| time).max()
}

/// Returns the calls with an unanswered request that can overwrite later work, each with its quiet time.
pub fn arrivals(run: &Run, definition: &Definition) -> impl Iterator<Item = (CallNumber, Timestamp)> {
    run.unanswered().filter_map(move |(call, phase)| {
        let contract = definition.step(&run.step(call)?.step)?;
        Some((call, arrival(run, call, phase, contract)?))
    })
}

/// Returns the quiet time of a step or of its undo, unless its unanswered requests can no longer change anything.
pub(super) fn arrival(run: &Run, call: CallNumber, phase: Phase, contract: &StepContract) -> Option<Timestamp> {
    let step = run.step(call)?;
    let is_harmless = if phase == Phase::Undo {
        contract.idempotency == Idempotency::ByKey
    } else {
        // A retry without a key can succeed while the first request is still on its way. In all other cases, the
        // service drops that request as a duplicate, or it is the one whose effect was confirmed.
        let is_retried_without_key = contract.idempotency == Idempotency::Idempotent && step.forward.started > 1;
        contract.is_read_only() || (step.output().is_some() && !is_retried_without_key)
    };
    if is_harmless { None } else { run.quiet_time(call, phase, QuietPeriod::of(contract)) }
}
