//! Opens and configures connections.
//!
//! The settings that durability depends on are read back, because SQLite silently ignores those that it cannot apply.

use crate::fault::{retry_while_busy, store_error};
use crate::options::{Location, LockTimeouts};
use crate::schema;
use rusqlite::config::DbConfig;
use rusqlite::types::Value;
use rusqlite::{Connection, OpenFlags};
use saga_store::StoreError;
use std::path::Path;

const CACHED_STATEMENTS: usize = 64;

const READER_CACHE_KIB: i64 = 16 * 1_024;

/// Just enough for one batch. A larger cache is slower, because SQLite may scan the whole cache after a commit that
/// rebalanced a B-tree.
const WRITER_CACHE_KIB: i64 = 4 * 1_024;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The first connection, which creates the file if it is missing.
    Create,
    /// Like `Create`, for a file that may hold an application's tables.
    CreateShared,
    /// Requires the file to exist: if it was removed under a running store, it must not be recreated empty.
    Write,
    Read,
}

impl Purpose {
    fn creates_file(self) -> bool {
        matches!(self, Purpose::Create | Purpose::CreateShared)
    }
}

/// Opens a connection. The schema may still be missing. For the errors, see [`crate::SqliteOptions::open`].
pub(crate) fn connect(
    location: &Location,
    purpose: Purpose,
    timeouts: &LockTimeouts,
) -> Result<Connection, StoreError> {
    open(location, purpose, timeouts).map_err(|error| with_path(location, error))
}

fn open(location: &Location, purpose: Purpose, timeouts: &LockTimeouts) -> Result<Connection, StoreError> {
    let create = if purpose.creates_file() { OpenFlags::SQLITE_OPEN_CREATE } else { OpenFlags::empty() };
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX | create;
    let mut connection = match location {
        Location::File(path) => {
            check_path(path, purpose)?;
            Connection::open_with_flags(path, flags).map_err(store_error)?
        }
        Location::Memory => Connection::open_in_memory_with_flags(flags).map_err(store_error)?,
    };
    connection.busy_timeout(timeouts.busy).map_err(store_error)?;
    connection.set_prepared_statement_cache_capacity(CACHED_STATEMENTS);
    if purpose == Purpose::CreateShared {
        retry_while_busy(timeouts, || schema::create_migrations_table(&connection))?;
    }
    // Check before writing anything: the file may belong to another application.
    schema::identify(&connection)?;
    if connection.is_readonly(rusqlite::MAIN_DB).map_err(store_error)? {
        return Err(StoreError::Unsafe("the database is read-only".to_owned()));
    }
    configure(&connection, location, purpose, timeouts)?;
    verify(&connection, location, timeouts)?;
    crate::instrument::apply(&mut connection).map_err(store_error)?;
    Ok(connection)
}

fn check_path(path: &Path, purpose: Purpose) -> Result<(), StoreError> {
    if path.is_dir() {
        return Err(StoreError::NotAStore("it is a directory".to_owned()));
    }
    if let Some(parent) = path.parent()
        && !parent.as_os_str().is_empty()
        && !parent.is_dir()
    {
        return Err(StoreError::Unavailable(format!("the directory {} does not exist", parent.display())));
    }
    if !purpose.creates_file() && !path.exists() {
        return Err(StoreError::Unavailable("there is no such file".to_owned()));
    }
    Ok(())
}

/// Adds the file's path to an error, because a program may use several stores.
pub(crate) fn with_path(location: &Location, error: StoreError) -> StoreError {
    let Location::File(path) = location else { return error };
    let prefixed = |message: String| format!("{}: {message}", path.display());
    match error {
        StoreError::Unavailable(message) => StoreError::Unavailable(format!("cannot open {}", prefixed(message))),
        StoreError::Unsafe(message) => StoreError::Unsafe(prefixed(message)),
        StoreError::NotAStore(message) => StoreError::NotAStore(prefixed(message)),
        other => other,
    }
}

fn configure(
    connection: &Connection,
    location: &Location,
    purpose: Purpose,
    timeouts: &LockTimeouts,
) -> Result<(), StoreError> {
    if let Location::File(_) = location {
        let mode = || connection.pragma_update_and_check(None, "journal_mode", "WAL", |row| row.get::<_, String>(0));
        retry_while_busy(timeouts, mode).map_err(wal_unsupported)?;
    }
    let set = || {
        connection.pragma_update(None, "synchronous", "FULL")?;
        // On macOS, a plain `fsync` does not flush the disk's cache.
        connection.pragma_update(None, "fullfsync", true)?;
        connection.pragma_update(None, "checkpoint_fullfsync", true)?;
        connection.pragma_update(None, "foreign_keys", true)?;
        let cache = if purpose == Purpose::Read { READER_CACHE_KIB } else { WRITER_CACHE_KIB };
        // A negative size is in KiB instead of pages.
        connection.pragma_update(None, "cache_size", -cache)?;
        // Otherwise SQLite replans a statement with a range or a limit whenever its parameters change.
        connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
        connection.pragma_update(None, "query_only", purpose == Purpose::Read)
    };
    retry_while_busy(timeouts, set)
}

