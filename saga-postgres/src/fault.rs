//! What an error of PostgreSQL means: another transaction was in the way, what was written is not acceptable, the schema is not as it should be, or
//! the store is failing.
//!
//! Decides that a conflict never surfaces: it is repeated inside the store.

use saga_store::{Refused, StoreError};
use sqlx::error::DatabaseError;
use sqlx::postgres::PgDatabaseError;
use std::borrow::Cow;

/// Why a transaction did not succeed.
#[derive(Debug)]
pub(crate) enum Fault {
    /// The database failed or refused.
    Sql(sqlx::Error),
    /// A statement succeeded and did something else than it says: somebody's trigger or rule. It is about what was written.
    Undone(String),
    /// The store is not what it should be.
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

/// What can be done about an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Meaning {
    /// Another transaction was in the way: the same again.
    Conflict,
    /// Something that was written: repeating it will not help, what else was in the transaction is fine. A trigger that somebody put on a
    /// table speaks like this too.
    Content,
    /// The schema, or what this role may do with it. Nothing was written, and nothing will be until somebody mends it.
    Schema,
    /// The connection, the server, or whatever is between: a new connection may help.
    Failure,
}

/// A row that somebody else made meanwhile.
const DUPLICATE: &str = "23505";

/// Serialization failure, deadlock, and a lock that was not to be had too.
const CONFLICTS: &[&str] = &["40001", "40P01", "55P03", DUPLICATE];

/// Classes of states that say nothing about what was written: the connection, who may connect and to what, a session that is not what it was (a
/// server that became a standby, a prepared statement that is gone or has grown old), a lack of room, an operator, the system, the server itself.
const FAILURES: &[&str] = &["08", "0A", "25", "26", "28", "3D", "53", "57", "58", "XX"];

/// It is not known whether a statement was done; a statement is there already, of somebody else's session behind a pooler.
const ALSO_FAILURES: &[&str] = &["40003", "42P05"];

pub(crate) fn meaning(error: &sqlx::Error) -> Meaning {
    match error {
        sqlx::Error::Database(database) => match meaning_of(&code(error)) {
            Meaning::Content if is_of_the_schema(&**database) => Meaning::Schema,
            meaning => meaning,
        },
        sqlx::Error::Encode(_) | sqlx::Error::ColumnDecode { .. } | sqlx::Error::Decode(_) => Meaning::Content,
        _ => Meaning::Failure,
    }
}

/// Syntax errors and access rules, and schemas that are not there. The store's own statements are constants, so that no value can cause these.
const SCHEMA: &[&str] = &["42", "3F"];

/// Whether it comes from the store's own statement. Somebody's trigger speaks like this too, about one write; so does a row-level policy.
fn is_of_the_schema(error: &(dyn DatabaseError + 'static)) -> bool {
    error.try_downcast_ref::<PgDatabaseError>().is_some_and(|error| {
        SCHEMA.iter().any(|class| error.code().starts_with(class))
            && error.r#where().is_none()
            && error.routine() != Some("ExecWithCheckOptions")
    })
}

/// What the server calls it.
pub(crate) fn code(error: &sqlx::Error) -> Cow<'_, str> {
    error.as_database_error().and_then(|error| error.code()).unwrap_or_default()
}

/// Any other code, also one that a trigger made up, is about what was written.
fn meaning_of(code: &str) -> Meaning {
    match code {
        code if CONFLICTS.contains(&code) => Meaning::Conflict,
        code if ALSO_FAILURES.contains(&code) => Meaning::Failure,
        code if FAILURES.iter().any(|class| code.starts_with(class)) => Meaning::Failure,
        _ => Meaning::Content,
    }
}

impl Fault {
    /// Whether it is the connection that failed, and what was asked may be done or not.
    pub(crate) fn is_lost(&self) -> bool {
        matches!(self, Fault::Sql(error) if meaning(error) == Meaning::Failure)
    }

    /// Whether the schema is to be mended.
    pub(crate) fn is_of_the_schema(&self) -> bool {
        matches!(self, Fault::Sql(error) if meaning(error) == Meaning::Schema)
    }

    /// Why what was written is refused, if it is at fault itself. So is a row that is there already, however often it is tried; a lock that somebody
    /// keeps is not.
    pub(crate) fn refusal(&self) -> Option<Refused> {
        match self {
            Fault::Sql(error) if meaning(error) == Meaning::Content || code(error) == DUPLICATE => {
                Some(Refused::Rejected(error.to_string()))
            }
            Fault::Undone(words) => Some(Refused::Rejected(words.clone())),
            Fault::Sql(_) | Fault::Store(_) => None,
        }
    }

    /// What went wrong, as a part of a longer message.
    pub(crate) fn words(self) -> String {
        match self.store() {
            StoreError::Unavailable(words) => words,
            error => error.to_string(),
        }
    }

    /// The answer to whoever asked.
    pub(crate) fn store(self) -> StoreError {
        match self {
            Fault::Store(error) => error,
            Fault::Undone(words) => StoreError::Unavailable(words),
            // Somebody's own sqlx may have TLS without our feature: only sqlx knows.
            Fault::Sql(sqlx::Error::Tls(error)) if error.to_string().contains("without TLS support") => {
                let words = "the address asks for an encrypted connection: \
                             in Cargo.toml, add the feature `postgres-tls` to `typed-sagas`, \
                             or the feature `tls` to `saga-postgres`";
                StoreError::Unavailable(words.to_owned())
            }
            Fault::Sql(error) => StoreError::Unavailable(error.to_string()),
        }
    }
}

/// As many rows as were meant must have changed.
///
/// # Errors
/// The transaction did not do what it was computed to do: everything is rolled back.
pub(crate) fn exactly(wanted: usize, changed: u64) -> Result<(), Fault> {
    if u64::try_from(wanted).is_ok_and(|wanted| wanted == changed) {
        return Ok(());
    }
    Err(Fault::Undone(format!("a write changed {changed} rows instead of {wanted}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_says_nothing_about_a_write_is_a_failure_of_the_connection() {
        let failures = [
            "08006", "0A000", "25006", "25P03", "26000", "28P01", "3D000", "40003", "42P05", "53300", "57014", "58030",
            "XX000",
        ];
        let contents = ["22P02", "23514", "42501", "42P01", "44000", "54000", "55000", "P0001", "45000", "SHOP1", "A"];
        for (codes, expected) in
            [(&failures[..], Meaning::Failure), (&contents, Meaning::Content), (CONFLICTS, Meaning::Conflict)]
        {
            for code in codes {
                assert_eq!(meaning_of(code), expected, "{code}");
            }
        }
    }
}
