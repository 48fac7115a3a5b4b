//! Input forms for JSON values: the fields that an operator fills in, and the conversion of their text to JSON.
//!
//! The console and the `saga` command show the same form.

mod controls;
mod fill;

pub use controls::{Control, MAX_ROWS, Setting};

use super::{Format, JsonShape, Member, Presence, join};
use serde::Serialize;

/// The fields for one value, such as a signal or the input of a saga.
///
#[doc = include_str!("../../docs/entered_values.md")]
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Form {
    /// The name of the signal or the saga.
    pub title: String,
    /// The doc comment of the type.
    pub about: String,
    /// The root field, which represents the whole value.
    pub field: Field,
    /// The name and JSON of a top-level field that is already known, and therefore not shown.
    #[serde(skip)]
    given: Option<(String, String)>,
    /// Whether an empty text for a required string is that string, and not a missing value.
    #[serde(skip)]
    takes_empty_strings: bool,
    /// Whether a field that may or may not have a default can be left empty.
    #[serde(skip)]
    assumes_defaults: bool,
}

/// One field of a [`Form`].
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Field {
    /// The dot-separated path that identifies the field within the form. Empty for the root field.
    pub path: String,
    /// The name of the field in the JSON.
    pub name: String,
    /// The doc comment of the field.
    pub help: String,
    /// Whether the field may be left empty.
    pub optional: bool,
    /// The kind of input that the field accepts.
    pub kind: FieldKind,
    /// Whether an empty field becomes `null`. Otherwise it is omitted, and gets its default.
    #[serde(skip)]
    is_nullable: bool,
    /// Whether the field is optional only because it is unknown whether it has a default.
    #[serde(skip)]
    may_be_required: bool,
    /// The shape of a value that is not `null`. A unit variant has none.
    #[serde(skip)]
    shape: Option<JsonShape>,
}

/// The kind of input that a [`Field`] accepts.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum FieldKind {
    /// No input, because the type has only one value.
    Nothing,
    /// A string, with an example if it needs a specific format, such as a date.
    Text(Option<String>),
    /// An integer in this inclusive range.
    Integer(i64, u64),
    /// Any number.
    Number,
    /// `yes` or `no`.
    YesOrNo,
    /// The name of one of these fields, followed by the input for that field.
    Choice(Vec<Field>),
    /// All of these fields.
    Group(Vec<Field>),
    /// JSON like this example: a list, a map, or a value of unknown shape. An empty text is an empty list or map.
    Json(String),
}

/// A validation error for one field.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{} {problem}", if path.is_empty() { "the value".to_owned() } else { format!("`{path}`") })]
#[non_exhaustive]
pub struct FieldError {
    /// The [`Field::path`].
    pub path: String,
    /// A description of the expected input. It never quotes the actual input.
    pub problem: String,
}

/// Paths and their doc comments, in declaration order.
pub(super) type Docs<'a> = &'a [(String, String)];

/// Returns the text that was entered for a path.
type Input<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Returns the doc comment for a path, if it has one.
pub(super) fn help<'a>(docs: Docs<'a>, path: &str) -> Option<&'a str> {
    docs.iter().find(|(known, text)| same_path(known, path) && !text.is_empty()).map(|(_, text)| text.as_str())
}

/// Compares paths while ignoring case and word separators, which is all that serde's `rename_all` changes.
fn same_path(path: &str, other: &str) -> bool {
    let normalize = |path: &str| path.replace(['_', '-'], "").to_lowercase();
    normalize(path) == normalize(other)
}

impl Form {
    /// Creates the form for a shape. `docs` supplies the help texts and the order of the fields.
    #[doc(hidden)]
    pub fn new(title: &str, shape: &JsonShape, docs: Docs<'_>) -> Form {
        let mut field = Field::new(String::new(), title, Some(shape), docs);
        Form {
            title: title.to_owned(),
            about: std::mem::take(&mut field.help),
            field,
            given: None,
            takes_empty_strings: false,
            assumes_defaults: true,
        }
    }

    /// Removes a top-level field from the form, and gives it a fixed value, as JSON.
    #[doc(hidden)]
    pub fn with_given(mut self, name: &str, json: &str) -> Form {
        if let FieldKind::Group(fields) = &mut self.field.kind
            && let Some(index) = fields.iter().position(|field| same_path(&field.name, name))
        {
            self.given = Some((fields.remove(index).name, json.to_owned()));
        }
        self
    }

    /// Reads an empty text for a required string as the empty string. Use it where a field can also be left out.
    #[doc(hidden)]
    pub fn with_empty_strings(self) -> Form {
        Form { takes_empty_strings: true, ..self }
    }

