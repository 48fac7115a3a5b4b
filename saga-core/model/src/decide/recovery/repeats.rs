//! The idempotent steps that a recovering run must not simply repeat.

use super::{lookups, paths};
use crate::contract::{Idempotency, StepContract};
use crate::decide::Situation;
use crate::run::CallNumber;

/// Returns whether a step that only the recovery has put in doubt is looked up, although it is idempotent.
pub(crate) fn needs_lookup(at: &Situation<'_>, call: CallNumber, contract: &StepContract) -> bool {
    let Some(state) = at.run.active_recovery() else { return false };
    if !at.run.is_in_doubt_only_from_restore(call) {
        return false;
    }
    let may_save_a_review = at.run.step(call).is_some_and(|step| lookups::is_unfinished(at, step, contract));
    may_save_a_review
        || rules_out_an_unwind(contract)
        || may_overwrite(at, contract, || paths::has_other_values(at, state))
}

/// Returns whether finding this step's effect shows that the lost execution did not unwind. For example, a check finds
/// that the article is published. The lost execution has then passed its pivot, and its earlier effects stand.
pub(crate) fn rules_out_an_unwind(contract: &StepContract) -> bool {
    contract.is_irreversible() && contract.verification.is_some()
}

/// Returns whether repeating a request without a key can do harm.
///
/// For example, "set the plan to gold" overwrites what the next holder of the `exclusive` key has set in the lost
/// period. Or this execution has read another price than the lost one, and would overwrite that.
pub(super) fn may_overwrite(
    at: &Situation<'_>,
    contract: &StepContract,
    has_other_values: impl FnOnce() -> bool,
) -> bool {
    let has_no_key = contract.idempotency == Idempotency::Idempotent;
    has_no_key && (at.permits.is_exclusive || has_other_values())
}