fn wal_unsupported(error: StoreError) -> StoreError {
    match error {
        StoreError::Unavailable(message) => StoreError::Unsafe(format!(
            "SQLite cannot create its write-ahead log there: {message}. Network file systems do not support it"
        )),
        other => other,
    }
}

/// Reads the settings back, and returns [`StoreError::Unsafe`] if one did not take effect.
pub(crate) fn verify(connection: &Connection, location: &Location, timeouts: &LockTimeouts) -> Result<(), StoreError> {
    let log = if matches!(location, Location::File(_)) { "wal" } else { "memory" };
    let busy = i64::try_from(timeouts.busy.as_millis()).unwrap_or(i64::from(i32::MAX)).min(i64::from(i32::MAX));
    let expected = [
        ("journal_mode", log.to_owned()),
        // SQLite reports `FULL` as 2.
        ("synchronous", "2".to_owned()),
        ("foreign_keys", "1".to_owned()),
        ("busy_timeout", busy.to_string()),
    ];
    for (pragma, expected) in expected {
        let value = retry_while_busy(timeouts, || connection.pragma_query_value(None, pragma, |row| row.get(0)))?;
        let found = match value {
            Value::Integer(number) => number.to_string(),
            Value::Text(text) => text,
            _ => String::new(),
        };
        if found != expected {
            return Err(StoreError::Unsafe(format!("{pragma} is {found}, but must be {expected}")));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use rusqlite::StatementStatus;
    use std::time::Duration;

    const TIMEOUTS: LockTimeouts = LockTimeouts { busy: Duration::from_millis(1_234), total: Duration::from_secs(10) };

    fn settings(connection: &Connection) -> [i64; 3] {
        ["synchronous", "foreign_keys", "busy_timeout"]
            .map(|pragma| connection.pragma_query_value(None, pragma, |row| row.get(0)).unwrap())
    }

    #[test]
    fn every_connection_has_the_documented_settings() {
        let folder = tempfile::tempdir().unwrap();
        let location = Location::File(folder.path().join("sagas.db"));
        for _ in 0..2 {
            for purpose in [Purpose::Create, Purpose::Write, Purpose::Read, Purpose::Read] {
                let connection = connect(&location, purpose, &TIMEOUTS).unwrap();
                assert_eq!(settings(&connection), [2, 1, 1_234]);
                let log: String = connection.pragma_query_value(None, "journal_mode", |row| row.get(0)).unwrap();
                assert_eq!(log, "wal");
            }
        }
    }

    #[test]
    fn a_connection_that_lost_a_setting_is_unsafe() {
        let folder = tempfile::tempdir().unwrap();
        let location = Location::File(folder.path().join("sagas.db"));
        for (pragma, value) in [("synchronous", "NORMAL"), ("journal_mode", "DELETE"), ("foreign_keys", "OFF")] {
            let connection = connect(&location, Purpose::Create, &TIMEOUTS).unwrap();
            connection.execute_batch(&format!("PRAGMA {pragma} = {value}")).unwrap();
            let error = verify(&connection, &location, &TIMEOUTS).unwrap_err();
            assert!(matches!(&error, StoreError::Unsafe(message) if message.contains(pragma)), "{error}");
        }
    }

    #[test]
    fn a_file_without_a_write_ahead_log_is_unsafe() {
        let in_memory = connect(&Location::Memory, Purpose::Write, &TIMEOUTS).unwrap();
        let error = verify(&in_memory, &Location::File("sagas.db".into()), &TIMEOUTS).unwrap_err();
        assert!(matches!(&error, StoreError::Unsafe(message) if message.contains("journal_mode")), "{error}");
    }

    #[test]
    fn a_later_connection_does_not_recreate_a_removed_file() {
        let folder = tempfile::tempdir().unwrap();
        let location = Location::File(folder.path().join("sagas.db"));
        for purpose in [Purpose::Write, Purpose::Read] {
            let missing = connect(&location, purpose, &TIMEOUTS).map(drop);
            assert!(matches!(missing, Err(StoreError::Unavailable(_))), "{missing:?}");
        }
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0);
    }

    #[test]
    fn a_statement_is_not_replanned_for_new_parameters() {
        let folder = tempfile::tempdir().unwrap();
        let connection = connect(&Location::File(folder.path().join("sagas.db")), Purpose::Create, &TIMEOUTS).unwrap();
        connection.execute_batch("CREATE TABLE a (b INTEGER, c INTEGER, PRIMARY KEY (b, c)) WITHOUT ROWID").unwrap();
        let mut statement = connection.prepare("SELECT c FROM a WHERE b = ?1 AND c > ?2 ORDER BY c LIMIT ?3").unwrap();
        for value in 1..5 {
            assert!(!statement.exists([value; 3]).unwrap());
        }
        assert_eq!(statement.get_status(StatementStatus::RePrepare), 0);
    }

    #[test]
    fn readers_cannot_write() {
        let folder = tempfile::tempdir().unwrap();
        let location = Location::File(folder.path().join("sagas.db"));
        drop(connect(&location, Purpose::Create, &TIMEOUTS).unwrap());
        let reader = connect(&location, Purpose::Read, &TIMEOUTS).unwrap();
        assert!(reader.execute_batch("CREATE TABLE a (b)").is_err());
    }
}
