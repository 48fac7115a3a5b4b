//! Reads JSON one level at a time. Unlike `serde_json::Value`, it keeps the digits of numbers and duplicate keys.

use super::JsonShape;
use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;
use std::fmt;

/// A JSON value whose elements are still slices of the original text.
pub(super) enum Node<'a> {
    Null,
    Bool,
    Number(&'a str),
    Text(String),
    List(Vec<&'a str>),
    Object(Vec<(String, &'a str)>),
}

/// Returns the JSON without surrounding whitespace, or `None` if it is invalid.
pub(super) fn valid_json(text: &[u8]) -> Option<&str> {
    serde_json::from_slice::<&RawValue>(text).ok().map(RawValue::get)
}

impl<'a> Node<'a> {
    /// Parses a result of [`valid_json`], or one of its elements. Fails for a string with a lone surrogate.
    pub(super) fn parse(json: &'a str) -> Option<Node<'a>> {
        Some(match json.as_bytes().first()? {
            b'n' => Node::Null,
            b't' | b'f' => Node::Bool,
            b'"' => Node::Text(serde_json::from_str(json).ok()?),
            b'[' => {
                let items: Vec<&RawValue> = serde_json::from_str(json).ok()?;
                Node::List(items.into_iter().map(RawValue::get).collect())
            }
            b'{' => Node::Object(serde_json::Deserializer::from_str(json).deserialize_map(Entries).ok()?),
            _ => Node::Number(json),
        })
    }
}

struct Entries;

impl<'de> Visitor<'de> for Entries {
    type Value = Vec<(String, &'de str)>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut entries = Vec::new();
        while let Some((name, value)) = map.next_entry::<String, &RawValue>()? {
            entries.push((name, value.get()));
        }
        Ok(entries)
    }
}

impl JsonShape {
    /// Returns the elements of `node` that this shape describes: the index or name, the shape and the JSON of each.
    pub(super) fn children<'a>(&self, node: &Node<'a>) -> Vec<(String, &JsonShape, &'a str)> {
        let items = |list: &[&'a str]| Vec::from_iter((0..).map(|index: usize| index.to_string()).zip(list.to_vec()));
        match (self, node) {
            (JsonShape::Maybe(shape), node) => shape.children(node),
            (JsonShape::List(shape), Node::List(list)) => {
                items(list).into_iter().map(|(index, json)| (index, &**shape, json)).collect()
            }
            (JsonShape::Prefix(shapes) | JsonShape::Tuple(shapes), Node::List(list)) => {
                items(list).into_iter().zip(shapes).map(|((index, json), shape)| (index, shape, json)).collect()
            }
            (_, Node::Object(entries)) => {
                entries.iter().filter_map(|(name, json)| Some((name.clone(), self.entry(name)?, *json))).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Returns whether this name is the key of a map. A key is the user's data, so messages must not quote it.
    pub(super) fn is_map_key(&self, name: &str) -> bool {
        match self.without_null() {
            JsonShape::ObjectWithMap(members, _) => !members.iter().any(|member| member.has_name(name)),
            shape => matches!(shape, JsonShape::Map(..)),
        }
    }

    /// Returns the shape of the value under this key.
    pub(super) fn entry(&self, name: &str) -> Option<&JsonShape> {
        match self {
            JsonShape::Map(_, value) => Some(value),
            JsonShape::Object(members) | JsonShape::OpenObject(members) => {
                members.iter().find(|member| member.has_name(name)).map(|found| &found.shape)
            }
            JsonShape::ObjectWithMap(members, rest) => {
                Some(members.iter().find(|member| member.has_name(name)).map_or(rest, |found| &found.shape))
            }
            JsonShape::OneOf(variants) => {
                let (_, content) = variants.iter().find(|(known, _)| known == name)?;
                Some(content.as_ref().unwrap_or(&JsonShape::Null))
            }
            _ => None,
        }
    }
}
