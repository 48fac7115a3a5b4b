//! Classifies PostgreSQL errors as conflicts, rejected data, schema problems or connection failures.
//!
//! The store retries conflicts itself.

use saga_engine::authoring::sqlstate::is_lost_conflict;
use saga_store::{Refused, StoreError};
use sqlx::error::DatabaseError;
use sqlx::postgres::PgDatabaseError;
use std::borrow::Cow;

/// The error of a statement or a transaction.
#[derive(Debug)]
pub(crate) enum Fault {
    /// An error from the driver or the server.
    Sql(sqlx::Error),
    /// A statement succeeded but changed the wrong number of rows, because of a user's trigger or rule. Counts as
    /// rejected data.
    WrongRowCount(String),
    /// An error that the store itself detected.
    Store(StoreError),
}

impl From<sqlx::Error> for Fault {
    fn from(error: sqlx::Error) -> Fault {
        Fault::Sql(error)
    }
}

impl From<StoreError> for Fault {
    fn from(error: StoreError) -> Fault {
        Fault::Store(error)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ErrorClass {
    /// A conflict with another transaction. A retry may succeed.
    Conflict,
    /// The server or a user's trigger rejected the data. A retry will not help, but the transaction's other writes are
    /// fine.
    Content,
    /// A table or a privilege is missing. No write can succeed until the schema is fixed.
    Schema,
    /// The connection, the network or the server failed. A new connection may help.
    Failure,
}

/// `unique_violation`: another transaction inserted the row first.
const DUPLICATE: &str = "23505";

/// Serialization failure, deadlock, lock timeout and unique violation.
const CONFLICTS: &[&str] = &["40001", "40P01", "55P03", DUPLICATE];

/// SQLSTATE classes that are unrelated to the data: connection, authorization, unknown database, invalid session state
/// (a demoted server, a missing or stale prepared statement), insufficient resources, operator intervention, and system
/// or internal errors.
const FAILURE_CLASSES: &[&str] = &["08", "0A", "25", "26", "28", "3D", "53", "57", "58", "XX"];

/// `statement_completion_unknown`, and `duplicate_prepared_statement`, which occurs when a pooler shares sessions.
const FAILURE_CODES: &[&str] = &["40003", "42P05"];

pub(crate) fn classify(error: &sqlx::Error) -> ErrorClass {
    match error {
        sqlx::Error::Database(database) => match classify_code(&code(error)) {
            ErrorClass::Content if is_schema_error(&**database) => ErrorClass::Schema,
            class => class,
        },
        sqlx::Error::Encode(_) | sqlx::Error::ColumnDecode { .. } | sqlx::Error::Decode(_) => ErrorClass::Content,
        _ => ErrorClass::Failure,
    }
}

/// Syntax errors, access violations and unknown schemas. The store's statements are constants, so data cannot cause
/// these.
const SCHEMA_CLASSES: &[&str] = &["42", "3F"];

/// Returns whether the store's own statement caused a schema error. A user's trigger or a row-level security policy can
/// raise the same codes about a single write.
fn is_schema_error(error: &(dyn DatabaseError + 'static)) -> bool {
    let Some(error) = error.try_downcast_ref::<PgDatabaseError>() else { return false };
    let has_schema_code = SCHEMA_CLASSES.iter().any(|class| error.code().starts_with(class));
    // The server adds a context to an error that is raised inside a function, such as a trigger.
    let is_from_function = error.r#where().is_some();
    let is_from_row_policy = error.routine() == Some("ExecWithCheckOptions");
    has_schema_code && !is_from_function && !is_from_row_policy
}

/// Returns the SQLSTATE, or an empty string.
pub(crate) fn code(error: &sqlx::Error) -> Cow<'_, str> {
    error.as_database_error().and_then(|error| error.code()).unwrap_or_default()
}

/// Returns whether the server aborted the transaction in favour of another: a serialization failure or a deadlock.
pub(crate) fn is_serialization_conflict(error: &sqlx::Error) -> bool {
    is_lost_conflict(&code(error))
}

/// Treats any unlisted code, including a trigger's custom one, as rejected data.
fn classify_code(code: &str) -> ErrorClass {
    match code {
        code if CONFLICTS.contains(&code) => ErrorClass::Conflict,
        code if FAILURE_CODES.contains(&code) => ErrorClass::Failure,
        code if FAILURE_CLASSES.iter().any(|class| code.starts_with(class)) => ErrorClass::Failure,
        _ => ErrorClass::Content,
    }
}

impl Fault {
    /// Returns whether the connection failed, which leaves the outcome unknown.
    pub(crate) fn is_lost(&self) -> bool {
        matches!(self, Fault::Sql(error) if classify(error) == ErrorClass::Failure)
    }

    /// Returns whether a table or a privilege is missing.
    pub(crate) fn is_schema_error(&self) -> bool {
        matches!(self, Fault::Sql(error) if classify(error) == ErrorClass::Schema)
    }

    /// Returns a refusal if the data caused the fault. That includes a unique violation that persists after the
    /// retries, but not a lock timeout.
    pub(crate) fn refusal(&self) -> Option<Refused> {
        match self {
            Fault::Sql(error) if classify(error) == ErrorClass::Content || code(error) == DUPLICATE => {
                Some(Refused::Rejected(error.to_string()))
            }
            Fault::WrongRowCount(message) => Some(Refused::Rejected(message.clone())),
            Fault::Sql(_) | Fault::Store(_) => None,
        }
    }

    pub(crate) fn into_store_error(self) -> StoreError {
        match self {
            Fault::Store(error) => error,
            Fault::WrongRowCount(message) => StoreError::Unavailable(message),
            // The application may enable TLS in sqlx without our feature, so only sqlx can detect that it is missing.
            Fault::Sql(sqlx::Error::Tls(error)) if error.to_string().contains("without TLS support") => {
                let message = "the connection URL asks for an encrypted connection: in Cargo.toml, add the feature \
                     `postgres-tls` to `typed-sagas`, or the feature `tls` to `saga-postgres`";
                StoreError::Unavailable(message.to_owned())
            }
            Fault::Sql(error) => StoreError::Unavailable(error.to_string()),
        }
    }
}

/// Checks the number of changed rows. After an error, the transaction must be rolled back.
pub(crate) fn check_row_count(expected: usize, changed: u64) -> Result<(), Fault> {
    if u64::try_from(expected).is_ok_and(|expected| expected == changed) {
        return Ok(());
    }
    Err(Fault::WrongRowCount(format!("a write changed {changed} rows instead of {expected}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_codes_unrelated_to_the_data_are_connection_failures() {
        let failures = [
            "08006", "0A000", "25006", "25P03", "26000", "28P01", "3D000", "40003", "42P05", "53300", "57014", "58030",
            "XX000",
        ];
        let contents = ["22P02", "23514", "42501", "42P01", "44000", "54000", "55000", "P0001", "45000", "SHOP1", "A"];
        for (codes, expected) in
            [(&failures[..], ErrorClass::Failure), (&contents, ErrorClass::Content), (CONFLICTS, ErrorClass::Conflict)]
        {
            for code in codes {
                assert_eq!(classify_code(code), expected, "{code}");
            }
        }
    }
}
