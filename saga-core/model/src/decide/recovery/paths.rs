//! Finds the effects that the lost execution may have had, and that this one may not repeat.
//!
//! A journal has names, not nodes, so a call stands for every node with its name. That can only add effects.

use crate::contract::{Idempotency, Reversibility};
use crate::decide::Situation;
use crate::definition::{Definition, Follow, NodeKind, NodeSet, On};
use crate::journal::{By, CallState, CatchUp, Look, StepState, StepStatus, ValueKind, WaitKind, WaitName};
use crate::payload::Payload;
use crate::run::CallNumber;

fn nodes_of(at: &Situation<'_>, call: CallNumber) -> NodeSet {
    let is_named = |kind: &NodeKind, name: &str| kind.contract().is_some_and(|contract| contract.name == name);
    let matches = |kind: &NodeKind| match &at.run.calls[call.0 as usize] {
        CallState::Step(step) => is_named(kind, &step.step),
        CallState::Wait(wait) => match (&wait.kind, kind) {
            (WaitKind::Signal { name: wait, .. }, NodeKind::Signal { name, .. }) => WaitName(wait).is_for(name),
            (wait, kind) => matches!((wait, kind), (WaitKind::Sleep { .. }, NodeKind::Sleep)),
        },
        CallState::Value(value) => match value.kind() {
            ValueKind::DetachedStart(saga) => is_named(kind, saga),
            value => value == ValueKind::Now && *kind == NodeKind::NOW,
        },
    };
    at.definition.nodes.iter().enumerate().filter(|(_, node)| matches(&node.kind)).map(|(index, _)| index).collect()
}

fn effects_after(at: &Situation<'_>, nodes: NodeSet, outcome: Follow) -> NodeSet {
    at.definition.after(nodes, outcome).and(at.definition.effects())
}

/// Returns whether the body may have got another value from this call in the lost execution.
pub(super) fn may_differ(at: &Situation<'_>, state: &CatchUp, call: CallNumber) -> bool {
    let has_content = |value: &Payload| value.bytes() != b"null";
    match &at.run.calls[call.0 as usize] {
        CallState::Step(step) => {
            let (StepStatus::Done { output, by }, Some(contract)) = (&step.status, at.definition.step(&step.step))
            else {
                return true;
            };
            let is_repeated =
                !contract.is_read_only() && (contract.idempotency == Idempotency::ByKey || *by != By::Reply);
            // Without an edge for its error, the step's `Result` is a value like any other.
            let is_value = |node| at.definition.next(node).iter().any(|edge| edge.on == On::Any);
            has_content(output) && !is_repeated || may_have_failed(at, step) && nodes_of(at, call).iter().any(is_value)
        }
        CallState::Wait(wait) => match &wait.ended {
            Some(Some(signal)) => {
                has_content(signal)
                    || at.run.lost_timeout(call, wait).is_some_and(|timeout| timeout <= state.lost.until)
            }
            // During a recovery, a wait for a signal elapses only after a person has ruled out a lost signal.
            _ => matches!(wait.kind, WaitKind::Signal { .. }) && wait.settled <= Some(state.unguarded_entries),
        },
        CallState::Value(value) => value.kind() == ValueKind::Now,
    }
}

fn may_have_failed(at: &Situation<'_>, step: &StepState) -> bool {
    let was_found = step.pivot && matches!(step.status, StepStatus::Done { by: By::Check | By::Person, .. });
    !was_found && at.definition.step(&step.step).is_none_or(|contract| !contract.retriable)
}

/// Returns whether any of the body's values may differ from those of the lost execution.
pub(super) fn has_other_values(at: &Situation<'_>, state: &CatchUp) -> bool {
    at.run.untrusted_results().iter().any(|call| may_differ(at, state, *call))
}

/// Returns whether a run of this saga could have had other effects with other inputs.
pub(super) fn inputs_matter(saga: &Definition, inputs: &Payload) -> bool {
    inputs.bytes() != b"{}" && saga.depends_on_inputs()
}

/// Returns the effects that can remain if a step that has not completed here did so in the lost execution.
pub(super) fn after_success(at: &Situation<'_>, call: CallNumber, step: &StepState) -> NodeSet {
    if at.definition.has_branches() {
        return at.definition.effects();
    }
    let nodes = nodes_of(at, call);
    let effects = effects_after(at, nodes, Follow::Done);
    let contract = at.definition.step(&step.step).filter(|contract| !contract.is_read_only());
    match contract.filter(|_| step.check.look == Some(Look::NotApplied)) {
        Some(absent) if !absent.is_compensable() => NodeSet::NONE,
        // If the effect ever existed, an unwind has removed it, and those of the later steps before it.
        Some(_) if !at.definition.undoes_in_body() => {
            let may_outlast_an_unwind = |node: &usize| match at.definition.nodes[*node].kind {
                NodeKind::Step(contract) => contract.reversibility == Reversibility::Kept,
                kind => kind.contract().is_some(),
            };
            effects.iter().filter(may_outlast_an_unwind).collect()
        }
        // Nothing has looked for the step's own effect, or for its outbox messages.
        _ if step.transactional || step.forward.started == 0 && step.child.is_none() => {
            effects.or(nodes.and(at.definition.effects()))
        }
        _ => effects,
    }
}

