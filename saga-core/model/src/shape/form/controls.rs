//! The details that the console and the command need beyond a field's kind: its control, rows and settings.

use super::{Field, FieldKind, Input};
use crate::shape::{Format, JsonShape, Member, Temporal, join};

/// The maximum number of rows in a list or map. A longer one has to be entered as JSON.
pub const MAX_ROWS: usize = 1_000;

/// The maximum length of a tuple or array that gets a field for each element.
const MAX_ITEMS: usize = 8;

/// The control that suits a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Control {
    /// Text in which whitespace counts.
    Text,
    /// A date.
    Date,
    /// A time of day.
    Time,
    /// A date and a time of day.
    DateTime,
    /// A date and a time of day, with [`Setting::Zone`].
    DateTimeInZone,
    /// A list or map, with [`Setting::Rows`] [parts](Field::parts).
    Rows,
    /// A tuple, with a fixed number of [parts](Field::parts).
    Items,
    /// The control for the field's [`FieldKind`].
    Plain,
}

/// An input that belongs to a field, beside its text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Setting {
    /// `yes` if a field without a text has the empty string, list or map as its value.
    Empty,
    /// The number of rows.
    Rows,
    /// The time zone of a text without an offset.
    Zone,
}

impl Setting {
    /// Returns the last segment of the setting's path.
    pub fn name(self) -> &'static str {
        match self {
            Setting::Empty => "#empty",
            Setting::Rows => "#rows",
            Setting::Zone => "#zone",
        }
    }
}

#[doc(hidden)]
impl Field {
    /// Returns the control that suits the field.
    pub fn control(&self) -> Control {
        match (&self.shape, self.format()) {
            (Some(JsonShape::Text(None)), _) | (_, Some(Format::Char)) => Control::Text,
            (_, Some(Format::Temporal(Temporal::Date, _))) => Control::Date,
            (_, Some(Format::Temporal(Temporal::Time, _))) => Control::Time,
            (_, Some(Format::Temporal(Temporal::DateTime, _))) => Control::DateTime,
            (_, Some(Format::Temporal(Temporal::Timestamp, _) | Format::Zoned)) => Control::DateTimeInZone,
            // A struct with `flatten` looks like a map of unknown keys and values.
            (Some(JsonShape::Map(key, value)), _) if **key == JsonShape::Any && **value == JsonShape::Any => {
                Control::Plain
            }
            (Some(JsonShape::List(_) | JsonShape::Map(..)), _) => Control::Rows,
            (Some(JsonShape::Tuple(shapes)), _) if shapes.len() <= MAX_ITEMS => Control::Items,
            _ => Control::Plain,
        }
    }

    /// Returns the path of one of the field's settings.
    pub fn setting(&self, setting: Setting) -> String {
        join(&self.path, setting.name())
    }

    /// Returns whether [`Setting::Empty`] is the only way to enter the field's empty value.
    pub fn needs_empty_setting(&self) -> bool {
        match &self.kind {
            FieldKind::Text(None) => true,
            FieldKind::Group(fields) => self.is_nullable && fields.iter().all(|field| field.optional),
            _ => self.control() == Control::Rows && self.is_certainly_optional(),
        }
    }

    /// Returns whether the type is known to do without the field.
    pub fn is_certainly_optional(&self) -> bool {
        self.optional && !self.may_be_required
    }

    /// Returns whether the field has a value even if nothing is entered.
    pub fn has_default(&self) -> bool {
        self.control() == Control::Rows || self.format() == Some(Format::Nanoseconds)
    }

    /// Returns whether a browser's date or time control can hold this text. It would silently drop any other.
    pub fn suits_picker(&self, text: &str) -> bool {
        let temporal = match self.control() {
            Control::Date => Temporal::Date,
            Control::Time => Temporal::Time,
            Control::DateTime | Control::DateTimeInZone => Temporal::DateTime,
            _ => return false,
        };
        if text.is_empty() {
            return true;
        }
        temporal.parse(text, None).is_some() && !text.contains(['.', 't']) && !text.starts_with("0000")
    }

    /// Returns the rows of a list or map, or the elements of a tuple. The row of a map has a `key` and a `value`.
    pub fn parts(&self, input: Input<'_>) -> Vec<Field> {
        let part = |(index, shape): (usize, &JsonShape)| {
            Field::new(join(&self.path, index), &(index + 1).to_string(), Some(shape), &[])
        };
        let row = match (self.control(), &self.shape) {
            (Control::Items, Some(JsonShape::Tuple(shapes))) => return shapes.iter().enumerate().map(part).collect(),
            (Control::Rows, Some(JsonShape::List(item))) => (**item).clone(),
            (Control::Rows, Some(JsonShape::Map(key, value))) => {
                let key = if **key == JsonShape::Any { JsonShape::Text(None) } else { (**key).clone() };
                JsonShape::Object(vec![Member::required("key", key), Member::required("value", (**value).clone())])
            }
            _ => return Vec::new(),
        };
        (0..self.row_count(input).unwrap_or(0)).map(|index| part((index, &row))).collect()
    }

    /// Returns the number of rows, or `None` if that setting is invalid.
    pub(super) fn row_count(&self, input: Input<'_>) -> Option<usize> {
        match input(&self.setting(Setting::Rows)).filter(|count| !count.is_empty()) {
            Some(count) => count.parse().ok().filter(|count| *count <= MAX_ROWS),
            None => Some(0),
        }
    }
}
