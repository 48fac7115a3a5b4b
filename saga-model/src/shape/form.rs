//! A form for a JSON value: fields that people fill in with plain text, and the value that these texts make.
//!
//! Decides which field stands for which shape, and how a text is read. The console and the `saga` command show the same
//! form.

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
    /// The whole value.
    pub field: Field,
    /// A field of the whole value that is known already, with its value.
    #[serde(skip)]
    given: Option<(String, Value)>,
}

/// One field of a [`Form`].
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Field {
    /// What names it among all fields of the form: the names that lead to it, with dots between them. Empty for the
    /// whole value.
    pub path: String,
    /// Its name in the JSON.
    pub name: String,
    /// Its doc comment.
    pub help: String,
    /// Whether it may stay empty.
    pub optional: bool,
    /// What it takes.
    pub kind: FieldKind,
    /// Whether it is `null` when it stays empty. Otherwise it is left out, and gets its default.
    #[serde(skip)]
    is_nullable: bool,
}

/// What a [`Field`] takes.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum FieldKind {
    /// Nothing: there is only one such value.
    Nothing,
    /// A text; with an example where it has to have a form, such as a date.
    Text(Option<String>),
    /// A whole number in this range.
    Integer(i64, u64),
    /// Any number.
    Number,
    /// `yes` or `no`.
    YesOrNo,
    /// The name of one of these fields, and then what that field takes.
    Choice(Vec<Field>),
    /// All of these fields.
    Group(Vec<Field>),
    /// JSON like this example: a list, a map, or a value whose shape is not known.
    Json(String),
}

/// What is wrong with one field.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{} {problem}", if path.is_empty() { "the value".to_owned() } else { format!("`{path}`") })]
#[non_exhaustive]
pub struct FieldError {
    /// The [`Field::path`].
    pub path: String,
    /// What it has to be. It never quotes what was typed.
    pub problem: String,
}

/// Paths and their doc comments, in the order of the type.
type Docs<'a> = &'a [(String, String)];

/// Serde's `rename_all` changes only the case of a name and what stands between its words.
fn is_same(path: &str, other: &str) -> bool {
    let letters = |path: &str| path.replace(['_', '-'], "").to_lowercase();
    letters(path) == letters(other)
}

impl Form {
    #[doc(hidden)]
    pub fn new(title: &str, shape: &JsonShape, docs: Docs<'_>) -> Form {
        let mut field = Field::new(String::new(), title, Some(shape), docs);
        Form { title: title.to_owned(), about: std::mem::take(&mut field.help), field, given: None }
    }

    /// The same form without a field whose value is known.
    #[doc(hidden)]
    pub fn with_given(mut self, name: &str, value: Value) -> Form {
        if let FieldKind::Group(fields) = &mut self.field.kind
            && let Some(place) = fields.iter().position(|field| is_same(&field.name, name))
        {
            self.given = Some((fields.remove(place).name, value));
        }
        self
    }

    /// Makes the value, as JSON text. `typed` returns what somebody has typed into the field with a path.
    ///
    /// # Errors
    /// Each field that is empty and must not be, or does not hold what it takes.
    pub fn fill(&self, typed: impl Fn(&str) -> Option<String>) -> Result<String, Vec<FieldError>> {
        let mut errors = Vec::new();
        let mut value = self.field.value(&typed, &mut errors);
        if let (Some(Value::Object(fields)), Some((name, given))) = (&mut value, &self.given) {
            fields.insert(name.clone(), given.clone());
        }
        if errors.is_empty() { Ok(value.unwrap_or_default().to_string()) } else { Err(errors) }
    }
}

