//! The tree of a serialized value, and the first difference between two trees.

use serde_json::value::RawValue;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

/// JSON that is nested deeper than this is kept as text.
const MAX_DEPTH: usize = 128;

/// A serialized value. It has no `Debug`, to keep it out of logs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum ValueTree {
    /// The JSON of a string, a number, a boolean or `null`.
    Scalar(String),
    /// Items whose order matters.
    List(Vec<ValueTree>),
    /// The sorted items of a hash set.
    Set(Vec<ValueTree>),
    /// A struct, a map, or a variant with data.
    Object(BTreeMap<String, (Key, ValueTree)>),
}

/// The kind of an object's key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Key {
    /// The name of a field or of a parameter.
    Field,
    /// The key of a map, or the name of a variant. It is part of the value, so no message may contain it.
    Data,
    /// Like `Data`, in a map that lists its keys in a random order.
    Hashed,
    /// The name of a field in a struct with `flatten`, or of a flattened variant. Serde does not tell them apart.
    Flattened,
}

impl Key {
    pub(crate) fn is_data(self) -> bool {
        matches!(self, Key::Data | Key::Hashed)
    }

    /// Returns the key as a segment of a path.
    fn segment(self, name: &str) -> String {
        format!(".{}", if self.is_data() { "*" } else { name })
    }
}

/// One step on the way from the root of a tree to a place in it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Segment<'a> {
    Key(&'a str),
    Index(usize),
}

/// Tidies a path that was joined from segments.
fn trimmed(path: &str) -> String {
    path.trim_end_matches(".*").trim_start_matches('.').to_owned()
}

impl ValueTree {
    /// Parses JSON whose type is unknown.
    pub fn untyped(json: &[u8]) -> ValueTree {
        ValueTree::parse(&String::from_utf8_lossy(json), Key::Data, 0)
    }

    pub(crate) fn parse(json: &str, keys: Key, depth: usize) -> ValueTree {
        let (json, inner) = (json.trim(), |raw: &RawValue| ValueTree::parse(raw.get(), keys, depth + 1));
        let parsed = match json.as_bytes().first() {
            _ if depth >= MAX_DEPTH => None,
            Some(b'{') => serde_json::from_str(json).ok().map(|members: BTreeMap<String, &RawValue>| {
                ValueTree::Object(members.into_iter().map(|(name, raw)| (name, (keys, inner(raw)))).collect())
            }),
            Some(b'[') => serde_json::from_str(json)
                .ok()
                .map(|items: Vec<&RawValue>| ValueTree::List(items.into_iter().map(inner).collect())),
            // Another program may have chosen other escapes.
            Some(b'"') if json.contains('\\') => {
                serde_json::from_str(json).ok().map(|text: serde_json::Value| ValueTree::Scalar(text.to_string()))
            }
            _ => None,
        };
        parsed.unwrap_or_else(|| ValueTree::Scalar(json.to_owned()))
    }

    /// Returns the path of the first difference, such as `cart.lines[2].count`. The path contains no value.
    ///
    /// `other` is a tree of the same type, or the parsed JSON from which this value was read.
    pub fn difference(&self, other: &ValueTree) -> Option<String> {
        self.path_to_difference(other).map(|path| trimmed(&path))
    }

    fn path_to_difference(&self, other: &ValueTree) -> Option<String> {
        use ValueTree::{List, Object, Set};
        match (self, other) {
            (Object(members), Object(other_members)) => {
                for (name, (key, value)) in members {
                    let difference = match other_members.get(name) {
                        Some((_, other_value)) => value.path_to_difference(other_value),
                        None => Some(String::new()),
                    };
                    if let Some(inner) = difference {
                        return Some(key.segment(name) + &inner);
                    }
                }
                // All members of this object match, so look for one that only the other object has.
                let (name, (key, _)) = other_members.iter().find(|(name, _)| !members.contains_key(*name))?;
                let has_data_keys = members.values().any(|(key, _)| key.is_data());
                Some(if has_data_keys { String::new() } else { key.segment(name) })
            }
            (List(items), List(other_items)) if items.len() == other_items.len() => {
                for (index, (item, other_item)) in items.iter().zip(other_items).enumerate() {
                    if let Some(inner) = item.path_to_difference(other_item) {
                        return Some(format!("[{index}]{inner}"));
                    }
                }
                None
            }
            _ => {
                let is_equal = match (self, other) {
                    // JSON does not show which of the nested arrays are sets.
                    (Set(_), List(_)) => self.without_order() == other.without_order(),
                    _ => self == other,
                };
                if is_equal { None } else { Some(String::new()) }
            }
        }
    }

    /// Returns the tree with each list as a set, and without the kinds of its keys.
    pub(crate) fn without_order(&self) -> ValueTree {
        match self {
            ValueTree::Scalar(_) => self.clone(),
            ValueTree::List(items) | ValueTree::Set(items) => {
                ValueTree::set(items.iter().map(ValueTree::without_order).collect())
            }
            ValueTree::Object(members) => ValueTree::Object(
                members.iter().map(|(name, (_, value))| (name.clone(), (Key::Data, value.without_order()))).collect(),
            ),
        }
    }

