//! JSON shapes: schemas that are inferred from Rust types, for programs that do not have the types.
//!
//! A shape validates operator input and describes what to enter instead. It never rejects a value that the type would
//! accept: anything that cannot be inferred is [`JsonShape::Any`], unless the application has declared its schema.

pub(crate) mod basic;
mod check;
mod decimal;
mod declared;
mod evolution;
pub mod form;
mod format;
#[cfg(test)]
mod format_tests;
mod inference;
mod node;
mod probe;
mod recognition;
mod samples;
mod schema;
mod strict;
mod temporal;
#[cfg(test)]
mod tests;

pub use check::Misfit;
pub use declared::Schemas;
pub use evolution::Loss;
pub use format::Format;
pub use strict::{Integers, is_safe_integer};
pub use temporal::{Dialect, Temporal};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::Value;
use std::fmt;

/// The shape of a JSON value. The serde names are stored.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JsonShape {
    /// Any value, or an unknown shape.
    #[default]
    Any,
    /// `null`.
    Null,
    /// `true` or `false`.
    Bool,
    /// A number.
    Number,
    /// An integer in this inclusive range.
    Integer(i64, u64),
    /// A string, with an example if it needs a format that this library cannot check.
    Text(Option<String>),
    /// A value of a well-known type, such as a date.
    Formatted(Format),
    /// `null`, or a value of this shape.
    Maybe(Box<JsonShape>),
    /// An array whose elements have this shape.
    List(Box<JsonShape>),
    /// An array of unknown length, whose first elements have these shapes.
    Prefix(Vec<JsonShape>),
    /// An array with exactly one element for each shape.
    Tuple(Vec<JsonShape>),
    /// An object whose keys have the first shape, and whose values have the second.
    Map(Box<JsonShape>, Box<JsonShape>),
    /// An object with these fields. Unknown fields are ignored.
    Object(Vec<Member>),
    /// An enum: the name of a unit variant, or an object that maps the name of a variant to its content.
    OneOf(Vec<(String, Option<JsonShape>)>),
    /// An object with these fields, and with others that are not known.
    OpenObject(Vec<Member>),
    /// An object with these fields, whose other fields have this shape: a struct with a flattened map.
    ObjectWithMap(Vec<Member>, Box<JsonShape>),
    /// A value of at least one of these shapes, such as the variants of a tagged or untagged enum.
    AnyOf(Vec<JsonShape>),
}

/// Infers the shape of one type.
pub type ShapeOf = fn(&Schemas) -> JsonShape;

/// A field of an object.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Member {
    name: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    aliases: Vec<String>,
    shape: JsonShape,
    presence: Presence,
}

/// Whether an object must have a field.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Presence {
    Required,
    Optional,
    /// The field is not an `Option`, but inference could not tell whether it has a default.
    Unknown,
}

impl Member {
    fn required(name: impl Into<String>, shape: JsonShape) -> Member {
        Member { name: name.into(), aliases: Vec::new(), shape, presence: Presence::Required }
    }

    fn is_required(&self) -> bool {
        self.presence == Presence::Required
    }

    /// Returns the name, followed by the aliases.
    fn names(&self) -> impl Iterator<Item = &String> {
        [&self.name].into_iter().chain(&self.aliases)
    }

    fn has_name(&self, name: &str) -> bool {
        self.names().any(|known| known == name)
    }
}

/// Appends a name to a dot-separated path.
fn join(path: &str, name: impl fmt::Display) -> String {
    if path.is_empty() { name.to_string() } else { format!("{path}.{name}") }
}

/// Returns the text as a JSON string.
fn quoted(text: &str) -> String {
    Value::from(text).to_string()
}

impl JsonShape {
    #[cfg(test)]
    pub(crate) fn of<T: DeserializeOwned>() -> JsonShape {
        JsonShape::infer::<T>(&Schemas::default())
    }

    pub(crate) fn infer<T: DeserializeOwned>(schemas: &Schemas) -> JsonShape {
        // The shape is unknown if the type's `Deserialize` panics.
        std::panic::catch_unwind(|| inference::explore(&probe::probe::<T>, schemas)).unwrap_or_default()
    }

    /// Makes the shape accept any value for a tagged or untagged enum, or for a struct with `flatten`.
    pub fn relax(&mut self) {
        match self {
            JsonShape::OpenObject(_) | JsonShape::ObjectWithMap(..) | JsonShape::AnyOf(_) => *self = JsonShape::Any,
            JsonShape::Maybe(shape) | JsonShape::List(shape) | JsonShape::Map(_, shape) => shape.relax(),
            JsonShape::Prefix(shapes) | JsonShape::Tuple(shapes) => shapes.iter_mut().for_each(JsonShape::relax),
            JsonShape::Object(members) => members.iter_mut().for_each(|member| member.shape.relax()),
            JsonShape::OneOf(variants) => variants.iter_mut().flat_map(|(_, shape)| shape).for_each(JsonShape::relax),
            _ => {}
        }
    }

    /// Returns the shape of an object that requires all of these fields.
    pub fn parameters(parameters: impl IntoIterator<Item = (String, JsonShape)>) -> JsonShape {
        let mut members = Vec::from_iter(parameters.into_iter().map(|(name, shape)| Member::required(name, shape)));
        members.sort_by(|one, other| one.name.cmp(&other.name));
        JsonShape::Object(members)
    }