impl Field {
    fn new(path: String, name: &str, shape: Option<&JsonShape>, docs: Docs<'_>) -> Field {
        let place = |path: &str| docs.iter().position(|(known, _)| is_same(known, path));
        let inner = |name: &str, shape: Option<&JsonShape>| {
            Field::new(if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }, name, shape, docs)
        };
        let in_order = |mut fields: Vec<Field>| {
            fields.sort_by_key(|field| place(&field.path).unwrap_or(usize::MAX));
            fields
        };
        let kind = match shape {
            None | Some(JsonShape::Null) => FieldKind::Nothing,
            Some(JsonShape::Maybe(shape)) => {
                return Field { optional: true, is_nullable: true, ..Field::new(path, name, Some(shape), docs) };
            }
            Some(JsonShape::Bool) => FieldKind::YesOrNo,
            Some(JsonShape::Number) => FieldKind::Number,
            Some(JsonShape::Integer(least, most)) => FieldKind::Integer(*least, *most),
            Some(JsonShape::Text(example)) => FieldKind::Text(example.clone().filter(|example| example != "...")),
            Some(JsonShape::OneOf(names)) => {
                FieldKind::Choice(in_order(names.iter().map(|(name, shape)| inner(name, shape.as_ref())).collect()))
            }
            Some(JsonShape::Object(Fields { known, required })) => {
                // Other names of a field have no field of their own.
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
        let help = place(&path).map(|place| docs[place].1.clone()).unwrap_or_default();
        Field { path, name: name.to_owned(), help, optional: false, kind, is_nullable: false }
    }

    /// Its name for people: `Due date` for `due_date` and for `DueDate`.
    pub fn label(&self) -> String {
        let mut label = String::new();
        for (letter, before) in self.name.chars().zip([' '].into_iter().chain(self.name.chars())) {
            match letter {
                '_' | '-' => label.push(' '),
                _ if label.is_empty() => label.extend(letter.to_uppercase()),
                _ if letter.is_uppercase() && before.is_lowercase() => {
                    label.extend([' '].into_iter().chain(letter.to_lowercase()))
                }
                _ => label.push(letter),
            }
        }
        label
    }

    /// What to type, in words.
    pub fn expected(&self) -> String {
        match &self.kind {
            FieldKind::Text(Some(example)) => format!("a text such as {example}"),
            FieldKind::Integer(0, u64::MAX) => "a whole number from 0 on, without separators".to_owned(),
            FieldKind::Integer(least, most) => format!("a whole number from {least} to {most}, without separators"),
            FieldKind::Number => "a number such as 1.5, with a decimal point".to_owned(),
            FieldKind::YesOrNo => "yes or no".to_owned(),
            FieldKind::Choice(choices) => {
                format!(
                    "one of {}",
                    choices.iter().map(|choice| choice.name.as_str()).collect::<Vec<&str>>().join(", ")
                )
            }
            FieldKind::Json(example) if example != "null" => format!("JSON such as {example}"),
            FieldKind::Json(_) => "JSON".to_owned(),
            _ => "a text".to_owned(),
        }
    }

    /// The choice that a text names, whatever its case.
    pub fn chosen(&self, text: &str) -> Option<&Field> {
        let FieldKind::Choice(choices) = &self.kind else { return None };
        let exact = choices.iter().find(|choice| choice.name == text);
        exact.or_else(|| choices.iter().find(|choice| is_same(&choice.name, &text.replace(' ', ""))))
    }

    /// Whether this field takes the text. The fields within it are not looked at.
    pub fn takes(&self, text: &str) -> bool {
        self.chosen(text).is_some() || self.read(text).is_some()
    }

    fn read(&self, text: &str) -> Option<Value> {
        match &self.kind {
            FieldKind::Text(_) => Some(text.into()),
            FieldKind::Integer(least, most) => {
                let range = i128::from(*least)..=i128::from(*most);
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

    fn is_filled(&self, typed: &dyn Fn(&str) -> Option<String>) -> bool {
        match &self.kind {
            FieldKind::Group(fields) => fields.iter().any(|field| field.is_filled(typed)),
            _ => typed(&self.path).is_some_and(|text| !text.trim().is_empty()),
        }
    }

    /// Nothing for an optional field that is empty, and for one that is wrong.
    fn value(&self, typed: &dyn Fn(&str) -> Option<String>, errors: &mut Vec<FieldError>) -> Option<Value> {
        if self.optional && !self.is_filled(typed) {
            return None;
        }
        let text = typed(&self.path).unwrap_or_default();
        let (text, mut problem) = (text.trim(), "has to be");
        let value = match (&self.kind, self.chosen(text)) {
            (FieldKind::Nothing, _) => Some(Value::Null),
            (FieldKind::Group(fields), _) => {
                let member = |field: &Field| {
                    let value = field.value(typed, errors).or_else(|| field.is_nullable.then_some(Value::Null));
                    Some((field.name.clone(), value?))
                };
                Some(Value::Object(fields.iter().filter_map(member).collect()))
            }
            (_, Some(Field { name, kind: FieldKind::Nothing, .. })) => Some(name.as_str().into()),
            (_, Some(choice)) => Some(Value::Object(Map::from_iter([(
                choice.name.clone(),
                choice.value(typed, errors).unwrap_or_default(),
            )]))),
            _ if text.is_empty() => {
                problem = "is empty, and has to be";
                None
            }
            _ => self.read(text),
        };
        if value.is_none() {
            errors.push(FieldError { path: self.path.clone(), problem: format!("{problem} {}", self.expected()) });
        }
        value
    }
}
