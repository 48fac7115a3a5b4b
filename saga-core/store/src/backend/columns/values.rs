//! The conversion traits, and their implementations for single values, options and tuples.

use crate::WorkerId;
use crate::backend::backlog::Stage;
use saga_model::decide::State;
use saga_model::definition::Fingerprint;
use saga_model::exchange::FailureReport;
use saga_model::journal::{Action, Reason};
use saga_model::run::{CallNumber, Priority, RunId, Timestamp};
use std::borrow::Cow;
use std::time::Duration;
use uuid::Uuid;

/// Receives the values of consecutive columns, such as the parameters of a statement.
pub trait ColumnWriter {
    /// Adds a null.
    fn null(&mut self);
    /// Adds an integer.
    fn integer(&mut self, value: i64);
    /// Adds bytes.
    fn bytes(&mut self, value: &[u8]);
    /// Adds text. The default adds its UTF-8 bytes.
    fn text(&mut self, value: &str) {
        self.bytes(value.as_bytes());
    }
}

/// A row of a result. The getters return `None` if the column is missing, is null or has another type.
pub trait ColumnReader {
    /// Returns whether the column exists and is null.
    fn is_null(&self, index: usize) -> bool;
    /// Returns an integer.
    fn integer(&self, index: usize) -> Option<i64>;
    /// Returns bytes, or the UTF-8 bytes of text.
    fn bytes(&self, index: usize) -> Option<&[u8]>;

    /// Returns text. The default reads UTF-8 bytes. Override it if the backend escapes text.
    fn column_text(&self, index: usize) -> Option<Cow<'_, str>> {
        std::str::from_utf8(self.bytes(index)?).ok().map(Cow::Borrowed)
    }

    /// Returns a UUID. The default reads 16 bytes.
    fn column_uuid(&self, index: usize) -> Option<Uuid> {
        Uuid::from_slice(self.bytes(index)?).ok()
    }

    /// Returns the column's name, for error messages. Without one, they have its position.
    fn column_label(&self, index: usize) -> Option<&str> {
        let _ = index;
        None
    }
}

/// A value that can be written to one or more columns.
pub trait ToColumns {
    /// Writes the columns in order.
    fn write(&self, out: &mut dyn ColumnWriter);
}

/// A value that can be read from one or more columns.
pub trait FromColumns: Sized {
    /// The number of columns.
    const WIDTH: usize = 1;

    /// Reads the next [`WIDTH`](Self::WIDTH) columns.
    fn read(from: &mut Columns<'_>) -> Result<Self, InvalidColumn>;

    /// Reads a value from the first columns of a row.
    fn from_row(row: &dyn ColumnReader) -> Result<Self, InvalidColumn> {
        Self::read(&mut Columns { row, next: 0 })
    }
}

/// The error for a column whose value the store cannot have written. It does not quote the value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{column} is not valid: expected {expected}")]
#[non_exhaustive]
pub struct InvalidColumn {
    /// The column's position in the row, starting at 0.
    pub index: usize,
    column: String,
    expected: String,
}

/// A position in a row.
#[derive(Clone)]
pub struct Columns<'r> {
    row: &'r dyn ColumnReader,
    next: usize,
}

impl std::fmt::Debug for Columns<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Columns").field("next", &self.next).finish_non_exhaustive()
    }
}

impl<'r> Columns<'r> {
    /// Reads the next value. Even after an error, the position is after all of its columns.
    pub fn get<T: FromColumns>(&mut self) -> Result<T, InvalidColumn> {
        let value = T::read(&mut self.clone());
        self.skip::<T>();
        value
    }

    /// Moves past the columns of a `T`.
    pub(super) fn skip<T: FromColumns>(&mut self) {
        self.next += T::WIDTH;
    }

    /// Reads the next column as text, even if it is damaged.
    pub(super) fn lossy_text(&mut self) -> String {
        let text = self.text().unwrap_or_else(|| String::from_utf8_lossy(self.bytes().unwrap_or_default()));
        self.skip::<String>();
        text.into_owned()
    }

    pub(super) fn invalid(&self, expected: &str) -> InvalidColumn {
        let column = match self.row.column_label(self.next) {
            Some(name) => format!("the column {name}"),
            None => format!("column {}", self.next + 1),
        };
        InvalidColumn { index: self.next, column, expected: expected.to_owned() }
    }

    fn integer<T: TryFrom<i64>>(&self) -> Option<T> {
        self.row.integer(self.next)?.try_into().ok()
    }

    fn bytes(&self) -> Option<&'r [u8]> {
        self.row.bytes(self.next)
    }

    fn text(&self) -> Option<Cow<'r, str>> {
        self.row.column_text(self.next)
    }
}

/// Implements both traits for types with one column: how to write it, how to read it, and what a reader expects.
macro_rules! values {
    ($($type:ty: |$value:ident, $out:ident| $write:expr, |$from:ident| $read:expr, $expected:literal;)*) => {$(
        impl ToColumns for $type {
            fn write(&self, $out: &mut dyn ColumnWriter) {
                let $value = self;
                $write
            }
        }

        impl FromColumns for $type {
            fn read($from: &mut Columns<'_>) -> Result<$type, InvalidColumn> {
                $read.ok_or_else(|| $from.invalid($expected))
            }
        }
    )*};
}

