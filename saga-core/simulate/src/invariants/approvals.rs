//! A single person cannot undo or abandon an effect that requires two people, anywhere in the family.

use crate::context::Context;
use crate::runs::{RunSnapshot, Runs};
use saga_model::run::CallNumber;

pub(crate) fn check_single_actor(
    context: &Context,
    runs: &Runs,
    run: &RunSnapshot,
    is_chosen: &dyn Fn(CallNumber) -> bool,
    action: &str,
) {
    let needs_two = runs.calls_below(run.id, is_chosen).into_iter().find_map(|(owner, call)| {
        let contract = context.contract(owner, call).filter(|contract| contract.two_people)?;
        let threshold = context.declarations(owner)?.two_people_above.get(contract.name).copied();
        let is_small = owner.amount(call).zip(threshold).is_some_and(|(amount, above)| amount.units <= above);
        let is_outstanding = owner.step(call).is_some_and(|step| step.output().is_some() && step.is_unsettled());
        (is_outstanding && !is_small && context.has_effect(owner, call)).then_some(contract.name)
    });
    if let Some(step) = needs_two {
        let violation = format!("one person has {action} `{}`, although `{step}` needs two people", run.saga);
        context.chooser.report_violation(violation);
    }
}
