//! What people type is held to more than what programs write: a mistake that a type would read over is refused.
//!
//! Decides which these are: a name that is there twice, a field that the type does not have, and an object written as a
//! list.

use super::{Fields, JsonShape};
use serde::de::{Deserialize, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};
use std::fmt;

impl JsonShape {
    /// What is wrong with a text that somebody typed although the type may read it, in words that never quote it.
    /// `whole` names the value.
    pub fn mistake(&self, text: &[u8], whole: &str) -> Option<String> {
        let value = match serde_json::from_slice::<Strict>(text) {
            Ok(Strict(value)) => value,
            Err(error) if error.to_string().starts_with(TWICE) => {
                return Some(format!("{whole} has a name twice, at line {} column {}", error.line(), error.column()));
            }
            Err(error) => return Some(format!("{whole} is not readable: {}", crate::payload::unreadable(&error))),
        };
        self.stray(&value, whole)
    }

    /// What the type would read over.
    fn stray(&self, value: &Value, place: &str) -> Option<String> {
        let inner = |name: &str| format!("`{name}` in {place}");
        match (self, value) {
            (JsonShape::Maybe(shape), value) if !value.is_null() => shape.stray(value, place),
            (JsonShape::List(shape), Value::Array(list)) => list.iter().find_map(|item| shape.stray(item, place)),
            (JsonShape::Tuple(shapes), Value::Array(list)) => {
                list.iter().zip(shapes).find_map(|(item, shape)| shape.stray(item, place))
            }
            (JsonShape::Map(shape), Value::Object(map)) => map.values().find_map(|value| shape.stray(value, place)),
            (JsonShape::Object(_), Value::Array(_)) => Some(format!("{place} has to be {self}, and not a list")),
            (JsonShape::Object(Fields { known, .. }), Value::Object(map)) if !known.is_empty() => {
                if map.keys().any(|name| !known.contains_key(name)) {
                    let names: Vec<String> = known.keys().map(|name| format!("`{name}`")).collect();
                    return Some(format!(
                        "{place} has a field that the saga does not read: there are {}",
                        names.join(", ")
                    ));
                }
                map.iter().find_map(|(name, value)| known.get(name)?.stray(value, &inner(name)))
            }
            (JsonShape::OneOf(names), Value::Object(map)) => {
                map.iter().find_map(|(name, value)| names.get(name)?.as_ref()?.stray(value, &inner(name)))
            }
            _ => None,
        }
    }
}

const TWICE: &str = "a name is there twice";

/// A value without a name that is there twice.
struct Strict(Value);

impl<'de> Deserialize<'de> for Strict {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Strict, D::Error> {
        deserializer.deserialize_any(Reader).map(Strict)
    }
}

struct Reader;

impl<'de> Visitor<'de> for Reader {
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
                return Err(A::Error::custom(TWICE));
            }
            let Strict(value) = map.next_value()?;
            values.insert(name, value);
        }
        Ok(values.into())
    }
}
