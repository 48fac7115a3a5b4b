//! Adapts SQLite's rows to the store's shared decoders.
//!
//! The view `saga_unreadable` repeats the checks of a run's row in SQL, so change both together.

use rusqlite::types::ValueRef;
use saga_store::backend::columns::{ColumnReader, FromColumns, InvalidColumn};
use std::borrow::Cow;
use uuid::Uuid;

/// The largest valid number in a row. It leaves room for increments without overflow.
const LARGEST: i64 = (1 << 62) - 1;

/// The columns whose text must be intact. Damage to any other text does not make its row unreadable.
const EXACT_TEXT: [&str; 7] = ["tenant", "key", "saga", "topic", "name", "value", "plan"];

/// Decodes the columns of a row, starting at `first`.
pub(crate) fn decode<T: FromColumns>(row: &rusqlite::Row<'_>, first: usize) -> Result<T, InvalidColumn> {
    T::from_row(&Row { row, first })
}

/// Returns the text of a column, even if it is damaged. Null becomes the empty string.
pub(crate) fn lossy(row: &rusqlite::Row<'_>, index: usize) -> String {
    String::from_utf8_lossy(Row { row, first: 0 }.bytes(index).unwrap_or_default()).into_owned()
}

struct Row<'r> {
    row: &'r rusqlite::Row<'r>,
    first: usize,
}

impl Row<'_> {
    fn value(&self, index: usize) -> Option<ValueRef<'_>> {
        self.row.get_ref(self.first + index).ok()
    }
}

impl ColumnReader for Row<'_> {
    fn is_null(&self, index: usize) -> bool {
        self.value(index) == Some(ValueRef::Null)
    }

    fn integer(&self, index: usize) -> Option<i64> {
        self.value(index)?.as_i64().ok().filter(|number| *number <= LARGEST)
    }

    fn bytes(&self, index: usize) -> Option<&[u8]> {
        self.value(index)?.as_bytes().ok()
    }

    fn column_text(&self, index: usize) -> Option<Cow<'_, str>> {
        let bytes = self.bytes(index)?;
        match std::str::from_utf8(bytes) {
            Ok(text) => Some(text.into()),
            Err(_) => {
                let must_be_intact = EXACT_TEXT.contains(&self.column_label(index)?);
                if must_be_intact { None } else { Some(String::from_utf8_lossy(bytes)) }
            }
        }
    }

    /// UUIDs are stored as text. A run's ID must be in the usual form, because lookups compare the text.
    fn column_uuid(&self, index: usize) -> Option<Uuid> {
        let text = self.bytes(index)?;
        let id = Uuid::try_parse_ascii(text).ok()?;
        let is_usual = id.hyphenated().encode_lower(&mut Uuid::encode_buffer()).as_bytes() == text;
        if !is_usual && self.column_label(index) == Some("run") {
            return None;
        }
        Some(id)
    }

    fn column_label(&self, index: usize) -> Option<&str> {
        self.row.as_ref().column_name(self.first + index).ok()
    }
}

/// Converts to SQLite's integer type. Saturating is safe, because no stored number is that large.
pub(crate) fn to_i64(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
