//! Enforces a saga's declarations against its journal. The compiler checks them too, but it sees no values.
//!
//! A review opens in place of:
//!
//! - a step whose `requires(..)` is not met;
//! - an `undo` of a step that has none, or after the pivot;
//! - the success of the body, or its next turn, while a *leftover* exists: an effect that may remain only if
//!   `keeps(..)` allows it, and that is neither consumed nor undone.

use crate::contract::Keep;
use crate::decide::{Next, Situation};
use crate::definition::NodeKind;
use crate::exchange::RequestKind;
use crate::journal::{Reason, StepState, Violation};
use crate::run::CallNumber;

/// Returns a review if the request would violate a declaration.
pub(crate) fn check_request(at: &Situation<'_>, request: &RequestKind) -> Option<Next> {
    match request {
        RequestKind::Step { name, .. } => check_requirements(at, name),
        RequestKind::Undo { undone } => check_undo(at, *undone),
        RequestKind::Again { .. } => check_next_turn(at),
        _ => None,
    }
}

/// Returns a review if the body may not succeed yet, because a provisional effect such as a reservation is left.
pub(crate) fn check_success(at: &Situation<'_>) -> Option<Next> {
    check_leftovers(at, "returns `Ok`", |kind| kind.is_provisional(at.keeps))
}

/// Each item of `requires(..)` lists alternatives, and the effect of one of them must stand.
fn check_requirements(at: &Situation<'_>, step: &str) -> Option<Next> {
    for alternatives in at.definition.step(step)?.requirements() {
        let is_met = alternatives.iter().any(|required| at.run.has_standing(required.name));
        if !is_met {
            let required = Vec::from_iter(alternatives.iter().map(|required| required.name)).join("` or `");
            let message =
                format!("`{step}` was not sent: it requires `{required}`, which has not completed or was undone");
            return Some(at.review(None, Reason::ForwardExhausted, Violation::Unmet.report(message)));
        }
    }
    None
}

/// The body may undo a read-only step at any time, and a compensable step before the pivot.
fn check_undo(at: &Situation<'_>, call: CallNumber) -> Option<Next> {
    let contract = at.definition.step(&at.run.step(call)?.step)?;
    let review = |violation: Violation, problem: &str| {
        let message = format!("the body calls `undo` for `{}` ({call}){problem}: its effect remains", contract.name);
        at.review(None, Reason::ForwardExhausted, violation.report(message))
    };
    if contract.is_read_only() {
        return None;
    }
    if !contract.is_compensable() {
        return Some(review(Violation::NoUndo, ", which has no undo"));
    }
    if at.run.past_pivot() {
        return Some(review(Violation::UndoAfterPivot, " after an irreversible step"));
    }
    None
}

/// A turn of a subscription charges a card, and the next turn fails. That turn cannot refund the charge, so every
/// effect that this turn could still undo needs `keeps(..)`, as the provisional ones do.
fn check_next_turn(at: &Situation<'_>) -> Option<Next> {
    check_leftovers(at, "starts its next turn", |kind| {
        let could_still_be_undone = kind.has_an_undo() && !at.run.past_pivot();
        kind.is_provisional(at.keeps) || could_still_be_undone
    })
}

/// Returns a review of the latest leftover. `needs_keeps` selects the steps whose effects need `keeps(..)` to remain,
/// and `ending` says what the body is about to do.
fn check_leftovers(at: &Situation<'_>, ending: &str, needs_keeps: impl Fn(&NodeKind) -> bool) -> Option<Next> {
    let forbidden = Forbidden::find(at, needs_keeps);
    let latest_first = at.run.unsettled_steps().rev();
    let mut leftovers = latest_first.filter_map(|(call, step)| Some((call, forbidden.effect_of(at, call, step)?)));
    let (call, step) = leftovers.next()?;

    let conditions = Vec::from_iter(keeps_of(at, step).filter_map(|keep| keep.condition)).join("` or `");
    let rule = if conditions.is_empty() {
        "is neither consumed, undone nor named in `keeps(..)`".to_owned()
    } else {
        format!("may remain only together with `{conditions}`")
    };
    let others = match leftovers.count() {
        0 => String::new(),
        count => format!(" (further effects to decide: {count})"),
    };
    let message = format!("the body {ending}, but the effect of `{step}` {rule}: undo it or keep it{others}");
    Some(at.review(Some(call), Reason::ForwardExhausted, Violation::Leftover.report(message)))
}

/// The names of the steps whose effects must not remain.
struct Forbidden {
    /// The steps that need `keeps(..)`, and have no item in it that applies.
    steps: Vec<&'static str>,
    /// Those of them that are named in `keeps(a if b)`, while no effect of `b` stands.
    with_unmet_condition: Vec<&'static str>,
}

impl Forbidden {
    fn find(at: &Situation<'_>, needs_keeps: impl Fn(&NodeKind) -> bool) -> Forbidden {
        let applies = |keep: &Keep| keep.condition.is_none_or(|condition| at.run.has_standing(condition));
        let mut forbidden = Forbidden { steps: Vec::new(), with_unmet_condition: Vec::new() };
        for node in at.definition.nodes {
            if needs_keeps(&node.kind)
                && let Some(contract) = node.kind.contract()
                && !keeps_of(at, contract.name).any(applies)
            {
                forbidden.steps.push(contract.name);
                let is_named_in_keeps = keeps_of(at, contract.name).next().is_some();
                if is_named_in_keeps {
                    forbidden.with_unmet_condition.push(contract.name);
                }
            }
        }
        forbidden
    }

    /// Returns the name of the forbidden effect that this unsettled call would leave, if any.
    fn effect_of(&self, at: &Situation<'_>, call: CallNumber, step: &StepState) -> Option<&'static str> {
        if at.run.is_kept_by_operator(call) || step.output().is_none() {
            return None;
        }
        if let Some(name) = self.steps.iter().find(|name| **name == step.step) {
            return Some(name);
        }
        // The saga declares `keeps(seat if ticket)`, and an upgrade has consumed the seat, but no ticket was issued.
        // The upgrade can be undone, and the seat with it, so consuming the seat does not replace the condition.
        consumed_among(at, step, &self.with_unmet_condition)
    }
}

/// Returns the items of `keeps(..)` that name this step.
fn keeps_of<'a>(at: &Situation<'a>, step: &str) -> impl Iterator<Item = &'a Keep> {
    at.keeps.iter().filter(move |keep| keep.step == step)
}

/// Returns one of `names` that an undo of this step would undo with it, because the step has consumed it, directly or
/// through other compensable steps.
fn consumed_among(at: &Situation<'_>, step: &StepState, names: &[&'static str]) -> Option<&'static str> {
    if names.is_empty() || !at.definition.step(&step.step)?.is_compensable() {
        return None;
    }
    for consumed in step.consumes.iter().filter_map(|call| at.run.step(*call)) {
        if let Some(name) = names.iter().find(|name| **name == consumed.step) {
            return Some(name);
        }
        if let Some(name) = consumed_among(at, consumed, names) {
            return Some(name);
        }
    }
    None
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
            let pivot = *step == "ride";
            let consumes = if *step == "perk" { "0" } else { "" };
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
            bindings: &Default::default(),
            reports: &ChildReports::default(),
            now: Timestamp(0),
            under_way: &[],
            previous_lease_end: None,
            store_id: None,
            recovery: None,
            server_change: None,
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
