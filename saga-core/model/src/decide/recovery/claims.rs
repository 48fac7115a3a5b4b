//! A `once` claim proves nothing after a restore.
//!
//! For example, another run has paid the invoice in the lost period. Its claim was lost with its journal, so this run
//! gets the claim, and would pay again. That holds for a recovering run, and also for new runs until an operator has
//! reconciled the missing runs and finished the store's recovery.

use super::{Precondition, reviews};
use crate::decide::Situation;
use crate::decide::inputs::lost_inputs;
use crate::recovery::{Concern, LostPeriod};
use crate::run::CallNumber;

/// Opens a review before a new call of a `once` step, unless a person has just allowed that call.
pub(crate) fn before_new_call(at: &Situation<'_>, step: &str) -> Precondition {
    if at.run.trusts_claim(at.run.calls.len()) {
        return Ok(());
    }
    review_once_step(at, step)
}

/// Opens a review before a `once` step is first sent after the restore. Its claim may be older than the loss.
pub(crate) fn before_attempt(at: &Situation<'_>, call: CallNumber) -> Precondition {
    let Some(step) = at.run.step(call) else { return Ok(()) };
    let is_dismissed = at.run.active_recovery().is_some_and(|state| state.has_dismissed(Concern::Claim));
    if !at.run.is_in_doubt_only_from_restore(call) || is_dismissed {
        return Ok(());
    }
    review_once_step(at, &step.step)
}

fn review_once_step(at: &Situation<'_>, step: &str) -> Precondition {
    if at.permits.once.contains(&step)
        && let Some(lost) = period_of_lost_claims(at)
    {
        return Err(reviews::open(at, lost, Concern::Claim, None, &[step]));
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
