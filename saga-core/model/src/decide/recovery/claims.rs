//! A `once` claim proves nothing after a restore.
//!
//! For example, another run has paid the invoice in the lost period. Its claim was lost with its journal, so this run
//! gets the claim, and would pay again. That holds for a recovering run, and also for new runs until an operator has
//! trusted their saga, or has finished the store's recovery.

use super::{Precondition, reviews};
use crate::decide::Situation;
use crate::decide::inputs::lost_inputs;
use crate::recovery::{Concern, LostPeriod};
use crate::run::CallNumber;

/// Opens a review before a `once` step is first sent after the restore. A step that its check finds is never sent.
pub(crate) fn before_attempt(at: &Situation<'_>, call: CallNumber) -> Precondition {
    let Some(step) = at.run.step(call) else { return Ok(()) };
    if at.run.needs_review_of_claim(call)
        && let Some(lost) = period_of_lost_claims(at)
    {
        return Err(reviews::open(at, lost, Concern::Claim, None, &[&step.step]));
    }
    Ok(())
}

/// Returns the period whose claims may be missing, if that matters to this run.
fn period_of_lost_claims(at: &Situation<'_>) -> Option<LostPeriod> {
    match lost_inputs::current_recovery(at) {
        // An operator has confirmed that no call of this saga can repeat the `once` key of a lost one.
        Some(_) if lost_inputs::is_trusted(at) => None,
        Some(recovery) if recovery.finished.is_none() => Some(recovery.lost),
        _ => at.run.lost_period(),
    }
}
