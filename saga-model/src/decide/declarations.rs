//! Enforces the declarations from the journal. The compiler checks them too, but it sees no values.

use super::{Next, Situation};
use crate::contract::Keep;
use crate::definition::NodeKind;
use crate::exchange::RequestKind;
use crate::journal::{Reason, Violation};
use crate::run::CallNumber;

/// Returns a review if the request would violate a declaration.
pub(super) fn check_request(at: &Situation<'_>, request: &RequestKind) -> Option<Next> {
    match request {
        RequestKind::Step { name, .. } => check_requirements(at, name),
        RequestKind::Undo { undone } => check_undo(at, *undone),
        // The next turn cannot undo the effects of this one. Past the pivot, this turn would not undo them either.
        RequestKind::Again { .. } => check_leftovers(at, "starts its next turn", |kind| {
            kind.is_provisional(at.keeps) || kind.has_an_undo() && !at.run.past_pivot()
        }),
        _ => None,
    }
}

/// Returns a review if the body may not succeed yet.
pub(super) fn check_success(at: &Situation<'_>) -> Option<Next> {
    check_leftovers(at, "returns `Ok`", |kind| kind.is_provisional(at.keeps))
}

fn check_requirements(at: &Situation<'_>, step: &str) -> Option<Next> {
    let mut requirements = at.definition.step(step)?.requirements();
    let unmet = requirements.find(|steps| !steps.iter().any(|required| at.run.has_standing(required.name)))?;
    let required = Vec::from_iter(unmet.iter().map(|required| required.name)).join("` or `");
    let message = format!("`{step}` was not sent: it requires `{required}`, which has not completed or was undone");
    Some(at.review(None, Reason::ForwardExhausted, Violation::Unmet.report(message)))
}

fn check_undo(at: &Situation<'_>, call: CallNumber) -> Option<Next> {
    let contract = at.definition.step(&at.run.step(call)?.step).filter(|contract| !contract.is_read_only())?;
    let (violation, problem) = if !contract.is_compensable() {
        (Violation::NoUndo, ", which has no undo")
    } else if at.run.past_pivot() {
        (Violation::UndoAfterPivot, " after an irreversible step")
    } else {
        return None;
    };
    let message = format!("the body calls `undo` for `{}` ({call}){problem}: its effect remains", contract.name);
    Some(at.review(None, Reason::ForwardExhausted, violation.report(message)))
}

/// Returns a review of the latest effect that `needs_keeps` selects, and that is neither consumed, undone nor kept.
fn check_leftovers(at: &Situation<'_>, ending: &str, needs_keeps: impl Fn(&NodeKind) -> bool) -> Option<Next> {
    let keeps_of = |step| at.keeps.iter().filter(move |keep| keep.step == step);
    let applies = |keep: &Keep| keep.condition.is_none_or(|condition| at.run.has_standing(condition));
    let selected = at.definition.nodes.iter().map(|node| &node.kind).filter(|kind| needs_keeps(kind));
    let names = selected.filter_map(|kind| Some(kind.contract()?.name));
    let forbidden: Vec<&str> = names.filter(|step| !keeps_of(*step).any(applies)).collect();

    let undecided = at.run.unsettled_steps().rev().filter(|(call, _)| !at.run.is_kept_by_operator(*call));
    let mut leftovers = undecided
        .filter(|(_, step)| step.output().is_some())
        .filter_map(|(call, step)| Some((call, *forbidden.iter().find(|name| **name == step.step)?)));
    let (call, step) = leftovers.next()?;
    let rule = match Vec::from_iter(keeps_of(step).filter_map(|keep| keep.condition)).join("` or `") {
        conditions if conditions.is_empty() => "is neither consumed, undone nor named in `keeps(..)`".to_owned(),
        conditions => format!("may remain only together with `{conditions}`"),
    };
    let others = match leftovers.count() {
        0 => String::new(),
        count => format!(" (further effects to decide: {count})"),
    };
    let message = format!("the body {ending}, but the effect of `{step}` {rule}: undo it or keep it{others}");
    Some(at.review(Some(call), Reason::ForwardExhausted, Violation::Leftover.report(message)))
}
