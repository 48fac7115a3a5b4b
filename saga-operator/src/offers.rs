//! What stands against sending a step again: a cancel, and a key that may be forgotten.

use saga_model::decide::is_key_expired;
use saga_model::definition::Values;
use saga_model::journal::{Action, Reason, Run};
use saga_model::run::{CallNumber, Timestamp};

/// Why no step is sent again.
pub(crate) const CANCELLED: &str = "a cancel was accepted, so nothing is sent again: say what became of the step";

/// Whether a decision sends a step again, and not its undo: a cancelled run does no such thing.
pub(crate) fn sends_forward(action: Action, call: Option<CallNumber>, reason: Reason) -> bool {
    action == Action::Retry && call.is_some() && !matches!(reason, Reason::UndoFailed | Reason::UndoRefused)
}

/// Why a step is not sent again under its key.
const FORGOTTEN: &str = "the other side may have forgotten the key of the request, and would carry it out once more: say what became of the step";

/// Why the step that a review is about cannot be sent again at the moment, if so.
pub(crate) fn hinders_sending(run: &Run, call: CallNumber, values: Option<&Values>, now: Timestamp) -> Option<String> {
    let step = run.step(call)?;
    let memory = *values?.keys.get(&step.step)?;
    is_key_expired(run, step, memory, now).then(|| FORGOTTEN.to_owned())
}
