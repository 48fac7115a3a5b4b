//! Decides whether a run may be rewound to a step.
//!
//! The rewind is simulated on a copy of the run, and the result must meet two conditions. The effects of earlier steps
//! must be as they were when the target step started, because the body will use them again. The effects of the target
//! and of later steps must be undone or harmless, because the body will repeat them under new keys.

use crate::contract::Reversibility;
use crate::definition::{Definition, Lasting, StoredDefinition, Values};
use crate::journal::{Run, StepState};
use crate::run::CallNumber;
use std::collections::{BTreeMap, BTreeSet};

/// Returns the reason why a run cannot be rewound to the call `to`, if there is one.
pub fn refusal(run: &Run, to: CallNumber, rules: &UndoRules) -> Option<String> {
    if run.active_recovery().is_some() {
        return Some("it is recovering from a restore, and may have effects that its journal lacks".to_owned());
    }
    if let Some(reason) = run.prevents_rewind(to) {
        return Some(reason.to_owned());
    }
    let after = match rules.undo(run, to) {
        Ok(after) => after,
        Err(reason) => return Some(reason.to_owned()),
    };
    changed_earlier_effect(run, &after, to).or_else(|| duplicated_effect(&after, to, rules))
}

/// Returns the reason why a child must not be undone and then started again, if there is one.
pub fn refusal_for_child(child: &Run, rules: &UndoRules) -> Option<String> {
    let first = CallNumber(0);
    let reason = match rules.undo(child, first) {
        Ok(after) => duplicated_effect(&after, first, rules)?,
        Err(reason) => reason.to_owned(),
    };
    Some(format!("in its child `{}` (run {}), {reason}", child.saga, child.id))
}

/// Describes an effect before the call `to` that the rewind would not restore. `after` is the run after the undos.
fn changed_earlier_effect(run: &Run, after: &Run, to: CallNumber) -> Option<String> {
    for (call, step) in after.steps().filter(|(call, _)| *call < to && !run.has_lost(*call)) {
        // The body reserves a seat, starts the target step, and then undoes the reservation. After the rewind, it would
        // hold the evidence of a reservation that no longer exists.
        if run.was_undone_since(call, to) {
            return Some(format!("it has undone an earlier step since: rewind to that step, `{}`", step.step));
        }
        // A later capture has consumed an authorization. Only an undo of the capture would bring that back.
        if step.consumed_by.is_some_and(|consumer| consumer >= to) {
            return Some(format!("a later step without an undo has consumed the earlier effect of `{}`", step.step));
        }
    }
    None
}

/// Describes an effect of call `from` or later that survives the undos and would be duplicated.
fn duplicated_effect(after: &Run, from: CallNumber, rules: &UndoRules) -> Option<String> {
    if after.has_started_a_run(from) {
        return Some("it has started a detached run after that step, and would start it again".to_owned());
    }
    let mut repeated_steps = after.steps().filter(|(call, _)| *call >= from && !after.is_rewound(*call));
    repeated_steps.find_map(|(_, step)| surviving_effect(step, rules))
}

/// Describes the effect that a step still has after the undos, if repeating the step would duplicate it.
fn surviving_effect(step: &StepState, rules: &UndoRules) -> Option<String> {
    let name = &step.step;
    let lasting = rules.lasting.get(name);
    // A child can send an email, which nothing undoes. Its status does not matter: a failed child may have sent it, and
    // a running one may still do so.
    if step.child.is_some()
        && let Some(lasting) = lasting
    {
        return Some(format!("its child `{name}` {lasting}, which nothing undoes and which would happen twice"));
    }
    let has_effect = step.output().is_some() && step.undone.is_none();
    if !has_effect {
        return None;
    }
    if lasting.is_some() {
        return Some(format!("the effect of `{name}` cannot be undone, so it would be duplicated"));
    }
    // The step has an undo, but the rewind would not send it, because another step has taken over its effect.
    if rules.compensable.contains(name) {
        return Some(format!("a step without an undo has consumed the effect of `{name}`, which would be duplicated"));
    }
    None
}

/// The names of a saga's steps and children that have an undo, and of those with an effect that no undo removes.
#[derive(Debug, Default)]
pub struct UndoRules {
    compensable: BTreeSet<String>,
    lasting: BTreeMap<String, Lasting<String>>,
}

impl UndoRules {
    pub(crate) fn of(definition: &Definition) -> UndoRules {
        let compensable = definition.steps().into_iter().filter(|step| step.is_compensable());
        UndoRules {
            compensable: compensable.map(|step| step.name.to_owned()).collect(),
            lasting: definition.lasting_by_call(),
        }
    }

    /// Builds the rules from a stored definition.
    pub fn described(definition: &StoredDefinition, values: &Values) -> UndoRules {
        let compensable =
            definition.steps.iter().filter(|step| matches!(step.reversibility, Reversibility::Compensable { .. }));
        UndoRules { compensable: compensable.map(|step| step.step.clone()).collect(), lasting: values.lasting.clone() }
    }

    fn undo(&self, run: &Run, from: CallNumber) -> Result<Run, &'static str> {
        run.simulate_undo(from, |step| self.compensable.contains(step))
    }
}
