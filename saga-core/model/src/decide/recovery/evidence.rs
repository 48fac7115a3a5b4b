//! Which checks say something about the rest of the lost execution, and not only about their own step.
//!
//! A check may read a table that was restored together with the store. For example, a rental holds a car in the
//! application's own database, and then takes a deposit. After the restore the check finds no hold, although the deposit
//! still exists. The engine cannot see what a check reads, so it relies on a check only if it declares `detects_undo`.

use crate::contract::{Defaults, StepContract};
use crate::decide::Situation;
use crate::run::CallNumber;

/// Returns whether the step declares that a restore cannot have changed the answer of its check.
///
/// `irreversible` does not say that: a pivot may be a row in the application's tables, such as a confirmed booking.
/// A barrier row is always in those tables, whatever else its step declares.
pub(super) fn sees_lost_period(contract: &StepContract) -> bool {
    has_effect_elsewhere(contract) && contract.detects_undo()
}

/// Returns whether a run may give up at this step without a review, if the step's check has found nothing.
///
/// [`Defaults::V0`] accepts more checks, because released programs would otherwise get new reviews.
pub(super) fn rules_out_later_steps(at: &Situation<'_>, contract: &StepContract) -> bool {
    if at.retries.version() >= Defaults::V1 { sees_lost_period(contract) } else { has_effect_elsewhere(contract) }
}

/// Returns whether the check of this call would miss its effect if the lost execution had unwound.
pub(super) fn would_show_an_unwind(at: &Situation<'_>, call: CallNumber) -> bool {
    let contract = at.run.step(call).and_then(|step| at.definition.step(&step.step));
    contract.is_some_and(|contract| contract.is_compensable() && sees_lost_period(contract))
}

/// Returns whether the step has an effect that is not known to be in the application's tables.
pub(super) fn has_effect_elsewhere(contract: &StepContract) -> bool {
    !contract.is_read_only() && !contract.uses_own_connection()
}
