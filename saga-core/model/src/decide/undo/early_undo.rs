//! An undo that release 0.1.3 has sent too early. Only runs that were open during the upgrade can have one.
//!
//! A booking times out, and that release sends its undo before the quiet time. The undo finds nothing, so the release
//! plans to repeat it under a second key. Today an undo has only one key, under which the service may replay its "not
//! found" even if the booking has appeared since. A repetition would prove nothing, so a review opens instead.

use crate::contract::Class;
use crate::exchange::{Code, FailureReport};
use crate::journal::{RetryCause, StepState};

/// Its message. A user's own error may have the same code, for example if a payment cannot be refunded yet.
pub(crate) const MESSAGE: &str = "the undo found nothing, but the step's request may still be in progress";

/// Returns the report for a review if the step's latest undo was such an undo, and no operator has decided since.
pub(crate) fn report(step: &StepState) -> Option<FailureReport> {
    let (last, _) = step.undo.last.as_deref()?;
    let was_too_early = Code::of(last) == Some(Code::NotSettled) && last.message == MESSAGE;
    let has_operator_decided = step.undo.urge != RetryCause::None;
    if !was_too_early || has_operator_decided {
        return None;
    }
    let message = "an earlier release sent the undo while the step's request could still be in progress, and it found \
                   nothing: look the effect up, undo it by hand if it exists, and mark the step as undone";
    Some(Code::NotSettled.report(Class::Unknown, message))
}
