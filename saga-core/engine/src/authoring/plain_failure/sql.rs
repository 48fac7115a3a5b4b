//! The conversion of a `sqlx::Error` to a [`PlainFailure`].
//!
//! The class describes one statement. `decide` adds what only the run knows: a transactional step is never in doubt,
//! and a refusal does not remove the doubt about an earlier attempt.

use super::PlainFailure;
use crate::authoring::sqlstate::class_of_sqlstate;
use saga_model::contract::Class;
use saga_model::exchange::FailureReport;
use sqlx_core::error::{DatabaseError, Error, ErrorKind};
use std::io;

/// Classifies the error by what it proves about **the statement that failed**.
///
/// | class | errors |
/// | --- | --- |
/// | transient | no connection was made: a pool timeout, a refused connection, too many connections, or a server that is starting up |
/// | transient | the statement lost a conflict: a deadlock, a serialization failure or a lock timeout |
/// | transient | your configuration is wrong: credentials, privileges, a missing table or invalid SQL. Someone can fix that, and the request is not at fault |
/// | refused | a constraint, a trigger's `RAISE` or `SIGNAL`, or the column's type rejects the data |
/// | unknown | anything else, such as a lost connection, a cancelled statement, a shutdown or a row that cannot be decoded |
/// | unknown | `RowNotFound`, because the statement ran. Use `fetch_optional` if the row can be missing |
///
/// The class applies in a check, a `read_only` step and a transactional step. **In any other step, the error counts as
/// unknown**, because the statement may have followed the step's effect. To rule out the effect, inspect the error and
/// return [`PlainFailure::refused`] or [`PlainFailure::transient`].
///
/// A transactional step is rolled back as a whole, so the engine treats its unknown errors as transient.
///
/// The message has the database's text and error code, but never the connection options.
impl From<Error> for PlainFailure {
    fn from(error: Error) -> PlainFailure {
        PlainFailure::from(&error)
    }
}

/// Classifies an error that you still need: `PlainFailure::from(&error).class()`.
impl From<&Error> for PlainFailure {
    fn from(error: &Error) -> PlainFailure {
        PlainFailure::converted(class(error), message(error))
    }
}

fn message(error: &Error) -> String {
    let text = FailureReport::message_of(error);
    match error {
        Error::Configuration(_) => {
            "the database's connection options are invalid (the details are omitted, as they may contain a password)"
                .to_owned()
        }
        Error::Database(database) if let Some(code) = database.code() => format!("{text} (code {code})"),
        Error::RowNotFound => format!("{text}: use `fetch_optional` if the row can be missing"),
        _ => text,
    }
}

fn class(error: &Error) -> Class {
    match error {
        Error::Database(database) => class_of_reply(&**database),
        Error::Io(error) if is_connect_error(error) => Class::Transient,
        // These occur before a statement is sent. A TLS failure after the handshake is an `Io` error.
        Error::PoolTimedOut
        | Error::PoolClosed
        | Error::Tls(_)
        | Error::Configuration(_)
        | Error::TypeNotFound { .. } => Class::Transient,
        Error::Encode(_) => Class::Refused,
        // This includes `RowNotFound`: `INSERT .. ON CONFLICT DO NOTHING RETURNING` has no row if the effect exists.
        _ => Class::Unknown,
    }
}

/// Returns whether the error comes from opening a connection. sqlx does not report the phase, so a timeout or an
/// unreachable host does not count: both can also interrupt a statement.
fn is_connect_error(error: &io::Error) -> bool {
    use io::ErrorKind::{AddrNotAvailable, ConnectionRefused, NotFound};
    // The standard library has no error kind for a failed name lookup.
    matches!(error.kind(), ConnectionRefused | AddrNotAvailable | NotFound)
        || error.to_string().starts_with("failed to lookup address information")
}

