//! The names by which a simulation knows its sagas and steps.

use saga_model::definition::Definition;
use saga_model::journal::Phase;
use std::collections::HashMap;

/// The module and function of a step. Two sagas of one family may have different steps of one name.
pub(crate) type StepPath = (&'static str, &'static str);

/// Names a step, its check or its undo, for messages.
pub(crate) fn function_name(step: &str, phase: Phase) -> String {
    match phase {
        Phase::Forward => step.to_owned(),
        Phase::Check => format!("the check of {step}"),
        Phase::Undo => format!("the undo of {step}"),
    }
}

/// Returns the definitions of a saga and all its descendants, by name.
pub(crate) fn definitions_of(definition: &'static Definition) -> HashMap<&'static str, &'static Definition> {
    let mut known = HashMap::new();
    let mut pending = vec![definition];
    while let Some(definition) = pending.pop() {
        if known.insert(definition.name, definition).is_none() {
            pending.extend(definition.children());
        }
    }
    known
}
