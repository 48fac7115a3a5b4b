//! Converts the texts of a form to JSON. The JSON is built as text, so that numbers keep their digits.
//!
//! A *form* is the set of fields that an operator fills in for one value. Each text is looked up by the field's path,
//! such as `address.city`.

use super::controls::{Control, MAX_ROWS, Setting};
use super::{Field, FieldError, FieldKind, Form, Input};
use crate::shape::decimal::Digits;
use crate::shape::node::{Node, valid_json};
use crate::shape::{Format, JsonShape, quoted};
use std::collections::BTreeSet;

const ZONE_PROBLEM: &str = "must be a date and time that occurs exactly once in its time zone, and that zone must be \
                            UTC, an offset such as +02:00, or a name such as Europe/Berlin";

impl Form {
    /// Builds the value as JSON text. `input` returns the text that was entered for a path. Numbers keep their digits,
    /// and plain strings keep their whitespace.
    ///
    /// # Errors
    /// Returns an error for each field that is invalid, or required and empty.
    pub fn fill(&self, input: impl Fn(&str) -> Option<String>) -> Result<String, Vec<FieldError>> {
        let mut filler = Filler { input: &input, form: self, errors: Vec::new() };
        let json = match (&self.field.kind, &self.given) {
            (FieldKind::Group(fields), Some((name, json))) => {
                object(filler.members(fields).into_iter().chain([(quoted(name), json.clone())]))
            }
            _ => filler.value_or_null(&self.field),
        };
        if filler.errors.is_empty() { Ok(json) } else { Err(filler.errors) }
    }
}

/// Returns the object with these keys and values, which are JSON.
fn object(entries: impl IntoIterator<Item = (String, String)>) -> String {
    format!("{{{}}}", Vec::from_iter(entries.into_iter().map(|(key, value)| format!("{key}:{value}"))).join(","))
}

struct Filler<'a> {
    input: Input<'a>,
    form: &'a Form,
    errors: Vec<FieldError>,
}

impl Filler<'_> {
    fn text(&self, field: &Field) -> String {
        field.significant(&(self.input)(&field.path).unwrap_or_default()).to_owned()
    }

    fn is_marked_empty(&self, field: &Field) -> bool {
        (self.input)(&field.setting(Setting::Empty)).is_some_and(|text| text == "yes")
    }

    fn is_filled(&self, field: &Field) -> bool {
        if self.is_marked_empty(field) {
            return true;
        }
        match (&field.kind, field.control()) {
            (FieldKind::Group(fields), _) => fields.iter().any(|field| self.is_filled(field)),
            _ if !self.text(field).is_empty() => true,
            (_, Control::Rows) => field.row_count(self.input) != Some(0),
            _ => field.parts(self.input).iter().any(|part| self.is_filled(part)),
        }
    }

    fn fail(&mut self, field: &Field, problem: String) -> Option<String> {
        self.errors.push(FieldError { path: field.path.clone(), problem });
        None
    }

    fn value_or_null(&mut self, field: &Field) -> String {
        self.value(field).unwrap_or_else(|| "null".to_owned())
    }

    fn members(&mut self, fields: &[Field]) -> Vec<(String, String)> {
        let mut members = Vec::new();
        for field in fields {
            let value = match self.value(field) {
                Some(value) => value,
                None if field.is_nullable => "null".to_owned(),
                None => continue,
            };
            members.push((quoted(&field.name), value));
        }
        members
    }

    /// Returns the field's JSON, or `None` if the field is invalid, or optional and empty.
    fn value(&mut self, field: &Field) -> Option<String> {
        let is_assumed_optional = field.optional && self.form.assumes_defaults && !field.has_default();
        let is_optional = field.is_certainly_optional() || is_assumed_optional;
        if is_optional && !self.is_filled(field) {
            return None;
        }
        let text = self.text(field);
        match (&field.kind, field.chosen(&text)) {
            (FieldKind::Nothing, _) => Some("null".to_owned()),
            (FieldKind::Group(fields), _) => Some(object(self.members(fields))),
            (_, Some(Field { name, shape: None, .. })) => Some(quoted(name)),
            (_, Some(choice)) => Some(object([(quoted(&choice.name), self.value_or_null(choice))])),
            _ if text.is_empty() => self.value_without_text(field),
            _ if field.control() == Control::Rows && !field.parts(self.input).is_empty() => {
                self.fail(field, "must be given either as JSON or as rows, but not both".to_owned())
            }
            _ => {
                let zone = (self.input)(&field.setting(Setting::Zone)).unwrap_or_default();
                field.parse(&text, zone.trim()).map_or_else(|problem| self.fail(field, problem), Some)
            }
        }
    }

    fn value_without_text(&mut self, field: &Field) -> Option<String> {
        let is_given =
            self.is_marked_empty(field) || (self.form.takes_empty_strings && (self.input)(&field.path).is_some());
        match (field.control(), &field.shape) {
            (Control::Rows, _) if field.row_count(self.input).is_none() => {
                self.fail(field, format!("must have at most {MAX_ROWS} rows"))
            }
            (Control::Rows, Some(JsonShape::Map(..))) => Some(self.map(field)),
            (Control::Rows | Control::Items, _) => {
                let items = Vec::from_iter(field.parts(self.input).iter().map(|part| self.value_or_null(part)));
                Some(format!("[{}]", items.join(",")))
            }
            (_, Some(JsonShape::Text(None))) if is_given => Some(quoted("")),
            (_, Some(JsonShape::Formatted(Format::Nanoseconds))) => Some("0".to_owned()),
            _ => self.fail(field, format!("is empty, but must be {}", field.expected())),
        }
    }

    fn map(&mut self, field: &Field) -> String {
        let mut entries = Vec::new();
        let mut keys = BTreeSet::new();
        for row in field.parts(self.input) {
            let FieldKind::Group(pair) = &row.kind else { continue };
            let [key_field, value_field] = &pair[..] else { continue };
            let key = self.value(key_field).map(|key| if key.starts_with('"') { key } else { quoted(&key) });
            if key.as_ref().is_some_and(|key| !keys.insert(key.clone())) {
                self.fail(key_field, "must differ from the other keys".to_owned());
            }
            // Read the value even if the key is invalid, so that its errors are reported too.
            let value = self.value_or_null(value_field);
            if let Some(key) = key {
                entries.push((key, value));
            }
        }
        object(entries)
    }
}

