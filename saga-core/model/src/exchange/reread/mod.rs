//! A journaled value beside the value that the current type reads from it.

mod ignored;
#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "test code")]
mod tests;

use super::failure::catch_panic;
use crate::journaled::Journaled;
use crate::payload::Payload;
use crate::run::CallNumber;
use crate::value_tree::{Key, ValueTree, trimmed};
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
    /// The paths of recorded fields that the current type ignores.
    ignored: Vec<Vec<String>>,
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
        let read = |json: &[u8]| catch_panic(|| read(json))?;
        // A key that the type has dropped was a field: a map keeps all its keys.
        let (recorded, current) = (ValueTree::parse(&String::from_utf8_lossy(json), Key::Field, 0), read(json)?);
        let mut ignored = Vec::new();
        if current.difference(&recorded).is_some() {
            let known = Contents::of(&current).keys;
            let missing = Contents::of(&recorded).keys.into_keys().filter(|path| !known.contains_key(path));
            ignored = ignored::fields(&recorded, missing.collect(), |json| read(json).as_ref() == Some(&current));
        }
        Some(Reread { recorded, current, ignored })
    }

    /// Reads a payload as a `T`, if it is one.
    pub fn of<T: Journaled>(payload: &Payload) -> Option<Reread> {
        Reread::new(payload.plain().ok()?, |json| T::recall(json).ok()?.value_tree())
    }

    /// Combines named values, such as the inputs of a call.
    pub fn named(values: impl IntoIterator<Item = (String, Reread)>) -> Reread {
        let (mut recorded, mut current, mut ignored) = (BTreeMap::new(), BTreeMap::new(), Vec::new());
        for (name, value) in values {
            ignored.extend(value.ignored.into_iter().map(|path| [vec![name.clone()], path].concat()));
            recorded.insert(name.clone(), (Key::Field, value.recorded));
            current.insert(name, (Key::Field, value.current));
        }
        Reread { recorded: ValueTree::Object(recorded), current: ValueTree::Object(current), ignored }
    }

    /// Returns whether two payloads are equal, or `read` reads the same value from both.
    pub fn is_same(left: &Payload, right: &Payload, read: impl Fn(&Payload) -> Option<Reread>) -> bool {
        left.same_value(right) || read(left).zip(read(right)).is_some_and(|(left, right)| left.current == right.current)
    }

    /// Returns the path of the first field that the current type adds, drops, renames or changes.
    pub(crate) fn changed_field(&self) -> Option<String> {
        self.current.difference(&self.recorded)
    }

    /// Returns whether the current type at most renames fields, adds empty ones, and drops those that are `null`.
    pub(crate) fn keeps_values(&self) -> bool {
        self.has_same_values(&EMPTY) && self.dropped_field().is_none()
    }

    /// Like `keeps_values`, but only `null` counts as empty.
    pub(crate) fn keeps_exact_values(&self) -> bool {
        self.has_same_values(&["null"])
    }

    fn has_same_values(&self, ignored: &[&str]) -> bool {
        Contents::of(&self.recorded).values(ignored) == Contents::of(&self.current).values(ignored)
    }

    /// Returns the path of a recorded field whose value the current type has under no name. The name of a variant and
    /// the key of a map are values too.
    pub(crate) fn dropped_field(&self) -> Option<String> {
        let (recorded, current) = (Contents::of(&self.recorded), Contents::of(&self.current));
        let mut take_renamed = multiset(current.missing_in(&recorded).map(|(_, value)| *value));
        let is_ignored = |path: &[&str]| {
            self.ignored.iter().any(|field| path.get(..field.len()).is_some_and(|start| field == start))
        };
        let scalar = recorded.missing_in(&current).find(|(path, value)| is_ignored(path) || !take_renamed(value));
        // No type tells whether the keys inside an ignored field were data.
        let inside_ignored = || recorded.keys.keys().find(|path| is_ignored(parent(path)));
        let path = scalar
            .map(|(path, _)| path)
            .or_else(inside_ignored)
            .or_else(|| recorded.lost_data_key(&current, is_ignored))?;
        let mut text = String::new();
        for (index, name) in path.iter().enumerate() {
            let key = current.keys.get(&path[..=index]);
            let is_data = current.has_only_data_in(&path[..index]);
            text += &key.unwrap_or(if is_data { &Key::Data } else { &Key::Field }).segment(name);
            // The keys below a dropped field may be data too.
            if key.is_none() {
                break;
            }
        }
        Some(trimmed(&text))
    }
}

/// Returns a function that removes one occurrence of an item, and returns whether one was left.
fn multiset<T: Ord>(items: impl IntoIterator<Item = T>) -> impl FnMut(T) -> bool {
    let mut counts = BTreeMap::<T, usize>::new();
    items.into_iter().for_each(|item| *counts.entry(item).or_default() += 1);
    move |item| counts.get_mut(&item).filter(|left| **left > 0).map(|left| *left -= 1).is_some()
}

