//! The companions of a step, its undo and its check, with the values that the attribute passes to them.

use super::parameters::Parameter;
use crate::errors::Errors;
use crate::messages;
use crate::parse::Settings;
use syn::{Ident, Path};

/// The name of the step's output among the arguments of an undo.
const OUTPUT: &str = "output";

/// An undo or a check.
pub(crate) struct Companion {
    pub(crate) path: Path,
    /// The arguments in `path(a, b)`. Without parentheses, the function's signature selects them.
    pub(crate) arguments: Option<Vec<Argument>>,
}

pub(crate) struct Argument {
    pub(crate) name: Ident,
    pub(crate) value: ArgumentValue,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ArgumentValue {
    /// The step's input at this index.
    Input(usize),
    Output,
}

impl Companion {
    /// Reads `undo = ..` or `check = ..` from its group. Returns `None` if it is missing or invalid.
    pub(super) fn read(group: &Settings, property: &str, inputs: &[Parameter], errors: &mut Errors) -> Option<Self> {
        let path = group.path(property)?.clone();
        let Some(names) = group.arguments(property) else { return Some(Companion { path, arguments: None }) };
        let mut known: Vec<_> = inputs
            .iter()
            .enumerate()
            .map(|(index, input)| (input.name.to_string(), ArgumentValue::Input(index)))
            .collect();
        if property == "undo" {
            known.push((OUTPUT.to_owned(), ArgumentValue::Output));
        }
        let mut arguments: Vec<Argument> = Vec::new();
        for name in names {
            let values: Vec<_> = known.iter().filter(|(known, _)| name == known).map(|(_, value)| *value).collect();
            match values[..] {
                [] => {
                    let known: Vec<_> = known.iter().map(|(name, _)| name.clone()).collect();
                    errors.at(name, messages::unknown_argument(name, &known));
                }
                [value] if arguments.iter().any(|earlier| earlier.value == value) => {
                    errors.at(name, messages::duplicate(name, name, property));
                }
                [value] => arguments.push(Argument { name: name.clone(), value }),
                _ => errors.at(name, messages::AMBIGUOUS_OUTPUT),
            }
        }
        let is_valid = arguments.len() == names.len();
        is_valid.then_some(Companion { path, arguments: Some(arguments) })
    }

    /// Returns whether the attribute names the arguments, and the output is not among them.
    pub(crate) fn omits_output(&self) -> bool {
        let is_output = |argument: &Argument| argument.value == ArgumentValue::Output;
        self.arguments.as_ref().is_some_and(|arguments| !arguments.iter().any(is_output))
    }
}
