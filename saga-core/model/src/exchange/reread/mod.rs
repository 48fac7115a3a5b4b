//! A journaled value beside the value that the current type reads from it.
//!
//! The two can differ after a deploy. For example, if a struct gains a field with `#[serde(default)]`, the current
//! value has a field that the journaled one lacks.

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "test code")]
mod tests;

use super::failure::catch_panic;
use crate::journaled::Journaled;
use crate::payload::Payload;
use crate::run::CallNumber;
use crate::value_tree::{Key, ValueTree};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The scalars that stand for the absence of a value.
const EMPTY: [&str; 5] = ["null", "false", "0", "0.0", "\"\""];

/// The outputs of the calls that inputs refer to.
pub type Evidence = [(CallNumber, Payload)];

/// Reads the inputs or the output of one step or saga with its current types. Returns `None` if that fails.
#[derive(Debug, Clone, Copy)]
pub struct ValueReader(pub fn(&Payload, &Evidence) -> Option<Reread>);

/// Readers always compare equal, because the name of the step or saga determines the reader.
impl PartialEq for ValueReader {
    fn eq(&self, _: &ValueReader) -> bool {
        true
    }
}

/// A value as the journal has it, and as the current type reads it.
pub struct Reread {
    recorded: ValueTree,
    /// The value that the user's code receives.
    pub(crate) current: ValueTree,
}

impl fmt::Debug for Reread {
    /// Omits the values, to keep them out of logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reread").finish_non_exhaustive()
    }
}

impl Reread {
    /// Pairs JSON with the value that `read` deserializes from it, if any.
    pub fn new(json: &[u8], read: fn(&[u8]) -> Option<ValueTree>) -> Option<Reread> {
        let current = catch_panic(|| read(json))??;
        // A key that the type does not write was a field: a map keeps all its keys.
        Some(Reread { recorded: ValueTree::parse(&String::from_utf8_lossy(json), Key::Field, 0), current })
    }

    /// Reads a payload as a `T`, if it is one.
    pub fn of<T: Journaled>(payload: &Payload) -> Option<Reread> {
        Reread::new(payload.plain().ok()?, |json| T::recall(json).ok()?.value_tree())
    }

    /// Combines named values, such as the inputs of a call.
    pub fn named(values: impl IntoIterator<Item = (String, Reread)>) -> Reread {
        let mut recorded = BTreeMap::new();
        let mut current = BTreeMap::new();
        for (name, value) in values {
            recorded.insert(name.clone(), (Key::Field, value.recorded));
            current.insert(name, (Key::Field, value.current));
        }
        Reread { recorded: ValueTree::Object(recorded), current: ValueTree::Object(current) }
    }

    /// Returns whether two payloads are equal, or `read` reads the same value from both.
    pub fn is_same(left: &Payload, right: &Payload, read: impl Fn(&Payload) -> Option<Reread>) -> bool {
        if left.same_value(right) {
            return true;
        }
        match (read(left), read(right)) {
            (Some(left), Some(right)) => left.current == right.current,
            _ => false,
        }
    }

    /// Returns the path of the first field that the current type adds, drops, renames or changes.
    pub(crate) fn changed_field(&self) -> Option<String> {
        self.current.difference(&self.recorded)
    }

    /// Returns whether the current type at most renames fields, and adds or omits empty ones.
    pub(crate) fn keeps_values(&self) -> bool {
        self.has_same_values(&EMPTY)
    }

    /// Like `keeps_values`, but only `null` counts as empty.
    pub(crate) fn keeps_exact_values(&self) -> bool {
        self.has_same_values(&["null"])
    }

    /// The name of a variant and the key of a map are values too.
    fn has_same_values(&self, empty: &[&str]) -> bool {
        let recorded = Contents::of(&self.recorded, empty);
        let current = Contents::of(&self.current, empty);
        recorded.scalars == current.scalars && current.data_keys.is_subset(&recorded.keys)
    }
}

/// A flattened tree.
#[derive(Default)]
struct Contents<'a> {
    /// The scalars that are not empty, sorted.
    scalars: Vec<&'a str>,
    keys: BTreeSet<&'a str>,
    /// The keys that name a variant, or an entry of a map.
    data_keys: BTreeSet<&'a str>,
}

impl<'a> Contents<'a> {
    fn of(tree: &'a ValueTree, empty: &[&str]) -> Contents<'a> {
        let mut contents = Contents::default();
        contents.add(tree);
        contents.scalars.retain(|scalar| !empty.contains(scalar));
        contents.scalars.sort_unstable();
        contents
    }

    fn add(&mut self, tree: &'a ValueTree) {
        match tree {
            ValueTree::Scalar(json) => self.scalars.push(json),
            ValueTree::List(items) | ValueTree::Set(items) => items.iter().for_each(|item| self.add(item)),
            ValueTree::Object(members) => {
                for (name, (key, value)) in members {
                    self.keys.insert(name);
                    if key.is_data() {
                        self.data_keys.insert(name);
                    }
                    self.add(value);
                }
            }
        }
    }
}
