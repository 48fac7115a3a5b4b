//! The shape of JSON values: what a type reads, for programs that do not have the type.
//!
//! Decides whether a person's text can be such a value, and what to type instead. It refuses no value that the type
//! would read: what cannot be told of a type is [`JsonShape::Any`].

pub mod form;
mod inference;
mod probe;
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
    /// Anything, or not known.
    #[default]
    Any,
    /// `null`.
    Null,
    /// `true` or `false`.
    Bool,
    /// A number.
    Number,
    /// A whole number.
    Integer(i64, u64),
    /// A text. Where it has to have a form, such as a date, an example of it.
    Text(Option<String>),
    /// `null`, or this.
    Maybe(Box<JsonShape>),
    /// A list of these.
    List(Box<JsonShape>),
    /// A list with one value of each.
    Tuple(Vec<JsonShape>),
    /// An object with any names and these values.
    Map(Box<JsonShape>),
    /// An object.
    Object(Fields),
    /// One of these names, or an object with one of them and its value.
    OneOf(BTreeMap<String, Option<JsonShape>>),
}

/// The fields of an object. It may have others: they are ignored.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
pub struct Fields {
    /// Those that are known, by name.
    known: BTreeMap<String, JsonShape>,
    /// Those that have to be there, each with its other names.
    required: Vec<Vec<String>>,
}

/// Why a text is no value of a shape. It never quotes the text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Misfit {
    /// The field, as a path; empty for the whole value.
    place: String,
    /// What has to stand there; nothing if the field is missing.
    wanted: Option<String>,
}

impl Misfit {
    fn wanted(place: &str, shape: &JsonShape) -> Misfit {
        Misfit { place: place.to_owned(), wanted: Some(shape.to_string()) }
    }

    /// In words; `whole` names the whole value.
    pub fn words(&self, whole: &str) -> String {
        match &self.wanted {
            None => format!("`{}` is missing", self.place),
            Some(wanted) if self.place.is_empty() => format!("{whole} has to be {wanted}"),
            Some(wanted) => format!("`{}` has to be {wanted}", self.place),
        }
    }
}

impl JsonShape {
    /// The shape of the JSON that a type reads.
    pub(crate) fn of<T: DeserializeOwned>() -> JsonShape {
        // A type may panic while it is read; then nothing is known of it.
        std::panic::catch_unwind(|| inference::explore(&probe::watch::<T>)).unwrap_or_default()
    }

    /// An object with all of these fields.
    pub fn parameters(parameters: impl IntoIterator<Item = (String, JsonShape)>) -> JsonShape {
        let known: BTreeMap<String, JsonShape> = parameters.into_iter().collect();
        JsonShape::Object(Fields { required: known.keys().map(|name| vec![name.clone()]).collect(), known })
    }

    /// Why a JSON text is no such value, if it is none.
    pub fn misfit(&self, text: &[u8]) -> Result<(), Misfit> {
        // What is no JSON at all, or nested too deeply to be looked at, is for others to refuse.
        serde_json::from_slice(text).map_or(Ok(()), |value| self.fits(&value, ""))
    }

    /// The same in words, with what the whole value has to be. `whole` names it.
    pub fn refusal(&self, text: &[u8], whole: &str) -> Option<String> {
        let misfit = self.misfit(text).err()?;
        let why = misfit.words(whole);
        let is_whole = misfit.place.is_empty();
        Some(if is_whole { why } else { format!("{why} in {whole}, which has to be {self}") })
    }

    fn fits(&self, value: &Value, place: &str) -> Result<(), Misfit> {
        let inner = |name: &str| if place.is_empty() { name.to_owned() } else { format!("{place}.{name}") };
        match (self, value) {
            (JsonShape::Any, _) | (JsonShape::Null | JsonShape::Maybe(_), Value::Null) => Ok(()),
            (JsonShape::Bool, Value::Bool(_)) | (JsonShape::Text(_), Value::String(_)) => Ok(()),
            (JsonShape::Number, Value::Number(_)) => Ok(()),
            (JsonShape::Integer(least, most), Value::Number(number)) => {
                let fits = number.as_u64().is_some_and(|number| number <= *most)
                    || number.as_i64().is_some_and(|number| number < 0 && number >= *least);
                if fits { Ok(()) } else { Err(Misfit::wanted(place, self)) }
            }
            (JsonShape::Maybe(shape), value) => shape.fits(value, place).map_err(|misfit| {
                if misfit.place == place && misfit.wanted.is_some() { Misfit::wanted(place, self) } else { misfit }
            }),
            (JsonShape::List(shape), Value::Array(list)) => {
                let mut items = list.iter().enumerate();
                items.try_for_each(|(at, item)| shape.fits(item, &inner(&at.to_string())))
            }
            (JsonShape::Tuple(shapes), Value::Array(list)) => {
                let mut items = list.iter().zip(shapes).enumerate();
                items.try_for_each(|(at, (item, shape))| shape.fits(item, &inner(&at.to_string())))
            }
            (JsonShape::Map(shape), Value::Object(map)) => {
                map.iter().try_for_each(|(name, value)| shape.fits(value, &inner(name)))
            }
            // Structs can be written as lists, too.
            (JsonShape::Object(_), Value::Array(_)) => Ok(()),
            (JsonShape::Object(Fields { known, required }), Value::Object(map)) => {
                let missing = required.iter().find(|names| !names.iter().any(|name| map.contains_key(name)));
                if let Some(name) = missing.and_then(|names| names.first()) {
                    return Err(Misfit { place: inner(name), wanted: None });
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
                    None => Err(Misfit::wanted(place, self)),
                }
            }
            _ => Err(Misfit::wanted(place, self)),
        }
    }

    /// An example of such a value, as JSON.
    pub fn example(&self) -> Value {
        match self {
            JsonShape::Any | JsonShape::Null => Value::Null,
            JsonShape::Bool => true.into(),
            JsonShape::Number => 1.5.into(),
            JsonShape::Integer(_, most) => 17.min(*most).into(),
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

/// What to type, in words and with an example.
impl fmt::Display for JsonShape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            JsonShape::Any => f.write_str("any JSON value"),
            JsonShape::Null => f.write_str("`null`"),
            JsonShape::Bool => f.write_str("`true` or `false`"),
            JsonShape::Number => f.write_str("a number, such as `1.5`"),
            JsonShape::Integer(least, most) => write!(f, "a whole number from {least} to {most}, without quotes"),
            JsonShape::Text(_) => write!(f, "a text in quotes, such as `{}`", self.example()),
            JsonShape::Maybe(shape) => write!(f, "{shape}, or `null`"),
            JsonShape::List(_) | JsonShape::Tuple(_) => write!(f, "a list, such as `{}`", self.example()),
            JsonShape::Map(_) | JsonShape::Object(_) => write!(f, "an object, such as `{}`", self.example()),
            JsonShape::OneOf(names) => {
                let names: Vec<String> = names
                    .iter()
                    .map(|(name, shape)| match shape {
                        None => format!("`{}`", Value::from(name.as_str())),
                        Some(shape) => format!("`{{{}:{}}}`", Value::from(name.as_str()), shape.example()),
                    })
                    .collect();
                write!(f, "one of {}", names.join(", "))
            }
        }
    }
}