    /// Requires every field that is not known to be optional.
    #[doc(hidden)]
    pub fn without_assumed_defaults(self) -> Form {
        Form { assumes_defaults: false, ..self }
    }
}

impl Field {
    fn new(path: String, name: &str, shape: Option<&JsonShape>, docs: Docs<'_>) -> Field {
        let index = |path: &str| docs.iter().position(|(known, _)| same_path(known, path));
        let inner = |name: &str, shape: Option<&JsonShape>| Field::new(join(&path, name), name, shape, docs);
        let in_order = |mut fields: Vec<Field>| {
            fields.sort_by_key(|field| index(&field.path).unwrap_or(usize::MAX));
            fields
        };
        let kind = match shape {
            None | Some(JsonShape::Null) => FieldKind::Nothing,
            Some(JsonShape::Maybe(shape)) => {
                return Field { optional: true, is_nullable: true, ..Field::new(path, name, Some(shape), docs) };
            }
            Some(JsonShape::Bool) => FieldKind::YesOrNo,
            Some(JsonShape::Number) => FieldKind::Number,
            Some(JsonShape::Integer(min, max)) => FieldKind::Integer(*min, *max),
            Some(JsonShape::Text(example)) => FieldKind::Text(example.clone().filter(|example| example != "...")),
            Some(JsonShape::Formatted(Format::Nanoseconds)) => FieldKind::Integer(0, 999_999_999),
            Some(JsonShape::Formatted(format)) if format.is_number() => FieldKind::Number,
            Some(JsonShape::Formatted(format)) => FieldKind::Text(Some(format.example())),
            Some(JsonShape::OneOf(variants)) => {
                FieldKind::Choice(in_order(variants.iter().map(|(name, shape)| inner(name, shape.as_ref())).collect()))
            }
            Some(JsonShape::Object(members)) => {
                let field = |Member { name, shape, presence, .. }: &Member| {
                    let field = inner(name, Some(shape));
                    let may_be_required = *presence == Presence::Unknown && !field.optional;
                    Field { optional: field.optional || *presence != Presence::Required, may_be_required, ..field }
                };
                FieldKind::Group(in_order(members.iter().map(field).collect()))
            }
            Some(other) => FieldKind::Json(other.example().to_string()),
        };
        let name = name.to_owned();
        let help = help(docs, &path).unwrap_or_default().to_owned();
        let shape = shape.cloned();
        Field { path, name, help, optional: false, kind, is_nullable: false, may_be_required: false, shape }
    }

    /// Returns the display name: `Due date` for both `due_date` and `DueDate`.
    pub fn label(&self) -> String {
        let mut label = String::new();
        let mut previous = ' ';
        for character in self.name.chars() {
            match character {
                '_' | '-' => label.push(' '),
                _ if label.is_empty() => label.extend(character.to_uppercase()),
                _ if character.is_uppercase() && previous.is_lowercase() => {
                    label.push(' ');
                    label.extend(character.to_lowercase());
                }
                _ => label.push(character),
            }
            previous = character;
        }
        label
    }

    /// Describes the input that the field expects.
    pub fn expected(&self) -> String {
        match &self.kind {
            _ if let Some(format) = self.format() => format.describe(&format.example()),
            FieldKind::Text(Some(example)) => format!("a string such as {example}"),
            FieldKind::Integer(0, u64::MAX) => "a whole number of 0 or more, without separators".to_owned(),
            FieldKind::Integer(min, max) => format!("a whole number from {min} to {max}, without separators"),
            FieldKind::Number => "a number such as 1.5, with a decimal point".to_owned(),
            FieldKind::YesOrNo => "yes or no".to_owned(),
            FieldKind::Choice(choices) => {
                let names: Vec<&str> = choices.iter().map(|choice| choice.name.as_str()).collect();
                format!("one of {}", names.join(", "))
            }
            FieldKind::Json(example) if example != "null" => format!("JSON such as {example}"),
            FieldKind::Json(_) => r#"JSON, such as 17, "text" or {"name": true}"#.to_owned(),
            _ => "a string".to_owned(),
        }
    }

    /// Returns the choice with this name, ignoring case.
    pub fn chosen(&self, text: &str) -> Option<&Field> {
        let FieldKind::Choice(choices) = &self.kind else { return None };
        let exact = choices.iter().find(|choice| choice.name == text);
        exact.or_else(|| choices.iter().find(|choice| same_path(&choice.name, &text.replace(' ', ""))))
    }

    fn format(&self) -> Option<Format> {
        if let Some(JsonShape::Formatted(format)) = self.shape { Some(format) } else { None }
    }
}
