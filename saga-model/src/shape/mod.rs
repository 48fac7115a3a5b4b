//! JSON shapes: schemas that are inferred from Rust types, for programs that do not have the types.
//!
//! A shape validates operator input and describes what to enter instead. It never rejects a value that the type would
//! accept: anything that cannot be inferred is [`JsonShape::Any`].

pub mod form;
mod inference;
mod probe;
mod schema;
mod strict;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt;

/// The shape of a JSON value.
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
    /// A string, with an example if it needs a specific format, such as a date.
    Text(Option<String>),
    /// `null`, or a value of this shape.
    Maybe(Box<JsonShape>),
    /// An array whose elements have this shape.
    List(Box<JsonShape>),
    /// An array with one element for each shape.
    Tuple(Vec<JsonShape>),
    /// An object with arbitrary keys, whose values have this shape.
    Map(Box<JsonShape>),
    /// An object with named fields.
    Object(Fields),
    /// An enum: the name of a unit variant, or an object that maps the name of a variant to its content.
    OneOf(BTreeMap<String, Option<JsonShape>>),
}

/// The fields of an object. Unknown fields are ignored.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
pub struct Fields {
    known: BTreeMap<String, JsonShape>,
    /// The required fields. Each is a name followed by its aliases.
    required: Vec<Vec<String>>,
}

/// A mismatch between a JSON text and a shape. It never quotes the text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Misfit {
    /// The path of the field; empty for the whole value.
    path: String,
    /// A description of the expected value; `None` if the field is missing.
    expected: Option<String>,
}

impl Misfit {
    fn expected(path: &str, shape: &JsonShape) -> Misfit {
        Misfit { path: path.to_owned(), expected: Some(shape.to_string()) }
    }

    /// Returns the error message. `whole` is the name to use for the whole value.
    pub fn words(&self, whole: &str) -> String {
        match &self.expected {
            None => format!("`{}` is missing", self.path),
            Some(expected) if self.path.is_empty() => format!("{whole} must be {expected}"),
            Some(expected) => format!("`{}` must be {expected}", self.path),
        }
    }
}

impl JsonShape {
    pub(crate) fn of<T: DeserializeOwned>() -> JsonShape {
        // The shape is unknown if the type's `Deserialize` panics.
        std::panic::catch_unwind(|| inference::explore(&probe::probe::<T>)).unwrap_or_default()
    }

    /// Returns the shape of an object that requires all of these fields.
    pub fn parameters(parameters: impl IntoIterator<Item = (String, JsonShape)>) -> JsonShape {
        let known: BTreeMap<String, JsonShape> = parameters.into_iter().collect();
        JsonShape::Object(Fields { required: known.keys().map(|name| vec![name.clone()]).collect(), known })
    }

    /// Validates a JSON text against the shape.
    pub fn misfit(&self, text: &[u8]) -> Result<(), Misfit> {
        // Invalid or too deeply nested JSON is left for the caller to reject.
        serde_json::from_slice(text).map_or(Ok(()), |value| self.fits(&value, ""))
    }

    /// Returns the message for a mismatch, with a description of the whole value. `whole` is that value's name.
    pub fn refusal(&self, text: &[u8], whole: &str) -> Option<String> {
        let misfit = self.misfit(text).err()?;
        let message = misfit.words(whole);
        let is_whole = misfit.path.is_empty();
        Some(if is_whole { message } else { format!("{message} in {whole}, which must be {self}") })
    }

