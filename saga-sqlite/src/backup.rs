//! Online backup and restore.
//!
//! SQLite applies a write-ahead log to whatever file has the matching name, so a restore moves the old log out of the
//! way. The replaced store is kept under another name.

use crate::connection::{Purpose, connect, with_path};
use crate::fault::{retry_while_busy, store_error};
use crate::options::{Location, LockTimeouts, absolute_path, with_suffix};
use crate::schema;
use crate::versions::table_exists;
use rusqlite::backup::{Backup, StepResult};
use rusqlite::{Connection, OpenFlags, OptionalExtension};
use saga_model::recovery::Recovery;
use saga_model::run::Timestamp;
use saga_store::{Clock, StoreError, SystemClock, recovery};
use std::fs::{self, OpenOptions};
use std::path::{Path, PathBuf};
use std::time::Duration;

const TIMEOUTS: LockTimeouts = LockTimeouts { busy: Duration::from_secs(5), total: Duration::from_secs(60) };

/// Copies a consistent snapshot of the store in `from` to the new file `to`. Workers can keep writing meanwhile. The
/// copy is a single self-contained file.
///
/// # Errors
/// Fails if `from` is not a store or is damaged, if `to` already exists, or if it cannot be written. No partial copy is
/// left behind.
pub fn backup(from: impl AsRef<Path>, to: impl AsRef<Path>) -> Result<(), StoreError> {
    let from = absolute_path(from.as_ref())?;
    let to = absolute_path(to.as_ref())?;
    if to.exists() {
        let message = format!("{}: the file already exists; name a new one", to.display());
        return Err(StoreError::Unavailable(message));
    }
    let source = connect(&Location::File(from.clone()), Purpose::Read, &TIMEOUTS)?;
    ensure_store(&source, &from)?;
    copy_database(&source, &from, &to)
}

/// Replaces the store in `to` with the copy `from`, which [`backup`] made. Stop all workers first. Returns the path
/// under which the replaced store is kept, if there was one.
///
/// This starts a recovery, because the runs may have done more than the copy shows: see `saga recovery show`. If the
/// copy's schema is older than 9, which cannot record that, the restored store is migrated. `from` is never changed.
///
/// Do not copy a file over a store by hand: its old write-ahead log, `to-wal`, would overwrite the restored data.
///
/// # Errors
/// Fails if `from` is not a store or is damaged, if a worker uses `to`, if `to` belongs to another application, or if a
/// file cannot be written.
pub fn restore(from: impl AsRef<Path>, to: impl AsRef<Path>) -> Result<Option<PathBuf>, StoreError> {
    let from = absolute_path(from.as_ref())?;
    let to = absolute_path(to.as_ref())?;
    let source = open_read_only(&from)?;
    ensure_store(&source, &from)?;
    let exists = to.exists();
    if exists {
        ensure_replaceable(&to)?;
    }
    // Prepare the new store under a temporary name, so that a failure leaves the old one in place.
    let staged = with_suffix(&to, ".restoring");
    // An interrupted restore may have left this file.
    drop(fs::remove_file(&staged));
    copy_database(&source, if exists { &to } else { &from }, &staged)?;
    start_recovery(&staged, &from).inspect_err(|_| drop(fs::remove_file(&staged)))?;
    let kept = move_old_store(&to)?;
    fs::rename(&staged, &to).map_err(|error| file_error(&to, &error))?;
    sync_parent(&to)?;
    Ok(if exists { Some(kept) } else { None })
}

/// Renames the database and its log files to the first free name of the form `<file>.before-restore[-<number>]`, and
/// returns that name.
fn move_old_store(database: &Path) -> Result<PathBuf, StoreError> {
    let mut kept = with_suffix(database, ".before-restore");
    let mut number = 1;
    while kept.exists() {
        number += 1;
        kept = with_suffix(database, &format!(".before-restore-{number}"));
    }
    // Move the log even if its database is gone: SQLite would apply it to the restored file.
    for suffix in ["", "-wal", "-shm", "-journal"] {
        let old = with_suffix(database, suffix);
        if old.exists() {
            fs::rename(&old, with_suffix(&kept, suffix)).map_err(|error| file_error(&old, &error))?;
        }
    }
    Ok(kept)
}

/// Records that the commits since the backup are lost. This happens before the staged file becomes the store, so that
/// no worker sees the restored runs without that record.
fn start_recovery(staged: &Path, backup: &Path) -> Result<(), StoreError> {
    let connection = Connection::open(staged).map_err(store_error)?;
    let now = SystemClock.now();
    let since = newest_commit(&connection).map_err(store_error)?;
    // The record is a register, so migrate a schema that has none. Do not migrate any other, because the restore may be
    // meant to roll back an upgrade.
    if !table_exists(&connection, "saga_registers").map_err(store_error)? {
        schema::migrate(&connection, &TIMEOUTS, now)?;
    }
    let name = recovery::register();
    let earlier = connection.query_row("SELECT value FROM saga_registers WHERE name = ?1", [&name], |row| row.get(0));
    let earlier = earlier.optional().map_err(store_error)?.and_then(|text: String| serde_json::from_str(&text).ok());
    let reason = format!("the backup {} was restored", backup.display());
    let started = serde_json::json!(Recovery::new(earlier.as_ref(), since, now, "the restore", &reason)).to_string();
    let write = "INSERT OR REPLACE INTO saga_registers (name, value) VALUES (?1, ?2)";
    connection.execute(write, [name, started]).map_err(store_error)?;
    connection.close().map_err(|(_, error)| store_error(error))
}

