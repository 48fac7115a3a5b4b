//! Unanswered requests that can take effect after their run has moved on.
//!
//! Until its quiet time, such a request can overwrite later work: the step's own undo, or the work that an `exclusive`
//! key is meant to keep in order. That work therefore waits, whichever client has sent the request.

use crate::contract::StepContract;
use crate::definition::Definition;
use crate::journal::{Phase, Run};
use crate::run::{CallNumber, Timestamp};

/// Returns the time until which an unanswered request of a settled step can overwrite later work. An open step holds up
/// only its own branch.
pub fn last_arrival(run: &Run, definition: &Definition) -> Option<Timestamp> {
    run.last_late_arrival(definition)
}

/// Returns the calls with an unanswered request that can overwrite later work, each with its quiet time.
pub fn arrivals(run: &Run, definition: &Definition) -> impl Iterator<Item = (CallNumber, Timestamp)> {
    run.late_arrivals(definition)
}

/// Returns the quiet time of a step or of its undo, unless its unanswered requests can no longer change anything.
pub(super) fn arrival(run: &Run, call: CallNumber, phase: Phase, contract: &StepContract) -> Option<Timestamp> {
    run.late_arrival(call, phase, contract)
}