    /// Returns the shape that also allows `null`.
    fn or_null(self) -> JsonShape {
        if self == JsonShape::Any { self } else { JsonShape::Maybe(Box::new(self)) }
    }

    /// Returns whether this is an integer with more than 32 bits.
    fn is_wide_integer(&self) -> bool {
        match *self {
            JsonShape::Integer(min, max) => min < i32::MIN.into() || max > u32::MAX.into(),
            JsonShape::Formatted(Format::Whole { bits, .. }) => bits > 32,
            _ => false,
        }
    }

    /// Returns the names of the known fields and variants, at any depth.
    pub fn names(&self) -> Vec<&String> {
        use JsonShape as S;
        match self {
            S::Any | S::Null | S::Bool | S::Number | S::Integer(..) | S::Text(_) | S::Formatted(_) => Vec::new(),
            S::Maybe(shape) | S::List(shape) => shape.names(),
            S::Prefix(shapes) | S::Tuple(shapes) | S::AnyOf(shapes) => shapes.iter().flat_map(S::names).collect(),
            S::Map(key, value) => [key.names(), value.names()].concat(),
            S::ObjectWithMap(members, rest) => members
                .iter()
                .flat_map(|member| member.names().chain(member.shape.names()))
                .chain(rest.names())
                .collect(),
            S::Object(members) | S::OpenObject(members) => {
                members.iter().flat_map(|member| member.names().chain(member.shape.names())).collect()
            }
            S::OneOf(variants) => {
                variants.iter().flat_map(|(name, shape)| shape.iter().flat_map(S::names).chain([name])).collect()
            }
        }
    }

    /// Returns an example value of this shape.
    pub fn example(&self) -> Value {
        let object = |name: &str, value| Value::Object([(name.to_owned(), value)].into_iter().collect());
        match self {
            JsonShape::Any | JsonShape::Null => Value::Null,
            JsonShape::Bool => true.into(),
            JsonShape::Number => 1.5.into(),
            JsonShape::Integer(_, max) => 17.min(*max).into(),
            JsonShape::Text(example) => example.as_deref().unwrap_or("...").into(),
            JsonShape::Formatted(format) => serde_json::from_str(&format.json_example()).unwrap_or_default(),
            JsonShape::Maybe(shape) => shape.example(),
            JsonShape::List(shape) => vec![shape.example()].into(),
            JsonShape::Prefix(shapes) | JsonShape::Tuple(shapes) => shapes.iter().map(JsonShape::example).collect(),
            JsonShape::Map(key, value) => match key.example() {
                Value::Null => object("...", value.example()),
                Value::String(key) => object(&key, value.example()),
                key => object(&key.to_string(), value.example()),
            },
            JsonShape::AnyOf(shapes) => shapes.first().map(JsonShape::example).unwrap_or_default(),
            JsonShape::Object(members) | JsonShape::OpenObject(members) | JsonShape::ObjectWithMap(members, _) => {
                let wanted = members.iter().filter(|member| member.presence != Presence::Optional);
                Value::Object(wanted.map(|member| (member.name.clone(), member.shape.example())).collect())
            }
            JsonShape::OneOf(variants) => match variants.iter().min_by_key(|(name, shape)| (shape.is_some(), name)) {
                Some((name, Some(shape))) => object(name, shape.example()),
                Some((name, None)) => name.as_str().into(),
                None => Value::Null,
            },
        }
    }
}

/// Describes the expected input, with an example.
impl fmt::Display for JsonShape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            JsonShape::Any => f.write_str("any JSON value"),
            JsonShape::Null => f.write_str("`null`"),
            JsonShape::Bool => f.write_str("`true` or `false`"),
            JsonShape::Number => f.write_str("a number, such as `1.5`"),
            JsonShape::Integer(min, max) => write!(f, "a whole number from {min} to {max}, without quotes"),
            JsonShape::Text(_) => write!(f, "a quoted string, such as `{}`", self.example()),
            JsonShape::Formatted(format) => f.write_str(&format.describe(&format!("`{}`", format.json_example()))),
            JsonShape::Maybe(shape) => write!(f, "{shape}, or `null`"),
            JsonShape::List(_) | JsonShape::Prefix(_) => write!(f, "a list, such as `{}`", self.example()),
            JsonShape::Tuple(shapes) => write!(f, "a list of {}, such as `{}`", shapes.len(), self.example()),
            JsonShape::Map(..) | JsonShape::Object(_) => write!(f, "an object, such as `{}`", self.example()),
            JsonShape::OpenObject(_) | JsonShape::ObjectWithMap(..) => {
                write!(f, "an object with fields such as `{}`", self.example())
            }
            JsonShape::AnyOf(shapes) => {
                let examples = Vec::from_iter(shapes.iter().map(|shape| format!("`{}`", shape.example())));
                write!(f, "like one of {}", examples.join(", "))
            }
            JsonShape::OneOf(variants) => {
                let describe = |(name, shape): &(String, Option<JsonShape>)| match shape {
                    None => format!("`{}`", quoted(name)),
                    Some(shape) => format!("`{{{}:{}}}`", quoted(name), shape.example()),
                };
                let mut sorted = Vec::from_iter(variants);
                sorted.sort_by_key(|(name, _)| name);
                write!(f, "one of {}", sorted.into_iter().map(describe).collect::<Vec<_>>().join(", "))
            }
        }
    }
}
