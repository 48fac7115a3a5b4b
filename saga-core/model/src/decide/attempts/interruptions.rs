//! Attempts that are still running when their worker stops, for example because the budget of `run_due` has run out.
//!
//! - That budget must be long enough for the timeout of every step, except those that can resume from a checkpoint.
//! - An interruption normally costs no retry. It counts as a timeout if the attempt had half of a budget, and saved no
//!   new checkpoint.

use crate::contract::{Class, OnUnknown, StepContract};
use crate::decide::attempts::outcome::Outcome;
use crate::exchange::Code;
use crate::journal::Run;
use crate::payload::Payload;
use crate::run::CallNumber;
use std::time::Duration;

/// An attempt that is still running when its worker stops.
#[derive(Debug)]
pub struct Interruption {
    /// The call that the attempt belongs to.
    pub call: CallNumber,
    /// How long the attempt has run.
    pub elapsed: Duration,
    /// The last checkpoint of this attempt, or else of an earlier one.
    pub checkpoint: Option<Payload>,
    /// The budget of `run_due`. A permanent worker has none.
    pub budget: Option<Duration>,
}

/// Returns whether an interrupted attempt of the step is repeated from its checkpoint, without a person.
pub fn can_resume(step: &StepContract, has_checkpoints: bool) -> bool {
    has_checkpoints && step.may_be_sent_again() && step.unknown == OnUnknown::Resolve
}

/// Returns the outcome of an interrupted attempt: a timeout if it had half of a budget and saved no new checkpoint.
///
/// An undo that takes ten minutes never ends in invocations of one minute. If its interruptions were free, they would
/// go on for ever, and nobody would be told.
pub fn outcome_at_stop(run: &Run, interruption: Interruption) -> Outcome {
    let Interruption { call, elapsed, checkpoint, budget } = interruption;
    let had_enough_time = budget.is_some_and(|budget| elapsed >= budget / 2);
    let has_advanced = run.checkpoint_entry(call, checkpoint, None).is_some();
    if has_advanced || !had_enough_time {
        return Outcome::Interrupted;
    }
    let message =
        "the attempt neither ended nor saved a new checkpoint within the budget of `run_due`: raise the budget";
    Outcome::Failed(Code::TimedOut.report(Class::Unknown, message), None)
}
