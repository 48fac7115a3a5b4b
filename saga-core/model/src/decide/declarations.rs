//! Enforces the declarations from the journal. The compiler checks them too, but it sees no values.

use super::{Next, Situation};
use crate::contract::Keep;
use crate::definition::NodeKind;
use crate::exchange::RequestKind;
use crate::journal::{Reason, StepState, Violation};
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

    // A consumer that can be undone does not meet a condition: undoing it would also undo what it has consumed.
    let unmet: Vec<&str> = forbidden.iter().copied().filter(|step| keeps_of(*step).next().is_some()).collect();

    let undecided = at.run.unsettled_steps().rev().filter(|(call, _)| !at.run.is_kept_by_operator(*call));
    let mut leftovers = undecided.filter(|(_, step)| step.output().is_some()).filter_map(|(call, step)| {
        let own = forbidden.iter().copied().find(|name| *name == step.step);
        Some((call, own.or_else(|| consumed_among(at, step, &unmet))?))
    });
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

/// Returns one of `names` that an undo of this step would undo with it.
fn consumed_among<'a>(at: &Situation<'_>, step: &StepState, names: &[&'a str]) -> Option<&'a str> {
    if names.is_empty() || !at.definition.step(&step.step)?.is_compensable() {
        return None;
    }
    step.consumes.iter().filter_map(|call| at.run.step(*call)).find_map(|consumed| {
        names.iter().copied().find(|name| *name == consumed.step).or_else(|| consumed_among(at, consumed, names))
    })
}

/// The compiler refuses these bodies, so the tests write their journals and requests by hand.
#[cfg(test)]
mod tests {
    use super::*;
    use crate::contract::StepContract;
    use crate::decide::{BodyState, ChildReports, Permits, RetryDefaults, next};
    use crate::definition::{Definition, Node};
    use crate::exchange::{Request, WrittenInputs};
    use crate::journal::{Entry, Run};
    use crate::payload::Payload;
    use crate::run::{RunId, Timestamp};

    const SEAT: StepContract = StepContract::read("ci-ab 004 0000 seat  shop");
    const SOFA: StepContract = StepContract::read("ci-ab 004 0000 sofa  shop");
    const PERK: StepContract = StepContract::read("ci-ab 004 0000 perk  shop");
    const NOTE: StepContract = StepContract::read("ki-ab 004 0000 note  shop");
    const RIDE: StepContract =
        StepContract::read("ii!ab 004 0000 ride  shop").with_alternatives(&[&[SEAT.id(), SOFA.id()]]);

    const fn node(contract: &'static StepContract) -> Node {
        Node { kind: NodeKind::Step(contract), first: 0, edges: 0 }
    }

    /// Returns the violation that stops `request` after `steps` have completed. A `perk` consumes the first step.
    fn violation(steps: &[&str], later: &[&str], keeps: &[Keep], kind: RequestKind) -> Option<Violation> {
        let started = r#"{"started":{"saga":"s","version":1,"fingerprint":7,"inputs":"{}"}}"#;
        let mut run =
            Run::begin(RunId(uuid::Uuid::nil()), &serde_json::from_str(started).unwrap(), Timestamp(0)).unwrap();
        let completed = steps.iter().enumerate().flat_map(|(call, step)| {
            let (pivot, consumes) = (*step == "ride", if *step == "perk" { "0" } else { "" });
            let fields = format!(r#""step":"{step}","inputs":"{{}}","pivot":{pivot},"consumes":[{consumes}]"#);
            [
                format!(r#"{{"step_intended":{{"call":{call},{fields}}}}}"#),
                format!(r#"{{"step_done":{{"call":{call},"output":"null","by":"reply"}}}}"#),
            ]
        });
        for entry in completed.chain(later.iter().map(ToString::to_string)) {
            run.apply(&serde_json::from_str(&entry).unwrap(), Timestamp(0)).unwrap();
        }
        let nodes = const { &[node(&SEAT), node(&SOFA), node(&PERK), node(&NOTE), node(&RIDE)] };
        let request = Request { call: CallNumber(run.calls.len().try_into().unwrap()), kind, position: None };
        let decision = next(&Situation {
            types: Default::default(),
            run: &run,
            definition: &Definition { name: "s", version: 1, owner: "shop", deadline: None, nodes, edges: &[] },
            keeps,
            body: &BodyState::Pending([request].into_iter().collect()),
            inbox: &[],
            arrived: &[],
            reports: &ChildReports::default(),
            now: Timestamp(0),
            under_way: &[],
            previous_lease_end: None,
            store_id: None,
            recovery: None,
            fresh: uuid::Uuid::nil(),
            worker: "w",
            // The undo of a `perk` cannot start.
            permits: Permits { limited: &["perk"], ..Permits::default() },
            retries: &RetryDefaults::BUILT_IN,
        });
        match &decision {
            Next::Write(entries) if let [Entry::ReviewOpened { last, .. }] = &entries[..] => Violation::of(last),
            Next::Write(_) => None,
            other => unreachable!("{other:?}"),
        }
    }

    #[test]
    fn a_step_needs_a_standing_effect_of_one_alternative() {
        let ride = |steps, later| {
            let inputs = WrittenInputs {
                payload: Payload::from_bytes(*b"{}"),
                needs: Vec::new(),
                consumes: Vec::new(),
                callee: None,
            };
            violation(steps, later, &[], RequestKind::Step { name: "ride", inputs })
        };
        const UNDONE: &str = r#"{"undone":{"call":0,"by":"reply"}}"#;
        const UNDO_OF_CONSUMER: &str = r#"{"value_drawn":{"call":2,"kind":"undo 1","value":"null"}}"#;
        assert_eq!(ride(&["note"], &[]), Some(Violation::Unmet));
        assert_eq!(ride(&["seat"], &[UNDONE]), Some(Violation::Unmet));
        assert_eq!(ride(&["seat", "perk"], &[UNDO_OF_CONSUMER]), Some(Violation::Unmet));
        assert_eq!(ride(&["seat", "perk"], &[]), None);
        assert_eq!(ride(&["seat", "sofa"], &[UNDONE]), None);
    }

    #[test]
    fn an_undo_needs_a_compensable_step_and_no_pivot() {
        let undo = |steps| violation(steps, &[], &[], RequestKind::Undo { undone: CallNumber(0) });
        assert_eq!(undo(&["note"]), Some(Violation::NoUndo));
        assert_eq!(undo(&["seat", "ride"]), Some(Violation::UndoAfterPivot));
        assert_eq!(undo(&["seat", "note"]), None);
    }

    #[test]
    fn a_condition_needs_its_own_effect_even_if_that_has_lost_a_race() {
        let keeps = [Keep { step: "seat", condition: Some("note") }, Keep { step: "perk", condition: None }];
        let again =
            |steps, later| violation(steps, later, &keeps, RequestKind::Again { inputs: Payload::from_bytes(*b"{}") });
        assert_eq!(again(&["seat", "perk"], &[]), Some(Violation::Leftover));
        assert_eq!(again(&["seat", "perk", "note"], &[]), None);
        assert_eq!(
            again(&["seat", "note"], &[r#"{"branches_lost":{"call":2,"lost":[1]}}"#, r#"{"kept":{"call":1}}"#]),
            None
        );
    }

    #[test]
    fn a_turn_cannot_end_with_an_effect_that_it_could_still_undo() {
        let again =
            |steps, keeps| violation(steps, &[], keeps, RequestKind::Again { inputs: Payload::from_bytes(*b"{}") });
        assert_eq!(again(&["seat", "note"], &[]), Some(Violation::Leftover));
        assert_eq!(again(&["seat", "note"], &[Keep { step: "seat", condition: None }]), None);
        assert_eq!(again(&["seat", "ride"], &[]), None);
    }
}
