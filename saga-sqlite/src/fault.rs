//! Classifies SQLite's errors: a lock conflict, a rejected row, or a failure of the store.
//!
//! A lock conflict is retried until a timeout, and is never reported as a refused write.

use crate::options::LockTimeouts;
use rusqlite::{Connection, Error, ErrorCode};
use saga_store::{Refused, StoreError};
use std::time::{Duration, Instant};

/// The failure of some work inside a transaction.
#[derive(Debug)]
pub(crate) enum Fault {
    Refused(Refused),
    Sql(Error),
    /// The store is unusable or inconsistent.
    Store(StoreError),
    /// Work without a savepoint failed after it had changed rows, so the whole transaction must be rolled back.
    PartialWrite,
}

impl From<Refused> for Fault {
    fn from(refused: Refused) -> Fault {
        Fault::Refused(refused)
    }
}

impl From<StoreError> for Fault {
    fn from(error: StoreError) -> Fault {
        Fault::Store(error)
    }
}

impl From<Error> for Fault {
    fn from(error: Error) -> Fault {
        Fault::Sql(error)
    }
}

impl Fault {
    /// Returns a refusal if only this write is at fault, and an error if the store is failing.
    pub(crate) fn into_refusal(self) -> Result<Refused, StoreError> {
        match self {
            Fault::Refused(refused) => Ok(refused),
            Fault::Store(error) => Err(error),
            Fault::PartialWrite => Err(StoreError::Unavailable(
                "a write failed partway, so the store rolled back its transaction".to_owned(),
            )),
            Fault::Sql(error) if is_row_error(&error) => Ok(Refused::Rejected(error.to_string())),
            Fault::Sql(error) => Err(store_error(error)),
        }
    }

    pub(crate) fn into_store_error(self) -> StoreError {
        match self.into_refusal() {
            Ok(refused) => StoreError::Unavailable(refused.to_string()),
            Err(error) => error,
        }
    }
}

/// Separates a refusal, which is a result for the caller, from a failure of the store.
pub(crate) fn split_refusal<T>(result: Result<T, Fault>) -> Result<Result<T, Refused>, Fault> {
    match result {
        Ok(value) => Ok(Ok(value)),
        Err(fault) => Ok(Err(fault.into_refusal()?)),
    }
}

/// Fails unless a statement changed exactly one row. Any other count is an inconsistency, which must be rolled back.
pub(crate) fn exactly_one(changed: usize) -> Result<(), Fault> {
    if changed == 1 {
        return Ok(());
    }
    Err(Fault::Store(StoreError::Unavailable(format!("a write changed {changed} rows instead of one"))))
}

/// Returns whether the error is specific to one row: retrying it will not help, but other rows can be written.
fn is_row_error(error: &Error) -> bool {
    match error.sqlite_error_code() {
        Some(code) => matches!(code, ErrorCode::ConstraintViolation | ErrorCode::TooBig | ErrorCode::TypeMismatch),
        None => matches!(error, Error::ToSqlConversionFailure(_)),
    }
}

pub(crate) fn is_busy(error: &Error) -> bool {
    matches!(error.sqlite_error_code(), Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked))
}

pub(crate) fn store_error(error: Error) -> StoreError {
    match error.sqlite_error_code() {
        Some(ErrorCode::NotADatabase) => StoreError::NotAStore("the file is not a SQLite database".to_owned()),
        Some(ErrorCode::DatabaseCorrupt) => StoreError::NotAStore(format!("the database is damaged: {error}")),
        Some(ErrorCode::ReadOnly) => StoreError::Unsafe(format!("the database is read-only: {error}")),
        _ => StoreError::Unavailable(error.to_string()),
    }
}

/// Retries `attempt` while another connection holds the lock, with exponential backoff and jitter, until the total
/// timeout.
pub(crate) fn retry_while_busy<T>(
    timeouts: &LockTimeouts,
    mut attempt: impl FnMut() -> rusqlite::Result<T>,
) -> Result<T, StoreError> {
    let started = Instant::now();
    let mut backoff = Duration::from_millis(1);
    loop {
        match attempt() {
            Err(error) if is_busy(&error) && started.elapsed() < timeouts.total => {
                std::thread::sleep(backoff.mul_f64(jitter()));
                backoff = (backoff * 2).min(Duration::from_millis(100));
            }
            Err(error) if is_busy(&error) => {
                let waited = timeouts.total.as_secs_f64();
                return Err(StoreError::Unavailable(format!(
                    "another process has locked the database for {waited} s: {error}"
                )));
            }
            other => return other.map_err(store_error),
        }
    }
}

const QUICK_RETRY_INTERVAL: Duration = Duration::from_micros(100);
const QUICK_RETRIES_FOR: Duration = Duration::from_millis(50);

/// Begins a transaction and takes the write lock.
///
/// SQLite's own busy handler sleeps for 1 ms at first, and soon for 25 ms and more. Another process usually holds the
/// lock for a single commit, so short retries come first.
pub(crate) fn begin_write(connection: &Connection, timeouts: &LockTimeouts) -> Result<(), StoreError> {
    let try_begin = || connection.prepare_cached("BEGIN IMMEDIATE")?.execute([]).map(drop);
    connection.busy_timeout(Duration::ZERO).map_err(store_error)?;
    let until = Instant::now() + QUICK_RETRIES_FOR.min(timeouts.busy);
    let mut begun = try_begin();
    while begun.as_ref().is_err_and(is_busy) && Instant::now() < until {
        std::thread::sleep(QUICK_RETRY_INTERVAL);
        begun = try_begin();
    }
    connection.busy_timeout(timeouts.busy).map_err(store_error)?;
    begun.or_else(|_| retry_while_busy(timeouts, try_begin))
}

/// Returns a random factor from 0.5 to 1.5, so that two processes do not retry in lockstep.
fn jitter() -> f64 {
    let bits = uuid::Uuid::new_v4().as_u64_pair().0 >> 32;
    0.5 + f64::from(u32::try_from(bits).unwrap_or(0)) / f64::from(u32::MAX)
}