    pub(super) fn set(mut items: Vec<ValueTree>) -> ValueTree {
        items.sort_unstable();
        ValueTree::Set(items)
    }

    /// Returns whether the value has a set whose order can change each time that it is deserialized.
    pub(crate) fn has_random_order(&self) -> bool {
        self.contains(&|tree| matches!(tree, ValueTree::Set(items) if items.len() > 1))
    }

    /// Returns JSON in a fixed order, if the value's own JSON may list a hash table in a random one.
    pub(crate) fn ordered_json(&self) -> Option<String> {
        let needs_ordering = self.has_random_order() || self.contains(&|tree| tree.keys(Key::Hashed) > 1);
        if needs_ordering { Some(self.json(None)) } else { None }
    }

    fn keys(&self, kind: Key) -> usize {
        let ValueTree::Object(members) = self else { return 0 };
        members.values().filter(|(key, _)| *key == kind).count()
    }

    fn contains(&self, matches: &impl Fn(&ValueTree) -> bool) -> bool {
        matches(self)
            || match self {
                ValueTree::Scalar(_) => false,
                ValueTree::List(items) | ValueTree::Set(items) => items.iter().any(|item| item.contains(matches)),
                ValueTree::Object(members) => members.values().any(|(_, value)| value.contains(matches)),
            }
    }

    /// Returns the part of the tree at this place, if there is one.
    pub(crate) fn at(&self, place: &[Segment<'_>]) -> Option<&ValueTree> {
        match (self, place) {
            (_, []) => Some(self),
            (ValueTree::Object(members), [Segment::Key(name), rest @ ..]) => members.get(*name)?.1.at(rest),
            (ValueTree::List(items), [Segment::Index(index), rest @ ..]) => items.get(*index)?.at(rest),
            _ => None,
        }
    }

    /// Calls `visit` with the place and the JSON of each scalar and each empty collection.
    pub(crate) fn for_each_leaf<'a>(&'a self, visit: &mut dyn FnMut(&[Segment<'a>], &'a str)) {
        self.visit_leaves(&mut Vec::new(), visit);
    }

    fn visit_leaves<'a>(&'a self, place: &mut Vec<Segment<'a>>, visit: &mut dyn FnMut(&[Segment<'a>], &'a str)) {
        match self {
            ValueTree::Scalar(json) => visit(place, json),
            ValueTree::List(items) | ValueTree::Set(items) if items.is_empty() => visit(place, "[]"),
            ValueTree::Object(members) if members.is_empty() => visit(place, "{}"),
            ValueTree::List(items) | ValueTree::Set(items) => {
                for (index, item) in items.iter().enumerate() {
                    place.push(Segment::Index(index));
                    item.visit_leaves(place, visit);
                    place.pop();
                }
            }
            ValueTree::Object(members) => {
                for (name, (_, value)) in members {
                    place.push(Segment::Key(name));
                    value.visit_leaves(place, visit);
                    place.pop();
                }
            }
        }
    }

    /// Returns the JSON, with sorted sets and objects. `replaced` is a place, and the JSON to put there.
    pub(crate) fn json(&self, replaced: Option<(&[Segment<'_>], &str)>) -> String {
        let inner = |value: &ValueTree, segment: Segment<'_>| match replaced {
            Some(([first, rest @ ..], json)) if *first == segment => value.json(Some((rest, json))),
            _ => value.json(None),
        };
        match (self, replaced) {
            (_, Some(([], replacement))) => replacement.to_owned(),
            (ValueTree::Scalar(text), _) => text.clone(),
            (ValueTree::List(items) | ValueTree::Set(items), _) => {
                let items = items.iter().enumerate().map(|(index, item)| inner(item, Segment::Index(index)));
                format!("[{}]", Vec::from_iter(items).join(","))
            }
            (ValueTree::Object(members), _) => {
                let members = members.iter().map(|(name, (_, value))| {
                    format!("{}:{}", serde_json::Value::from(name.as_str()), inner(value, Segment::Key(name)))
                });
                format!("{{{}}}", Vec::from_iter(members).join(","))
            }
        }
    }

    /// Returns a digest of the value. Journals store it.
    pub(crate) fn digest(&self) -> [u8; 32] {
        let hash = match self {
            ValueTree::Scalar(json) => Sha256::new_with_prefix("=").chain_update(json),
            ValueTree::List(items) | ValueTree::Set(items) => {
                items.iter().fold(Sha256::new_with_prefix("["), |hash, item| hash.chain_update(item.digest()))
            }
            ValueTree::Object(members) => {
                members.iter().fold(Sha256::new_with_prefix("{"), |hash, (name, (_, value))| {
                    hash.chain_update(Sha256::digest(name)).chain_update(value.digest())
                })
            }
        };
        hash.finalize().into()
    }
}
