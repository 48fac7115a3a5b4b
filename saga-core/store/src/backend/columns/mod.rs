//! Converts the store's types to and from the columns of a table, so that a SQL backend needs no code for each type.
//!
//! Implement [`ColumnWriter`] for your driver's parameters and [`ColumnReader`] for its rows. Then list the columns of
//! each statement in the order that the type's [`FromColumns`] implementation documents. That order never changes.
//!
//! | Rust type | column |
//! | --- | --- |
//! | integers, `bool`, `Timestamp` and `Duration` (in microseconds) | a 64-bit signed integer |
//! | `String`, names of states and reasons, JSON | UTF-8 text, which may contain NUL |
//! | `Fingerprint` | 16 hexadecimal digits, as text |
//! | `Vec<u8>`, and the 16 bytes of a `RunId` or a `Uuid` | bytes |
//! | `Option<T>` | the columns of `T`, which are all null for `None` |
//! | a tuple | the columns of its elements |
//!
//! Store a review as a `(ReviewRow, Option<ToTell>)`. The last two columns of a `BatchRow`, and the last one of a
//! `DescriptionRow` or a `RunRow`, are computed by the query and not stored.

mod records;
mod values;

pub use values::{ColumnReader, ColumnWriter, Columns, FromColumns, InvalidColumn, ToColumns};
