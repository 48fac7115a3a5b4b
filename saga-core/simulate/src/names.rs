//! The names by which a simulation knows its sagas and steps.

use saga_model::definition::Definition;
use std::collections::HashMap;

/// The module and function of a step. Two sagas of one family may have different steps of one name.
pub(crate) type StepPath = (&'static str, &'static str);

/// Returns the definitions of a saga and all its descendants, by name.
pub(crate) fn definitions_of(definition: &'static Definition) -> HashMap<&'static str, &'static Definition> {
    let mut known = HashMap::new();
    let mut new = vec![definition];
    while let Some(definition) = new.pop() {
        if known.insert(definition.name, definition).is_none() {
            new.extend(definition.children());
        }
    }
    known
}
