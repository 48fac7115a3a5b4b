//! Input forms for JSON values: the fields that an operator fills in, and the conversion of their text to JSON.
//!
//! The console and the `saga` command show the same form.

use super::{Fields, JsonShape};
use serde::Serialize;
use serde_json::{Map, Value};

/// The fields for one value, such as a signal or the input of a saga.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Form {
    /// The name of the signal or the saga.
    pub title: String,
    /// The doc comment of the type.
    pub about: String,
    /// The root field, which represents the whole value.
    pub field: Field,
    /// The name and value of a top-level field that is already known, and therefore not shown.
    #[serde(skip)]
    given: Option<(String, Value)>,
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
    /// JSON like this example: a list, a map, or a value of unknown shape.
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
        Form { title: title.to_owned(), about: std::mem::take(&mut field.help), field, given: None }
    }

    /// Removes a top-level field from the form, and gives it a fixed value.
    #[doc(hidden)]
    pub fn with_given(mut self, name: &str, value: Value) -> Form {
        if let FieldKind::Group(fields) = &mut self.field.kind
            && let Some(index) = fields.iter().position(|field| same_path(&field.name, name))
        {
            self.given = Some((fields.remove(index).name, value));
        }
        self
    }

    /// Builds the value as JSON text. `input` returns the text that was entered for a path.
    ///
    /// # Errors
    /// Returns an error for each field that is invalid, or required and empty.
    pub fn fill(&self, input: impl Fn(&str) -> Option<String>) -> Result<String, Vec<FieldError>> {
        let mut errors = Vec::new();
        let mut value = self.field.value(&input, &mut errors);
        if let (Some(Value::Object(fields)), Some((name, given))) = (&mut value, &self.given) {
            fields.insert(name.clone(), given.clone());
        }
        if errors.is_empty() { Ok(value.unwrap_or_default().to_string()) } else { Err(errors) }
    }
}

impl Field {
    fn new(path: String, name: &str, shape: Option<&JsonShape>, docs: Docs<'_>) -> Field {
        let index = |path: &str| docs.iter().position(|(known, _)| same_path(known, path));
        let inner = |name: &str, shape: Option<&JsonShape>| {
            Field::new(if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }, name, shape, docs)
        };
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
            Some(JsonShape::OneOf(names)) => {
                FieldKind::Choice(in_order(names.iter().map(|(name, shape)| inner(name, shape.as_ref())).collect()))
            }
            Some(JsonShape::Object(Fields { known, required })) => {
                // An alias does not get a field of its own.
                let is_alias =
                    |name: &String| required.iter().any(|names| names.iter().skip(1).any(|alias| alias == name));
                let field = |(name, shape): (&String, &JsonShape)| {
                    let field = inner(name, Some(shape));
                    Field { optional: field.optional || !required.iter().flatten().any(|known| known == name), ..field }
                };
                FieldKind::Group(in_order(known.iter().filter(|(name, _)| !is_alias(name)).map(field).collect()))
            }
            Some(other) => FieldKind::Json(other.example().to_string()),
        };
        let help = index(&path).map(|index| docs[index].1.clone()).unwrap_or_default();
        Field { path, name: name.to_owned(), help, optional: false, kind, is_nullable: false }
    }

    /// Returns the display name: `Due date` for both `due_date` and `DueDate`.
    pub fn label(&self) -> String {
        let mut label = String::new();
        for (character, previous) in self.name.chars().zip([' '].into_iter().chain(self.name.chars())) {
            match character {
                '_' | '-' => label.push(' '),
                _ if label.is_empty() => label.extend(character.to_uppercase()),
                _ if character.is_uppercase() && previous.is_lowercase() => {
                    label.extend([' '].into_iter().chain(character.to_lowercase()))
                }
                _ => label.push(character),
            }
        }
        label
    }

    /// Describes the input that the field expects.
    pub fn expected(&self) -> String {
        match &self.kind {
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
            FieldKind::Json(_) => "JSON".to_owned(),
            _ => "a string".to_owned(),
        }
    }

    /// Returns the choice with this name, ignoring case.
    pub fn chosen(&self, text: &str) -> Option<&Field> {
        let FieldKind::Choice(choices) = &self.kind else { return None };
        let exact = choices.iter().find(|choice| choice.name == text);
        exact.or_else(|| choices.iter().find(|choice| same_path(&choice.name, &text.replace(' ', ""))))
    }

    /// Returns whether the text is valid for this field. Nested fields are not checked.
    pub fn takes(&self, text: &str) -> bool {
        self.chosen(text).is_some() || self.parse(text).is_some()
    }

    fn parse(&self, text: &str) -> Option<Value> {
        match &self.kind {
            FieldKind::Text(_) => Some(text.into()),
            FieldKind::Integer(min, max) => {
                let range = i128::from(*min)..=i128::from(*max);
                serde_json::Number::from_i128(text.parse().ok().filter(|number| range.contains(number))?)
                    .map(Value::Number)
            }
            FieldKind::Number => serde_json::Number::from_f64(text.parse().ok()?).map(Value::Number),
            FieldKind::YesOrNo => match text.to_ascii_lowercase().as_str() {
                "yes" | "y" | "true" => Some(true.into()),
                "no" | "n" | "false" => Some(false.into()),
                _ => None,
            },
            FieldKind::Json(_) => serde_json::from_str(text).ok(),
            _ => None,
        }
    }

    fn is_filled(&self, input: &dyn Fn(&str) -> Option<String>) -> bool {
        match &self.kind {
            FieldKind::Group(fields) => fields.iter().any(|field| field.is_filled(input)),
            _ => input(&self.path).is_some_and(|text| !text.trim().is_empty()),
        }
    }

    /// Returns the field's value, or `None` if the field is invalid, or optional and empty.
    fn value(&self, input: &dyn Fn(&str) -> Option<String>, errors: &mut Vec<FieldError>) -> Option<Value> {
        if self.optional && !self.is_filled(input) {
            return None;
        }
        let text = input(&self.path).unwrap_or_default();
        let (text, mut problem) = (text.trim(), "must be");
        let value = match (&self.kind, self.chosen(text)) {
            (FieldKind::Nothing, _) => Some(Value::Null),
            (FieldKind::Group(fields), _) => {
                let member = |field: &Field| {
                    let value = field.value(input, errors).or_else(|| field.is_nullable.then_some(Value::Null));
                    Some((field.name.clone(), value?))
                };
                Some(Value::Object(fields.iter().filter_map(member).collect()))
            }
            (_, Some(Field { name, kind: FieldKind::Nothing, .. })) => Some(name.as_str().into()),
            (_, Some(choice)) => Some(Value::Object(Map::from_iter([(
                choice.name.clone(),
                choice.value(input, errors).unwrap_or_default(),
            )]))),
            _ if text.is_empty() => {
                problem = "is empty, but must be";
                None
            }
            _ => self.parse(text),
        };
        if value.is_none() {
            errors.push(FieldError { path: self.path.clone(), problem: format!("{problem} {}", self.expected()) });
        }
        value
    }
}
