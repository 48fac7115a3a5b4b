//! Adapts PostgreSQL's rows to the store's shared decoders.
//!
//! Constraints reject most invalid data. A value that still cannot be decoded is an error for that row only.

use crate::escape::unescape;
use crate::timestamptz::Timestamptz;
use saga_store::backend::columns::{ColumnReader, FromColumns};
use sqlx::postgres::{PgRow, Postgres};
use sqlx::{Column as _, Decode, Row as _, Type, ValueRef as _};
use std::borrow::Cow;

/// Decodes the columns of a row, starting at `first`.
pub(crate) fn decode<T: FromColumns>(row: &PgRow, first: usize) -> Result<T, sqlx::Error> {
    T::from_row(&Row { row, first }).map_err(|invalid| sqlx::Error::Decode(invalid.into()))
}

/// Decodes rows, and fails if one cannot be decoded.
pub(crate) fn all<T: FromColumns>(rows: &[PgRow]) -> Result<Vec<T>, sqlx::Error> {
    rows.iter().map(|row| decode(row, 0)).collect()
}

/// Decodes rows, and logs and skips those that cannot be decoded.
pub(crate) fn decodable<T: FromColumns>(rows: &[PgRow]) -> Vec<T> {
    let log = |cause: &sqlx::Error| tracing::warn!(%cause, "skipping a row that cannot be decoded");
    rows.iter().filter_map(|row| decode(row, 0).inspect_err(log).ok()).collect()
}

struct Row<'r> {
    row: &'r PgRow,
    first: usize,
}

impl<'r> Row<'r> {
    /// Like `try_get`, but builds no error message for a column of another type.
    fn get<T: Decode<'r, Postgres> + Type<Postgres>>(&self, index: usize) -> Option<T> {
        let value = self.row.try_get_raw(self.first + index).ok()?;
        let is_compatible = T::compatible(&value.type_info());
        if is_compatible { T::decode(value).ok() } else { None }
    }
}

impl ColumnReader for Row<'_> {
    fn is_null(&self, index: usize) -> bool {
        self.row.try_get_raw(self.first + index).is_ok_and(|value| value.is_null())
    }

    fn integer(&self, index: usize) -> Option<i64> {
        (self.get::<i64>(index))
            .or_else(|| self.get(index).map(|Timestamptz(time)| time.0))
            .or_else(|| self.get::<bool>(index).map(i64::from))
            .or_else(|| self.get::<i32>(index).map(i64::from))
    }

    /// Prepared statements return the binary format, in which `bytea`, `text` and `uuid` are their plain bytes.
    fn bytes(&self, index: usize) -> Option<&[u8]> {
        self.row.try_get_raw(self.first + index).ok()?.as_bytes().ok()
    }

    fn column_text(&self, index: usize) -> Option<Cow<'_, str>> {
        std::str::from_utf8(self.bytes(index)?).ok().map(unescape)
    }

    fn column_label(&self, index: usize) -> Option<&str> {
        Some(self.row.try_column(self.first + index).ok()?.name())
    }
}