/// Returns the effects that can follow a failure of this call.
pub(super) fn after_failure(at: &Situation<'_>, call: CallNumber) -> NodeSet {
    effects_after(at, nodes_of(at, call), Follow::Refused)
}

/// Returns whether the run is a child that other results may have led to its end, and so its parent to later effects.
pub(super) fn may_have_completed(at: &Situation<'_>, state: &CatchUp) -> bool {
    let completes = |node| at.definition.completes_at(node);
    let completes_after_failure = |call| {
        at.run.step(call).is_some_and(|step| may_have_failed(at, step))
            && at.definition.after(nodes_of(at, call), Follow::Refused).iter().any(completes)
    };
    let children = at.run.open_steps().map(|(call, _)| call).filter(|call| state.children.get(call) == Some(&false));
    at.run.parent.is_some()
        && (has_other_values(at, state)
            || at.run.untrusted_results().iter().copied().chain(children).any(completes_after_failure))
}

/// Returns the effects of the other paths to which the latest results could have led.
pub(super) fn on_other_paths(at: &Situation<'_>, state: &CatchUp) -> NodeSet {
    let definition = at.definition;
    // If only one alternative has effects, the run either repeats them or meets `skipped`.
    let min = if definition.has_branches() { 1 } else { 2 };
    let alternatives = |&call: &CallNumber| {
        let nodes = nodes_of(at, call);
        let other_outcome = match at.run.step(call) {
            Some(step) if step.output().is_none() => after_success(at, call, step),
            Some(step) if may_have_failed(at, step) => {
                let edges = nodes.iter().flat_map(|node| definition.next(node)).filter(|edge| edge.on == On::Refused);
                definition.effects_from(edges.map(|edge| usize::from(edge.to)).collect())
            }
            _ => NodeSet::NONE,
        };
        if !may_differ(at, state, call) {
            return other_outcome;
        }
        other_outcome.or(definition.effects_of_choices(nodes.or(definition.after(nodes, Follow::Possible)), min))
    };
    at.run.unused_results().iter().map(alternatives).fold(NodeSet::NONE, NodeSet::or)
}

/// Returns the latest call that has an effect or that both executions share, with its nodes. Otherwise returns the start.
fn last_common_call(at: &Situation<'_>, state: &CatchUp) -> (Option<CallNumber>, NodeSet) {
    let calls = (0..u32::try_from(at.run.calls.len()).unwrap_or(u32::MAX)).rev().map(CallNumber);
    let mut calls = calls.filter(|call| !at.run.is_rewound(*call)).map(|call| (call, nodes_of(at, call)));
    let found = calls.find(|(call, nodes)| {
        nodes.iter().any(|node| (call.0 as usize) < state.shared_calls || at.definition.effect_at(node).is_some())
    });
    found.map_or((None, NodeSet::one(0)), |(call, nodes)| (Some(call), nodes))
}

/// Returns the effects that the body has chosen to skip since its last one, perhaps because of other values.
pub(super) fn skipped(at: &Situation<'_>, state: &CatchUp) -> NodeSet {
    if !has_other_values(at, state) {
        return NodeSet::NONE;
    }
    let (definition, (call, last)) = (at.definition, last_common_call(at, state));
    let has_failed = call.and_then(|call| at.run.step(call)).is_some_and(|step| step.output().is_none());
    let next = definition.successors_of(last, if has_failed { Follow::Refused } else { Follow::Done });
    let passed = definition.reach(next, definition.effects(), Follow::Possible).without(definition.effects());
    definition.effects_of_choices(passed.or(last), 1)
}

/// Returns the effects that the run would not repeat if it stopped now.
pub(super) fn ahead(at: &Situation<'_>, state: &CatchUp) -> NodeSet {
    if at.definition.has_branches() {
        return at.definition.effects();
    }
    let (call, nodes) = last_common_call(at, state);
    match call.and_then(|call| Some((call, at.run.step(call)?))) {
        Some((call, step)) if step.output().is_none() => {
            after_success(at, call, step).or(effects_after(at, nodes, Follow::Refused))
        }
        _ => effects_after(at, nodes, Follow::Done),
    }
}

/// Returns whether an effect can follow any of the open waits.
pub(super) fn waits_before_an_effect(at: &Situation<'_>) -> bool {
    at.run.open_waits().any(|(call, _)| !at.definition.effects_from(nodes_of(at, call)).is_empty())
}