/// The keys from the root to a value. All items of a list or set have the same path.
type Path<'a> = Vec<&'a str>;

fn parent<'a, 'b>(path: &'b [&'a str]) -> &'b [&'a str] {
    path.split_last().map_or(path, |(_, parent)| parent)
}

/// A flattened tree.
#[derive(Default)]
struct Contents<'a> {
    keys: BTreeMap<Path<'a>, Key>,
    /// The paths of `keys`, once for each list item that has them.
    occurrences: Vec<Path<'a>>,
    /// For each object with keys, whether all of them are data.
    only_data: BTreeMap<Path<'a>, bool>,
    scalars: Vec<(Path<'a>, &'a str)>,
}

impl<'a> Contents<'a> {
    fn of(tree: &'a ValueTree) -> Contents<'a> {
        let mut contents = Contents::default();
        contents.add(&[], tree);
        contents
    }

    fn add(&mut self, path: &[&'a str], tree: &'a ValueTree) {
        match tree {
            ValueTree::Scalar(json) => self.scalars.push((path.to_vec(), json)),
            ValueTree::List(items) | ValueTree::Set(items) => items.iter().for_each(|item| self.add(path, item)),
            ValueTree::Object(members) => {
                for (name, (key, value)) in members {
                    *self.only_data.entry(path.to_vec()).or_insert(true) &= key.is_data();
                    let path = [path, &[name.as_str()]].concat();
                    self.add(&path, value);
                    self.occurrences.push(path.clone());
                    self.keys.insert(path, *key);
                }
            }
        }
    }

    /// Returns the scalars that `other` does not have at their path, except for `null` fields that it omits. A `null`
    /// counts if its whole parent is missing, because its key may then be data.
    fn missing_in<'b>(&'b self, other: &'b Contents<'a>) -> impl Iterator<Item = &'b (Path<'a>, &'a str)> {
        // List items share a path, so one item must not stand in for another.
        let mut take_theirs = multiset(&other.scalars);
        let is_omitted = |path: &Path<'a>| match path.split_last() {
            Some((_, parent)) => {
                !other.keys.contains_key(path) && (parent.is_empty() || other.keys.contains_key(parent))
            }
            None => false,
        };
        self.scalars.iter().filter(move |scalar| !(take_theirs(scalar) || scalar.1 == "null" && is_omitted(&scalar.0)))
    }

    /// Returns the path of a recorded variant or map key that `current` lacks, or has under another name.
    fn lost_data_key(&self, current: &Contents<'a>, is_ignored: impl Fn(&[&str]) -> bool) -> Option<&Path<'a>> {
        let gained =
            current.keys_missing_in(self).into_iter().filter(|path| current.keys.get(*path) != Some(&Key::Field));
        let with_new_data = BTreeSet::from_iter(gained.map(|path| parent(path)));
        self.keys_missing_in(current).into_iter().find(|path| {
            let object = parent(path);
            // The keys inside a renamed field have no counterpart that could tell their kind.
            let is_in_renamed = !object.is_empty() && !current.keys.contains_key(object);
            let is_replaced = if is_in_renamed { !with_new_data.is_empty() } else { with_new_data.contains(object) };
            current.has_only_data_in(object) || is_replaced && !is_ignored(path)
        })
    }

    /// Returns the keys that `other` has neither at their path, nor elsewhere, as it does inside a renamed field.
    fn keys_missing_in(&self, other: &Contents<'a>) -> Vec<&Path<'a>> {
        fn unmatched<'b, 'a>(own: &'b [Path<'a>], others: &'b [Path<'a>]) -> impl Iterator<Item = &'b Path<'a>> {
            let mut take = multiset(others);
            own.iter().filter(move |path| !take(path))
        }
        let mut take_moved =
            multiset(unmatched(&other.occurrences, &self.occurrences).map(|path| path.last().copied()));
        let missing = unmatched(&self.occurrences, &other.occurrences).filter(|path| !take_moved(path.last().copied()));
        missing.filter_map(|path| Some(self.keys.get_key_value(path)?.0)).collect()
    }

    /// Returns whether the object at this path is a map or a variant.
    fn has_only_data_in(&self, object: &[&'a str]) -> bool {
        self.only_data.get(object).is_some_and(|is_data| *is_data)
    }

    fn values(&self, ignored: &[&str]) -> Vec<&'a str> {
        let mut values =
            Vec::from_iter(self.scalars.iter().map(|(_, value)| *value).filter(|value| !ignored.contains(value)));
        values.sort_unstable();
        values
    }
}
