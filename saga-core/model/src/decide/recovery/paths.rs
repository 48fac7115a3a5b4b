//! Finds the effects that the lost execution may have had, and that this one may not repeat.
//!
//! The *lost execution* is what the run has done in the commits that a restore has erased.
//!
//! The saga's definition is a graph with a node for each place in the body that makes a call. The functions here start
//! at the run's calls, follow that graph, and return the nodes with an effect. An empty set means that nothing is at risk.

use super::evidence::{rules_out_later_steps, sees_lost_period};
use crate::contract::{Idempotency, StepContract};
use crate::decide::Situation;
use crate::decide::inputs::lost_inputs;
use crate::definition::{Definition, Follow, NodeKind, NodeSet, On};
use crate::journal::{By, CallState, CatchUp, Look, StepState, StepStatus, ValueKind, WaitKind, WaitName, WaitState};
use crate::payload::Payload;
use crate::run::CallNumber;

/// Returns the effects of the other paths to which the results since the loss could have led.
pub(super) fn on_other_paths(at: &Situation<'_>, state: &CatchUp) -> NodeSet {
    let definition = at.definition;
    // Take an `if` without an `else`. The run either enters it and repeats its effects, or `skipped` finds them later.
    // So a choice matters here only if two of its alternatives have effects. Concurrent branches have no such order.
    let min_alternatives = if definition.has_branches() { 1 } else { 2 };
    let mut effects = NodeSet::NONE;
    for &call in at.run.untrusted_results() {
        effects = effects.or(after_other_outcome(at, state, call));
        if may_differ(at, state, call) {
            let nodes = nodes_of(at, call);
            let from_here_on = nodes.or(definition.after(nodes, Follow::Possible));
            effects = effects.or(definition.effects_of_choices(from_here_on, min_alternatives));
        }
    }
    effects
}

/// Returns whether the lost execution has left no effect beyond the journal's, given that this step has none.
pub(super) fn ends_at(at: &Situation<'_>, state: &CatchUp, call: CallNumber) -> bool {
    let definition = at.definition;
    let nodes = nodes_of(at, call);
    let Some(contract) = at.run.step(call).and_then(|step| definition.step(&step.step)) else { return false };
    if !sees_lost_period(contract) || definition.may_be_concurrent(nodes) || !after_failure(at, call).is_empty() {
        return false;
    }
    // The lost execution may have had the effect, and undone it. Only an unwind removes the later ones too.
    if contract.is_compensable() && !definition.unwinds_cleanly_to(nodes) {
        return false;
    }
    // The lost execution must have had no way to another effect before it came to this step.
    let has_other_way = |earlier: CallNumber| {
        let between = definition.reach(nodes_of(at, earlier), nodes, Follow::Possible).without(nodes);
        let has_choice = may_differ(at, state, earlier) && !definition.effects_of_choices(between, 2).is_empty();
        has_choice || !after_other_outcome(at, state, earlier).is_empty()
    };
    !at.run.untrusted_results().iter().any(|earlier| *earlier < call && has_other_way(*earlier))
}

/// Returns whether a child cannot have completed in the lost execution, given that this step has no effect.
pub(super) fn is_needed_to_complete(at: &Situation<'_>, call: CallNumber) -> bool {
    let definition = at.definition;
    let nodes = nodes_of(at, call);
    // The parent may have recalled a child that had completed, which has undone the step.
    let may_have_been_recalled = at.run.parent.is_some_and(|parent| parent.holds);
    let without_the_step =
        definition.reach(NodeSet::one(0), nodes, Follow::Possible).or(definition.after(nodes, Follow::Refused));
    !may_have_been_recalled && !without_the_step.iter().any(|node| definition.completes_at(node))
}

/// Returns the effects that follow if a step that has failed here succeeded in the lost execution, or the reverse.
fn after_other_outcome(at: &Situation<'_>, state: &CatchUp, call: CallNumber) -> NodeSet {
    let Some(step) = at.run.step(call) else { return NodeSet::NONE };
    if has_same_outcome(at, state, call, step) {
        return NodeSet::NONE;
    }
    // This includes a step that was skipped since the backup: in the lost period, a retry of it may have succeeded.
    if step.output().is_none() {
        return after_success(at, call, step);
    }
    if !may_have_failed(at, step) {
        return NodeSet::NONE;
    }
    let mut error_handlers = NodeSet::NONE;
    for node in nodes_of(at, call).iter() {
        for edge in at.definition.next(node).iter().filter(|edge| edge.on == On::Refused) {
            error_handlers = error_handlers.or(NodeSet::one(usize::from(edge.to)));
        }
    }
    at.definition.effects_from(error_handlers)
}

/// Returns whether a child's checks show that it had this outcome in the lost period, if it had one.
///
/// A found effect proves that only if one execution was lost. Suppose that a parcel was refused and refunded, then shipped
/// after a first restore, and that a second restore has lost both. The trust rules that out.
fn has_same_outcome(at: &Situation<'_>, state: &CatchUp, call: CallNumber, step: &StepState) -> bool {
    lost_inputs::is_trusted(at) && state.child_outcomes.get(&call) == Some(&step.output().is_some())
}

