//! Classifies errors as conflicts, rejected data or failures of the connection or the server.

use saga_core::ClientError;
use saga_core::store::{Refused, StoreError};
use sqlx::mysql::MySqlDatabaseError;

#[derive(Debug)]
pub(crate) enum Fault {
    /// An error from the driver or the server.
    Sql(sqlx::Error),
    /// A row cannot be decoded, or a statement was not sent because it exceeds `max_allowed_packet`.
    Rejected(String),
    /// An error that the store or the kernel detected.
    Store(StoreError),
}

const DUPLICATE_KEY: u16 = 1062;
const LOCK_WAIT_TIMEOUT: u16 = 1205;
const SUBQUERY_ROWS: u16 = 1242;

/// Deadlocks, lock timeouts, and rows that changed after the transaction's snapshot.
const CONFLICTS: &[u16] = &[1213, 1614, LOCK_WAIT_TIMEOUT, 1020];

/// Rejected data that has no SQLSTATE of its own: a missing default, a wrong value, `SIGNAL`, and a `CHECK` constraint.
const REJECTIONS: &[u16] = &[1364, 1366, 1644, 3819];

/// The SQLSTATE classes of data exceptions, constraint violations and triggers' own errors.
const REJECTION_CLASSES: &[&str] = &["22", "23", "45"];

/// Limits of the server that share a SQLSTATE with missing privileges: on keys, connections and prepared statements.
const LIMITS: &[u16] = &[1071, 1203, 1226, 1461];

impl Fault {
    /// Returns the error that the server sent, if it sent one.
    pub(crate) fn server_error(&self) -> Option<&MySqlDatabaseError> {
        let Fault::Sql(sqlx::Error::Database(error)) = self else { return None };
        error.try_downcast_ref()
    }

    /// Returns whether the server's error has one of these numbers, or a SQLSTATE in one of these classes.
    fn is_in(&self, numbers: &[u16], classes: &[&str]) -> bool {
        self.server_error().is_some_and(|error| {
            numbers.contains(&error.number())
                || error.code().is_some_and(|code| classes.iter().any(|class| code.starts_with(class)))
        })
    }

    pub(crate) fn is_duplicate(&self) -> bool {
        self.is_in(&[DUPLICATE_KEY], &[])
    }

    pub(crate) fn is_lock_timeout(&self) -> bool {
        self.is_in(&[LOCK_WAIT_TIMEOUT], &[])
    }

    /// Returns whether the server has become a replica. The connection counts as lost, and the next one either reaches
    /// the new primary or reports `read_only`.
    pub(crate) fn is_from_replica_guard(&self) -> bool {
        self.is_in(&[SUBQUERY_ROWS], &[])
    }

    pub(crate) fn is_conflict(&self) -> bool {
        self.is_in(CONFLICTS, &[])
    }

    /// Returns whether a table, a column or a privilege is missing.
    pub(crate) fn is_schema_error(&self) -> bool {
        let has_other_cause = self.is_in(REJECTIONS, &[]) || self.is_in(LIMITS, &[]);
        self.is_in(&[], &["42"]) && !has_other_cause
    }

    /// Returns whether the statement was rejected because its XA transaction was rolled back or has ended.
    pub(crate) fn is_xa_error(&self) -> bool {
        self.is_in(&[], &["XA"])
    }

    /// Returns whether the connection must be closed. The outcome of a commit is then unknown.
    pub(crate) fn is_lost(&self) -> bool {
        if !matches!(self, Fault::Sql(_)) {
            return false;
        }
        let only_statement_failed = self.is_conflict() || self.is_schema_error() || self.refusal().is_some();
        !only_statement_failed
    }

    /// Returns a refusal if the data caused the fault.
    pub(crate) fn refusal(&self) -> Option<Refused> {
        match self {
            Fault::Rejected(message) => Some(Refused::Rejected(message.clone())),
            Fault::Sql(error) if self.is_in(REJECTIONS, REJECTION_CLASSES) => {
                Some(Refused::Rejected(error.to_string()))
            }
            Fault::Sql(_) | Fault::Store(_) => None,
        }
    }

    /// Like [`Fault::refusal`], and converts any other fault to a store error.
    pub(crate) fn into_refusal(self) -> Result<Refused, StoreError> {
        self.refusal().ok_or_else(|| self.into())
    }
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

impl From<Fault> for StoreError {
    fn from(fault: Fault) -> StoreError {
        match fault {
            Fault::Sql(error) => StoreError::Unavailable(error.to_string()),
            Fault::Rejected(message) => StoreError::Unavailable(message),
            Fault::Store(error) => error,
        }
    }
}

impl From<Fault> for ClientError {
    fn from(fault: Fault) -> ClientError {
        fault.into_refusal().map_or_else(ClientError::from, ClientError::from)
    }
}
