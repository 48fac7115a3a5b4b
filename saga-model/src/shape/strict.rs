//! Stricter validation for operator input, which rejects mistakes that serde would silently accept.
//!
//! These are duplicate keys, unknown fields, and an array in place of an object.

use super::{Fields, JsonShape};
use serde::de::{Deserialize, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};
use std::fmt;

impl JsonShape {
    /// Describes a likely mistake in hand-written JSON, even if the type would accept it. The message never quotes the
    /// text. `whole` is the name to use for the whole value.
    pub fn mistake(&self, text: &[u8], whole: &str) -> Option<String> {
        let value = match serde_json::from_slice::<Strict>(text) {
            Ok(Strict(value)) => value,
            Err(error) if error.to_string().starts_with(DUPLICATE_KEY) => {
                return Some(format!("{whole} has a duplicate key at line {} column {}", error.line(), error.column()));
            }
            Err(error) => return Some(format!("{whole} cannot be parsed: {}", crate::payload::unreadable(&error))),
        };
        self.find_mistake(&value, whole)
    }

    fn find_mistake(&self, value: &Value, subject: &str) -> Option<String> {
        let inner = |name: &str| format!("`{name}` in {subject}");
        match (self, value) {
            (JsonShape::Maybe(shape), value) if !value.is_null() => shape.find_mistake(value, subject),
            (JsonShape::List(shape), Value::Array(list)) => {
                list.iter().find_map(|item| shape.find_mistake(item, subject))
            }
            (JsonShape::Tuple(shapes), Value::Array(list)) => {
                list.iter().zip(shapes).find_map(|(item, shape)| shape.find_mistake(item, subject))
            }
            (JsonShape::Map(shape), Value::Object(map)) => {
                map.values().find_map(|value| shape.find_mistake(value, subject))
            }
            (JsonShape::Object(_), Value::Array(_)) => Some(format!("{subject} must be {self}, not a list")),
            (JsonShape::Object(Fields { known, .. }), Value::Object(map)) if !known.is_empty() => {
                if map.keys().any(|name| !known.contains_key(name)) {
                    let names: Vec<String> = known.keys().map(|name| format!("`{name}`")).collect();
                    return Some(format!("{subject} has an unknown field: the known fields are {}", names.join(", ")));
                }
                map.iter().find_map(|(name, value)| known.get(name)?.find_mistake(value, &inner(name)))
            }
            (JsonShape::OneOf(names), Value::Object(map)) => {
                map.iter().find_map(|(name, value)| names.get(name)?.as_ref()?.find_mistake(value, &inner(name)))
            }
            _ => None,
        }
    }
}

const DUPLICATE_KEY: &str = "duplicate key";

/// A JSON value that fails to deserialize if it has a duplicate key.
struct Strict(Value);

impl<'de> Deserialize<'de> for Strict {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Strict, D::Error> {
        deserializer.deserialize_any(StrictVisitor).map(Strict)
    }
}

struct StrictVisitor;

impl<'de> Visitor<'de> for StrictVisitor {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Value, A::Error> {
        let mut values = Vec::new();
        while let Some(Strict(value)) = list.next_element()? {
            values.push(value);
        }
        Ok(values.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Value, A::Error> {
        let mut values = Map::new();
        while let Some(name) = map.next_key::<String>()? {
            if values.contains_key(&name) {
                return Err(A::Error::custom(DUPLICATE_KEY));
            }
            let Strict(value) = map.next_value()?;
            values.insert(name, value);
        }
        Ok(values.into())
    }
}