/// Returns the effects that can remain if a step that has not completed here did so in the lost execution.
pub(super) fn after_success(at: &Situation<'_>, call: CallNumber, step: &StepState) -> NodeSet {
    let definition = at.definition;
    if definition.has_branches() {
        return definition.effects();
    }
    let nodes = nodes_of(at, call);
    let later_effects = effects_after(at, nodes, Follow::Done);
    if let Some(contract) = definition.step(&step.step)
        && rules_out_later_steps(at, contract)
        && step.check.look == Some(Look::NotApplied)
    {
        // A check has found no effect, and no undo can have removed one. So the step never succeeded.
        if !contract.is_compensable() {
            return NodeSet::NONE;
        }
        // If the effect ever existed, an unwind has removed it, and before that the effects of the later steps.
        if !definition.undoes_in_body() {
            return later_effects.iter().filter(|node| definition.nodes[*node].kind.may_outlast_an_unwind()).collect();
        }
    }
    // Nothing has looked for the step's own effect. A transactional one is gone, but its outbox messages may be out.
    let was_never_sent = step.forward.started == 0 && step.child.is_none();
    let has_barrier_row = definition.step(&step.step).is_some_and(StepContract::uses_own_connection);
    if step.transactional || has_barrier_row || was_never_sent {
        return later_effects.or(nodes.and(definition.effects()));
    }
    later_effects
}

/// Returns the effects that can follow a failure of this call.
pub(super) fn after_failure(at: &Situation<'_>, call: CallNumber) -> NodeSet {
    effects_after(at, nodes_of(at, call), Follow::Refused)
}

/// Returns the effects that the body has passed by since its last one, perhaps only because it has other values.
pub(super) fn skipped(at: &Situation<'_>, state: &CatchUp) -> NodeSet {
    if !has_other_values(at, state) {
        return NodeSet::NONE;
    }
    let definition = at.definition;
    let last = last_common_call(at, state);
    let outcome = if last.unsuccessful_step.is_some() { Follow::Refused } else { Follow::Done };
    let next = definition.successors_of(last.nodes, outcome);
    // The body may have come through any node that it can reach without another effect.
    let passed = definition.reach(next, definition.effects(), Follow::Possible).without(definition.effects());
    definition.effects_of_choices(passed.or(last.nodes), 1)
}

/// Returns the effects that the run would not repeat if it stopped now.
pub(super) fn ahead(at: &Situation<'_>, state: &CatchUp) -> NodeSet {
    if at.definition.has_branches() {
        return at.definition.effects();
    }
    let last = last_common_call(at, state);
    match last.unsuccessful_step {
        Some((call, step)) => after_success(at, call, step).or(effects_after(at, last.nodes, Follow::Refused)),
        None => effects_after(at, last.nodes, Follow::Done),
    }
}

/// The last place in the body at which the two executions are known to agree.
struct CommonCall<'a> {
    nodes: NodeSet,
    /// The call, if it is a step that has failed or is still open.
    unsuccessful_step: Option<(CallNumber, &'a StepState)>,
}

/// Returns the latest call that has an effect or precedes the lost period, or else the start of the body.
fn last_common_call<'a>(at: &Situation<'a>, state: &CatchUp) -> CommonCall<'a> {
    let count = u32::try_from(at.run.calls.len()).unwrap_or(u32::MAX);
    for call in (0..count).rev().map(CallNumber) {
        let nodes = nodes_of(at, call);
        if at.run.is_rewound(call) || nodes.is_empty() {
            continue;
        }
        let precedes_the_loss = (call.0 as usize) < state.shared_calls;
        if precedes_the_loss || nodes.iter().any(|node| at.definition.effect_at(node).is_some()) {
            let unsuccessful_step = match at.run.step(call) {
                Some(step) if !at.run.has_passed(call) => Some((call, step)),
                _ => None,
            };
            return CommonCall { nodes, unsuccessful_step };
        }
    }
    CommonCall { nodes: NodeSet::one(0), unsuccessful_step: None }
}

/// Returns whether this run is a child that may have completed in the lost period, although it is waiting now.
///
/// For example, a step may have failed then, and the body returns `Ok` early after that failure. The parent would have
/// gone on to its next effects.
pub(super) fn may_have_completed(at: &Situation<'_>, state: &CatchUp) -> bool {
    if at.run.parent.is_none() {
        return false;
    }
    if has_other_values(at, state) {
        return true;
    }
    let is_child_that_may_have_failed =
        |call| state.children.get(&call).is_some_and(|has_only_waited| !has_only_waited);
    at.run.untrusted_results().iter().any(|call| can_complete_after_failure(at, *call))
        || at
            .run
            .open_steps()
            .any(|(call, _)| is_child_that_may_have_failed(call) && can_complete_after_failure(at, call))
}

fn can_complete_after_failure(at: &Situation<'_>, call: CallNumber) -> bool {
    if !at.run.step(call).is_some_and(|step| may_have_failed(at, step)) {
        return false;
    }
    at.definition.after(nodes_of(at, call), Follow::Refused).iter().any(|node| at.definition.completes_at(node))
}

