//! Encodings that stored data or a released type impose on newer features.
//!
//! Stored bytes never change, and most released types cannot get a field or a variant. Some features are therefore
//! encoded in a field that was meant for something else. Each has a proper type, which the rest of the code uses. This
//! module implements the conversions between those types and their encodings; no other code may build or parse one.
//!
//! | type | encoded as | module |
//! | --- | --- | --- |
//! | `Directive` | a signal with a reserved name | `inbox` |
//! | the inbox number of an adopted signal | a number counted down from `u64::MAX` | `inbox` |
//! | `RulesVersion`, `Entry::AttemptDeferred` | extra fields in the JSON of an entry | `entry` |
//! | `ReviewKind` | the review's number | `review_number` |
//! | `ValueKind` | the string `ValueState::kind` | `value_kind` |
//! | `WaitName` | the signal name of a wait | `wait_name` |
//! | undo and marker nodes | the name in `NodeKind::Value` | `node_name` |
//! | the forms in which a key was used | an extra field of the entry that ends an attempt | `key_forms` |
//! | an explicit `settle = "0s"` | a settle time of 1 ns | `settle_time` |
//!
//! Do not add to this list. New data belongs in a new entry or in a `#[non_exhaustive]` type.

mod entry;
mod inbox;
mod key_forms;
mod node_name;
mod review_number;
mod settle_time;
#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests")]
mod tests;
mod value_kind;
mod wait_name;