impl Field {
    /// Returns whether the text is valid for this field. Nested fields are not checked.
    pub fn takes(&self, text: &str) -> bool {
        self.chosen(text).is_some() || self.parse(self.significant(text), "").is_ok()
    }

    /// Removes surrounding whitespace, unless it is part of the value.
    fn significant<'a>(&self, text: &'a str) -> &'a str {
        if self.control() == Control::Text { text } else { text.trim() }
    }

    /// Converts a text to JSON, or returns the problem.
    fn parse(&self, text: &str, zone: &str) -> Result<String, String> {
        let expected = || format!("must be {}", self.expected());
        let shape = self.shape.as_ref().ok_or_else(expected)?;
        let json = match (shape, &self.kind) {
            (JsonShape::Formatted(format), _) => {
                let has_zone = self.control() == Control::DateTimeInZone && !zone.is_empty();
                let json = format
                    .convert(text, zone)
                    .ok_or_else(|| if has_zone { ZONE_PROBLEM.to_owned() } else { expected() })?;
                let node = valid_json(json.as_bytes()).and_then(Node::parse).ok_or_else(expected)?;
                if !format.accepts(&node) {
                    return Err(expected());
                }
                if let Some(problem) = format.mistake(&node) {
                    return Err(problem);
                }
                return Ok(json);
            }
            (_, FieldKind::Json(_)) => {
                let json = valid_json(text.as_bytes()).ok_or_else(expected)?;
                let misfit = shape.misfit(json.as_bytes()).err().map(|misfit| misfit.words("it"));
                let problem = misfit.or_else(|| shape.mistake(json.as_bytes(), "it"));
                return match problem {
                    Some(problem) => Err(format!("is invalid: {problem}")),
                    None => Ok(json.to_owned()),
                };
            }
            (_, FieldKind::Text(_)) => Some(quoted(text)),
            (_, FieldKind::Integer(min, max)) => {
                let range = i128::from(*min)..=i128::from(*max);
                text.parse().ok().filter(|number| range.contains(number)).map(|number: i128| number.to_string())
            }
            (_, FieldKind::Number) => {
                Digits::parse(text).map(|digits| digits.json()).filter(|json| json.parse().is_ok_and(f64::is_finite))
            }
            (_, FieldKind::YesOrNo) => match text.to_ascii_lowercase().as_str() {
                "yes" | "y" | "true" => Some("true".to_owned()),
                "no" | "n" | "false" => Some("false".to_owned()),
                _ => None,
            },
            _ => None,
        };
        json.ok_or_else(expected)
    }
}