values! {
    bool: |flag, out| out.integer(i64::from(*flag)), |from| from.integer().map(|flag: i64| flag != 0), "0 or 1";
    u32: |number, out| out.integer(i64::from(*number)), |from| from.integer(), "an unsigned 32-bit integer";
    // A larger number can only be a bound in a query, where it matches the same rows as the largest one.
    u64: |number, out| out.integer(i64::try_from(*number).unwrap_or(i64::MAX)), |from| from.integer(), "a count";
    usize: |number, out| (*number as u64).write(out), |from| from.integer(), "a count";
    CallNumber: |call, out| call.0.write(out), |from| from.integer().map(CallNumber), "a call number";
    Timestamp: |time, out| out.integer(time.0),
        |from| from.integer().map(Timestamp).filter(|time| (Timestamp(0)..=Timestamp::LATEST).contains(time)),
        "microseconds from 1970 to the year 9999";
    Duration: |duration, out| Timestamp(0).plus(*duration).write(out),
        |from| from.integer().map(Duration::from_micros), "microseconds";
    Vec<u8>: |bytes, out| out.bytes(bytes), |from| from.bytes().map(Vec::from), "bytes";
    Uuid: |id, out| out.bytes(id.as_bytes()), |from| from.row.column_uuid(from.next), "a UUID";
    RunId: |run, out| run.0.write(out), |from| from.row.column_uuid(from.next).map(RunId), "a UUID";
    String: |text, out| out.text(text), |from| from.text().map(String::from), "UTF-8 text";
    WorkerId: |worker, out| out.text(&worker.0), |from| from.text().map(|name| WorkerId(name.into())), "UTF-8 text";
    Fingerprint: |fingerprint, out| out.text(&fingerprint.to_string()),
        |from| from.text().as_deref().and_then(fingerprint),
        "16 lowercase hexadecimal digits";
    State: |state, out| out.text(state.name()),
        |from| from.text().as_deref().and_then(State::named), "the name of a state";
    Stage: |stage, out| out.text(stage.name()),
        |from| from.text().as_deref().and_then(Stage::named), "the name of a stage";
    Priority: |priority, out| out.text(priority.name()),
        |from| from.text().as_deref().and_then(Priority::named), "the name of a priority";
    Reason: |reason, out| out.text(reason.name()),
        |from| from.text().as_deref().and_then(Reason::named), "the name of a reason";
    Action: |action, out| out.text(action.name()),
        |from| from.text().as_deref().and_then(Action::named), "the name of an action";
    // A review must stay visible if only its JSON is damaged, so these two accept any text.
    FailureReport: |report, out| out.text(&serde_json::json!(report).to_string()),
        |from| from.text().as_deref().map(FailureReport::stored), "JSON";
    Vec<Action>: |actions, out| out.text(&serde_json::json!(actions).to_string()),
        |from| from.bytes().map(|json| serde_json::from_slice(json).unwrap_or_default()), "JSON";
    Vec<(RunId, Option<u32>)>: |items, out| out.text(&serde_json::json!(items).to_string()),
        |from| from.bytes().and_then(|json| serde_json::from_slice(json).ok()), "the items of a batch, as JSON";
}

/// Accepts only the form that is written, because queries compare the text.
fn fingerprint(digits: &str) -> Option<Fingerprint> {
    let is_canonical = digits.len() == 16 && digits.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'));
    if !is_canonical {
        return None;
    }
    u64::from_str_radix(digits, 16).ok().map(Fingerprint)
}

impl ToColumns for str {
    fn write(&self, out: &mut dyn ColumnWriter) {
        out.text(self);
    }
}

impl<T: ToColumns + ?Sized> ToColumns for &T {
    fn write(&self, out: &mut dyn ColumnWriter) {
        (**self).write(out);
    }
}

impl<T: ToColumns + FromColumns> ToColumns for Option<T> {
    fn write(&self, out: &mut dyn ColumnWriter) {
        match self {
            Some(value) => value.write(out),
            None => (0..T::WIDTH).for_each(|_| out.null()),
        }
    }
}

/// Reads `None` if the first column is null.
impl<T: FromColumns> FromColumns for Option<T> {
    const WIDTH: usize = T::WIDTH;

    fn read(from: &mut Columns<'_>) -> Result<Option<T>, InvalidColumn> {
        if from.row.is_null(from.next) { Ok(None) } else { from.get::<T>().map(Some) }
    }
}

macro_rules! tuples {
    ($(($($type:ident $index:tt),*))*) => {$(
        impl<$($type: ToColumns),*> ToColumns for ($($type,)*) {
            fn write(&self, out: &mut dyn ColumnWriter) {
                $(self.$index.write(out);)*
            }
        }

        impl<$($type: FromColumns),*> FromColumns for ($($type,)*) {
            const WIDTH: usize = 0 $(+ $type::WIDTH)*;

            fn read(from: &mut Columns<'_>) -> Result<Self, InvalidColumn> {
                Ok(($(from.get::<$type>()?,)*))
            }
        }
    )*};
}

tuples! {
    (A 0, B 1)
    (A 0, B 1, C 2)
    (A 0, B 1, C 2, D 3)
    (A 0, B 1, C 2, D 3, E 4)
    (A 0, B 1, C 2, D 3, E 4, F 5)
}