/// Returns the latest time in the tables that record one. An older schema may lack some of them.
fn newest_commit(connection: &Connection) -> rusqlite::Result<Timestamp> {
    let mut newest = 0;
    for (table, time) in
        [("saga_runs", "updated"), ("saga_inbox", "at"), ("saga_audit", "at"), ("saga_migrations", "applied")]
    {
        if table_exists(connection, table)? {
            let latest = format!("SELECT coalesce(max({time}), 0) FROM {table}");
            newest = connection.query_row(&latest, [], |row| row.get::<_, i64>(0))?.max(newest);
        }
    }
    Ok(Timestamp(newest))
}

fn ensure_store(connection: &Connection, path: &Path) -> Result<(), StoreError> {
    match schema::identify(connection).map_err(|error| with_path(&Location::File(path.to_owned()), error))? {
        0 => Err(StoreError::NotAStore(format!("{}: the file is empty", path.display()))),
        _ => Ok(()),
    }
}

fn file_error(path: &Path, error: &dyn std::fmt::Display) -> StoreError {
    StoreError::Unavailable(format!("{}: {error}", path.display()))
}

fn open_read_only(path: &Path) -> Result<Connection, StoreError> {
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags(path, flags).map_err(|error| file_error(path, &error))?;
    connection.busy_timeout(TIMEOUTS.busy).map_err(store_error)?;
    Ok(connection)
}

/// Fails if the file belongs to another application, or if a live worker uses it.
fn ensure_replaceable(path: &Path) -> Result<(), StoreError> {
    let connection = open_read_only(path)?;
    let tables = connection.query_row("SELECT count(*) FROM sqlite_schema", [], |row| row.get::<_, i64>(0));
    // A damaged store is the usual reason for a restore, so allow replacing an unreadable file.
    if tables.is_err() {
        return Ok(());
    }
    let version = schema::identify(&connection).map_err(|error| with_path(&Location::File(path.to_owned()), error))?;
    let is_empty = version == 0;
    if is_empty {
        return Ok(());
    }
    let live = "SELECT count(*) FROM saga_workers WHERE until > ?1";
    let live = connection.query_row(live, [SystemClock.now().0], |row| row.get::<_, i64>(0)).unwrap_or_default();
    if live == 0 {
        return Ok(());
    }
    let message = format!(
        "{}: {live} workers use it. Stop them first; a killed worker counts until its lease expires, 15 s by default",
        path.display()
    );
    Err(StoreError::Unavailable(message))
}

/// Copies a database to a new file that has the same permissions as `like`.
fn copy_database(source: &Connection, like: &Path, to: &Path) -> Result<(), StoreError> {
    let partial = with_suffix(to, ".partial");
    drop(fs::remove_file(&partial));
    let copy = || {
        OpenOptions::new().write(true).create_new(true).open(&partial).map_err(|error| file_error(&partial, &error))?;
        let permissions = fs::metadata(like).map_err(|error| file_error(like, &error))?.permissions();
        fs::set_permissions(&partial, permissions).map_err(|error| file_error(&partial, &error))?;
        let mut target = Connection::open(&partial).map_err(store_error)?;
        {
            let backup = Backup::new(source, &mut target).map_err(store_error)?;
            // Copy all pages in one step: SQLite restarts the backup whenever another connection writes between steps.
            retry_while_busy(&TIMEOUTS, || match backup.step(-1)? {
                StepResult::Done => Ok(()),
                _ => Err(rusqlite::Error::SqliteFailure(rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_BUSY), None)),
            })?;
        }
        // Leave WAL mode, so that the copy is a single file.
        target
            .pragma_update_and_check(None, "journal_mode", "DELETE", |row| row.get::<_, String>(0))
            .map_err(store_error)?;
        let found: String = target.pragma_query_value(None, "quick_check", |row| row.get(0)).map_err(store_error)?;
        if found != "ok" {
            return Err(StoreError::NotAStore(format!("the database is damaged: {found}")));
        }
        target.close().map_err(|(_, error)| store_error(error))?;
        fs::rename(&partial, to).map_err(|error| file_error(to, &error))?;
        sync_parent(to)
    };
    copy().inspect_err(|_| drop(fs::remove_file(&partial)))
}

/// Syncs the parent directory, which makes a rename durable.
fn sync_parent(path: &Path) -> Result<(), StoreError> {
    match path.parent() {
        #[cfg(unix)]
        Some(folder) => {
            fs::File::open(folder).and_then(|folder| folder.sync_all()).map_err(|error| file_error(folder, &error))
        }
        _ => Ok(()),
    }
}
