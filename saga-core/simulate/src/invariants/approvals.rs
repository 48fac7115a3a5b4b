//! The two-person rule, for actions that affect a whole family.

use crate::context::Context;
use crate::runs::{RunSnapshot, Runs};
use saga_model::run::CallNumber;

/// A single person cannot undo or abandon an effect that requires two people, in the run or in a child.
///
/// `is_chosen` selects the calls of `run` that the action affects. `action` is a past participle, such as "rewound".
pub(crate) fn check_single_actor(
    context: &Context,
    runs: &Runs,
    run: &RunSnapshot,
    is_chosen: &dyn Fn(CallNumber) -> bool,
    action: &str,
) {
    for (owner, call) in runs.calls_below(run.id, is_chosen) {
        let Some(contract) = context.contract(owner, call) else { continue };
        let step = contract.name;
        let needs_two = contract.two_people && !is_small_amount(context, owner, call, step);
        if needs_two && is_outstanding(context, owner, call) {
            let violation = format!("one person has {action} `{}`, although `{step}` needs two people", run.saga);
            context.chooser.report_violation(violation);
            return;
        }
    }
}

/// A step with `approval(above = ..)` needs only one person up to that amount.
fn is_small_amount(context: &Context, run: &RunSnapshot, call: CallNumber, step: &str) -> bool {
    let Some(declared) = context.declarations(run) else { return false };
    let Some(threshold) = declared.two_people_above.get(step) else { return false };
    run.amount(call).is_some_and(|amount| amount.units <= *threshold)
}

/// Whether the call's effect exists and is confirmed, and is neither undone, consumed nor kept.
fn is_outstanding(context: &Context, run: &RunSnapshot, call: CallNumber) -> bool {
    run.step(call).is_some_and(|step| step.output().is_some() && step.is_unsettled()) && context.has_effect(run, call)
}