    fn fits(&self, value: &Value, path: &str) -> Result<(), Misfit> {
        let inner = |name: &str| if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") };
        match (self, value) {
            (JsonShape::Any, _) | (JsonShape::Null | JsonShape::Maybe(_), Value::Null) => Ok(()),
            (JsonShape::Bool, Value::Bool(_)) | (JsonShape::Text(_), Value::String(_)) => Ok(()),
            (JsonShape::Number, Value::Number(_)) => Ok(()),
            (JsonShape::Integer(min, max), Value::Number(number)) => {
                let fits = number.as_u64().is_some_and(|number| number <= *max)
                    || number.as_i64().is_some_and(|number| number < 0 && number >= *min);
                if fits { Ok(()) } else { Err(Misfit::expected(path, self)) }
            }
            (JsonShape::Maybe(shape), value) => shape.fits(value, path).map_err(|misfit| {
                if misfit.path == path && misfit.expected.is_some() { Misfit::expected(path, self) } else { misfit }
            }),
            (JsonShape::List(shape), Value::Array(list)) => {
                let mut items = list.iter().enumerate();
                items.try_for_each(|(index, item)| shape.fits(item, &inner(&index.to_string())))
            }
            (JsonShape::Tuple(shapes), Value::Array(list)) => {
                let mut items = list.iter().zip(shapes).enumerate();
                items.try_for_each(|(index, (item, shape))| shape.fits(item, &inner(&index.to_string())))
            }
            (JsonShape::Map(shape), Value::Object(map)) => {
                map.iter().try_for_each(|(name, value)| shape.fits(value, &inner(name)))
            }
            // serde also accepts an array for a struct.
            (JsonShape::Object(_), Value::Array(_)) => Ok(()),
            (JsonShape::Object(Fields { known, required }), Value::Object(map)) => {
                let missing = required.iter().find(|names| !names.iter().any(|name| map.contains_key(name)));
                if let Some(name) = missing.and_then(|names| names.first()) {
                    return Err(Misfit { path: inner(name), expected: None });
                }
                let given = map.iter().filter_map(|(name, value)| Some((name, value, known.get(name)?)));
                given.into_iter().try_for_each(|(name, value, shape)| shape.fits(value, &inner(name)))
            }
            (JsonShape::OneOf(names), Value::String(name))
                if matches!(names.get(name), Some(None | Some(JsonShape::Any))) =>
            {
                Ok(())
            }
            (JsonShape::OneOf(names), Value::Object(map)) if map.len() == 1 => {
                let given = map.iter().next().and_then(|(name, value)| Some((name, value, names.get(name)?)));
                match given {
                    Some((name, value, shape)) => shape.as_ref().unwrap_or(&JsonShape::Null).fits(value, &inner(name)),
                    None => Err(Misfit::expected(path, self)),
                }
            }
            _ => Err(Misfit::expected(path, self)),
        }
    }

    /// Returns an example value of this shape.
    pub fn example(&self) -> Value {
        match self {
            JsonShape::Any | JsonShape::Null => Value::Null,
            JsonShape::Bool => true.into(),
            JsonShape::Number => 1.5.into(),
            JsonShape::Integer(_, max) => 17.min(*max).into(),
            JsonShape::Text(example) => example.as_deref().unwrap_or("...").into(),
            JsonShape::Maybe(shape) => shape.example(),
            JsonShape::List(shape) => vec![shape.example()].into(),
            JsonShape::Tuple(shapes) => shapes.iter().map(JsonShape::example).collect(),
            JsonShape::Map(shape) => Value::Object([("...".to_owned(), shape.example())].into_iter().collect()),
            JsonShape::Object(Fields { known, required }) => {
                let names = required.iter().filter_map(|names| names.first());
                let field = |name: &String| (name.clone(), known.get(name).map_or(Value::Null, JsonShape::example));
                Value::Object(names.map(field).collect())
            }
            JsonShape::OneOf(names) => {
                let first = names.iter().min_by_key(|(_, shape)| shape.is_some());
                match first {
                    Some((name, Some(shape))) => Value::Object([(name.clone(), shape.example())].into_iter().collect()),
                    Some((name, None)) => name.as_str().into(),
                    None => Value::Null,
                }
            }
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
            JsonShape::Maybe(shape) => write!(f, "{shape}, or `null`"),
            JsonShape::List(_) | JsonShape::Tuple(_) => write!(f, "a list, such as `{}`", self.example()),
            JsonShape::Map(_) | JsonShape::Object(_) => write!(f, "an object, such as `{}`", self.example()),
            JsonShape::OneOf(names) => {
                let describe = |(name, shape): (&String, &Option<JsonShape>)| match shape {
                    None => format!("`{}`", Value::from(name.as_str())),
                    Some(shape) => format!("`{{{}:{}}}`", Value::from(name.as_str()), shape.example()),
                };
                write!(f, "one of {}", names.iter().map(describe).collect::<Vec<_>>().join(", "))
            }
        }
    }
}