fn class_of_reply(error: &dyn DatabaseError) -> Class {
    match error.code() {
        _ if error.kind() != ErrorKind::Other => Class::Refused,
        // `SIGNAL` can choose any SQLSTATE, and a transient one asks for a retry.
        Some(code) if code.len() == 5 && class_of_sqlstate(&code) == Class::Transient => Class::Transient,
        _ if let Some(class) = mysql_number(error).and_then(class_of_mysql_number) => class,
        Some(code) if code.len() == 5 => class_of_sqlstate(&code),
        // SQLite has no SQLSTATE. Its result codes have at most four digits.
        Some(code) => code.parse().map_or(Class::Unknown, class_of_sqlite_code),
        None => Class::Unknown,
    }
}

/// Returns the number of a MySQL error. Without sqlx's MySQL driver, it is available only from the error's text, which
/// starts with `1205 (HY000): `, or with `1040: ` before the handshake.
fn mysql_number(error: &dyn DatabaseError) -> Option<u16> {
    let sqlstate = error.code().map(|code| format!(" ({code})")).unwrap_or_default();
    error.to_string().strip_suffix(&format!("{sqlstate}: {}", error.message()))?.parse().ok()
}

/// Classifies the errors of MySQL and MariaDB whose SQLSTATE is missing, general or misleading.
fn class_of_mysql_number(number: u16) -> Option<Class> {
    Some(match number {
        // CON_COUNT_ERROR, HOST_IS_BLOCKED and HOST_NOT_PRIVILEGED: the server rejects the connection.
        1040 | 1129 | 1130 => Class::Transient,
        // Invalid SQL: NON_UNIQ_ERROR, INVALID_GROUP_FUNC_USE, WRONG_VALUE_COUNT_ON_ROW,
        // WRONG_NUMBER_OF_COLUMNS_IN_SELECT and OPERAND_COLUMNS.
        1052 | 1111 | 1136 | 1222 | 1241 => Class::Transient,
        // CHECKREAD (a snapshot conflict), LOCK_WAIT_TIMEOUT, XA_RBDEADLOCK and LOCK_NOWAIT.
        1020 | 1205 | 1614 | 3572 => Class::Transient,
        // OPTION_PREVENTS_STATEMENT and READ_ONLY_MODE, as on a replica during a failover.
        1290 | 1836 => Class::Transient,
        // DATA_TRUNCATED, TRUNCATED_WRONG_VALUE_FOR_FIELD, VIEW_CHECK_FAILED and SIGNAL_EXCEPTION.
        1265 | 1366 | 1369 | 1644 => Class::Refused,
        _ => return None,
    })
}

fn class_of_sqlite_code(extended: u16) -> Class {
    match extended & 0xff {
        // ERROR (such as a missing table), PERM, BUSY, LOCKED, READONLY, CANTOPEN and AUTH.
        1 | 3 | 5 | 6 | 8 | 14 | 23 => Class::Transient,
        // TOOBIG, CONSTRAINT and MISMATCH.
        18..=20 => Class::Refused,
        _ => Class::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sqlite_codes_are_classified_by_their_primary_code() {
        // BUSY_SNAPSHOT, CONSTRAINT_TRIGGER, IOERR_FSYNC and INTERRUPT.
        let classes = [517, 1_811, 1_034, 9].map(class_of_sqlite_code);
        assert_eq!(classes, [Class::Transient, Class::Refused, Class::Unknown, Class::Unknown]);
    }

    #[test]
    fn errors_that_can_interrupt_a_statement_are_unknown() {
        use io::ErrorKind::{BrokenPipe, ConnectionReset, HostUnreachable, TimedOut, UnexpectedEof};
        let lost =
            [BrokenPipe, ConnectionReset, HostUnreachable, TimedOut, UnexpectedEof].map(|kind| Error::Io(kind.into()));
        for error in lost.into_iter().chain([Error::Protocol("garbled".to_owned()), Error::WorkerCrashed]) {
            assert_eq!(class(&error), Class::Unknown, "{error}");
        }
    }
}
