//! Decides whether a run may be rewound to a step.
//!
//! The rewind is simulated on a copy of the run, and the result must meet two conditions. The effects of earlier steps
//! must be as they were when the target step started, because the body will use them again. The effects of the target
//! and of later steps must be undone or harmless, because the body will repeat them under new keys.

use crate::contract::Reversibility;
use crate::definition::{Definition, Lasting, StoredDefinition, Values};
use crate::journal::Run;
use crate::run::CallNumber;
use std::collections::{BTreeMap, BTreeSet};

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

/// Returns the reason why a run cannot be rewound to the call `to`, if there is one.
pub fn refusal(run: &Run, to: CallNumber, rules: &UndoRules) -> Option<String> {
    if run.catch_up().is_some() {
        return Some("it is recovering from a restore, and may have effects that its journal lacks".to_owned());
    }
    let after = match run.prevents_rewind(to).map_or_else(|| rules.undo(run, to), Err) {
        Ok(after) => after,
        Err(reason) => return Some(reason.to_owned()),
    };
    let mut earlier = after.steps().filter(|(call, _)| *call < to && !run.has_lost(*call));
    let changed = earlier.find_map(|(call, step)| {
        if run.was_undone_since(call, to) {
            return Some(format!("it has undone an earlier step since: rewind to that step, `{}`", step.step));
        }
        step.consumed_by
            .filter(|consumer| *consumer >= to)
            .map(|_| format!("a later step without an undo has consumed the earlier effect of `{}`", step.step))
    });
    changed.or_else(|| duplicated_effect(&after, to, rules))
}

/// Returns the reason why a child must not be undone and then started again, if there is one.
pub fn refusal_for_child(child: &Run, rules: &UndoRules) -> Option<String> {
    let first = CallNumber(0);
    let reason = rules
        .undo(child, first)
        .map_or_else(|reason| Some(reason.to_owned()), |after| duplicated_effect(&after, first, rules));
    reason.map(|reason| format!("in its child `{}` (run {}), {reason}", child.saga, child.id))
}

/// Describes an effect of call `from` or later that survives the undo and would be duplicated.
fn duplicated_effect(after: &Run, from: CallNumber, rules: &UndoRules) -> Option<String> {
    if after.has_started_a_run(from) {
        return Some("it has started a detached run after that step, and would start it again".to_owned());
    }
    after.steps().filter(|(call, _)| *call >= from && !after.is_rewound(*call)).find_map(|(_, step)| {
        let name = &step.step;
        match rules.lasting.get(name) {
            // Ignore a child's status: a failed child may have left the effect, and a running one may cause it.
            Some(lasting) if step.child.is_some() => {
                Some(format!("its child `{name}` {lasting}, which nothing undoes and which would happen twice"))
            }
            _ if step.output().is_none() || step.undone.is_some() => None,
            Some(_) => Some(format!("the effect of `{name}` cannot be undone, so it would be duplicated")),
            None => rules.compensable.contains(name).then(|| {
                format!("a step without an undo has consumed the effect of `{name}`, which would be duplicated")
            }),
        }
    })
}