/// Returns whether an effect can follow any of the open waits.
pub(super) fn waits_before_an_effect(at: &Situation<'_>) -> bool {
    at.run.open_waits().any(|(call, _)| !at.definition.effects_from(nodes_of(at, call)).is_empty())
}

/// Returns whether a run of this saga could have had other effects with other inputs.
pub(super) fn inputs_matter(saga: &Definition, inputs: &Payload) -> bool {
    inputs.bytes() != b"{}" && saga.depends_on_inputs()
}

/// Returns whether any of the body's values may differ from those of the lost execution.
pub(super) fn has_other_values(at: &Situation<'_>, state: &CatchUp) -> bool {
    at.run.untrusted_results().iter().any(|call| may_differ(at, state, *call))
}

/// Returns whether the body may have got another value from this call in the lost execution.
pub(super) fn may_differ(at: &Situation<'_>, state: &CatchUp, call: CallNumber) -> bool {
    match &at.run.calls[call.0 as usize] {
        CallState::Step(step) => step_may_differ(at, call, step),
        CallState::Wait(wait) => wait_may_differ(at, state, call, wait),
        // The other values, such as new IDs, are derived from the run and the call.
        CallState::Value(value) => value.kind() == ValueKind::Now,
    }
}

fn step_may_differ(at: &Situation<'_>, call: CallNumber, step: &StepState) -> bool {
    let StepStatus::Done { output, by } = &step.status else { return true };
    let Some(contract) = at.definition.step(&step.step) else { return true };
    // The service has replayed its answer for the key, or a check or a person has found the lost effect itself.
    let is_same_effect = !contract.is_read_only() && (contract.idempotency == Idempotency::ByKey || *by != By::Reply);
    if has_content(output) && !is_same_effect {
        return true;
    }
    // The body may keep the step's `Result` in a variable, and look at it later. The graph then has one edge for both
    // outcomes, so the outcome is a value like any other.
    let keeps_result = |node| at.definition.next(node).iter().any(|edge| edge.on == On::Any);
    may_have_failed(at, step) && nodes_of(at, call).iter().any(keeps_result)
}

fn wait_may_differ(at: &Situation<'_>, state: &CatchUp, call: CallNumber, wait: &WaitState) -> bool {
    if let Some(Some(signal)) = &wait.ended {
        let may_have_timed_out = at.run.lost_timeout(call, wait).is_some_and(|timeout| timeout <= state.lost.until);
        return (has_content(signal) && !is_repeated_signal(at, state, call)) || may_have_timed_out;
    }
    // The wait has timed out here, but the lost execution may have got its signal. During a recovery, a wait times out
    // only after a person has ruled that out, so this concerns the timeouts from before the run knew of the loss.
    let was_unguarded = wait.settled <= Some(state.unguarded_entries);
    matches!(wait.kind, WaitKind::Signal { .. }) && was_unguarded
}

/// Returns whether the signal of this wait is the one that the lost execution got. An operator has confirmed that the
/// saga's signals are repeated unchanged, and a check has found that the lost execution went on in the same way.
fn is_repeated_signal(at: &Situation<'_>, state: &CatchUp, call: CallNumber) -> bool {
    lost_inputs::is_trusted(at) && state.found.last().is_some_and(|found| *found > call)
}

fn has_content(value: &Payload) -> bool {
    value.bytes() != b"null"
}

/// Returns whether the body may have got an error from this step in the lost execution.
fn may_have_failed(at: &Situation<'_>, step: &StepState) -> bool {
    let is_found_pivot = step.pivot && matches!(step.status, StepStatus::Done { by: By::Check | By::Person, .. });
    let never_fails = at.definition.step(&step.step).is_some_and(|contract| contract.retriable);
    !is_found_pivot && !never_fails
}

fn effects_after(at: &Situation<'_>, nodes: NodeSet, outcome: Follow) -> NodeSet {
    at.definition.after(nodes, outcome).and(at.definition.effects())
}

/// Returns the nodes that may have made this call. A journal has names, not nodes. If the body calls `charge` in two
/// places, the call therefore stands for both, which can only add effects.
fn nodes_of(at: &Situation<'_>, call: CallNumber) -> NodeSet {
    let state = &at.run.calls[call.0 as usize];
    let nodes = at.definition.nodes;
    (0..nodes.len()).filter(|node| can_make(&nodes[*node].kind, state)).collect()
}

fn can_make(node: &NodeKind, call: &CallState) -> bool {
    let is_named = |name: &str| node.contract().is_some_and(|contract| contract.name == name);
    match call {
        CallState::Step(step) => is_named(&step.step),
        CallState::Wait(wait) => match (&wait.kind, node) {
            (WaitKind::Signal { name: awaited, .. }, NodeKind::Signal { name, .. }) => WaitName(awaited).is_for(name),
            (WaitKind::Sleep { .. }, NodeKind::Sleep) => true,
            _ => false,
        },
        CallState::Value(value) => match value.kind() {
            ValueKind::DetachedStart(saga) => is_named(saga),
            ValueKind::Now => *node == NodeKind::NOW,
            _ => false,
        },
    }
}
