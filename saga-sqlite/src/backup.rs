//! Copies of a store: made while workers write, and put in the place of a store.
//!
//! Decides that a copy is whole, and that nothing which lies beside a file can change what is restored: SQLite applies a write-ahead log to
//! whatever file has its name. What is replaced is kept.

use crate::connection::{Purpose, connect, named};
use crate::fault::{patiently, store};
use crate::options::{Patience, Place};
use crate::schema;
use rusqlite::backup::{Backup, StepResult};
use rusqlite::{Connection, OpenFlags};
use saga_store::{Clock, StoreError, SystemClock};
use std::fs::{self, OpenOptions};
use std::path::{Path, PathBuf};
use std::time::Duration;

const PATIENCE: Patience = Patience { busy: Duration::from_secs(5), bound: Duration::from_secs(60) };

/// Copies the store in the file `from` into the new file `to`, as of one instant. Workers can go on writing. The copy is one file, which you can move
/// and copy like any other.
///
/// # Errors
/// When `from` is no store or is damaged, when there is a file `to` already, or when it cannot be written. Then nothing is left of it.
pub fn backup(from: impl AsRef<Path>, to: impl AsRef<Path>) -> Result<(), StoreError> {
    let (from, to) = (place(from.as_ref())?, place(to.as_ref())?);
    if to.exists() {
        let taken = format!("{}: there is such a file already; name a new one", to.display());
        return Err(StoreError::Unavailable(taken));
    }
    let source = connect(&Place::File(from.clone()), Purpose::Read, &PATIENCE)?;
    copied(&source, &from, &to)
}

/// Puts the copy `from`, which [`backup`] made, in the place of the store in the file `to`. Stop all workers first: while one is there, this is refused.
/// Returns the file under which the replaced store is kept, if there was one.
///
/// Do not copy a file over a store by hand: its old write-ahead log, `to-wal`, would change the restored data back.
///
/// # Errors
/// When `from` is no store or is damaged, when a worker uses `to`, when `to` belongs to another application, or when a file cannot be written.
pub fn restore(from: impl AsRef<Path>, to: impl AsRef<Path>) -> Result<Option<PathBuf>, StoreError> {
    let (from, to) = (place(from.as_ref())?, place(to.as_ref())?);
    let source = read(&from)?;
    if schema::identify(&source).map_err(|error| named(&Place::File(from.clone()), error))? == 0 {
        return Err(StoreError::NotAStore(format!("{}: it is empty", from.display())));
    }
    let exists = to.exists();
    if exists {
        is_idle(&to)?;
    }
    let fresh = beside(&to, ".restoring");
    // What an interrupted attempt left.
    drop(fs::remove_file(&fresh));
    copied(&source, if exists { &to } else { &from }, &fresh)?;
    // Also where only a log was left: it would be taken for that of the new file.
    let kept = (1..).map(|number| match number {
        1 => beside(&to, ".before-restore"),
        number => beside(&to, &format!(".before-restore-{number}")),
    });
    let kept = kept.into_iter().find(|kept| !kept.exists()).unwrap_or_else(|| beside(&to, ".before-restore"));
    for part in ["", "-wal", "-shm", "-journal"] {
        let old = beside(&to, part);
        if old.exists() {
            fs::rename(&old, beside(&kept, part)).map_err(|error| failed(&old, &error))?;
        }
    }
    fs::rename(&fresh, &to).map_err(|error| failed(&to, &error))?;
    synced(&to)?;
    Ok(exists.then_some(kept))
}

fn place(path: &Path) -> Result<PathBuf, StoreError> {
    match Place::File(path.to_owned()).absolute()? {
        Place::File(path) => Ok(path),
        Place::Memory => Err(StoreError::NotAStore("it is no file".to_owned())),
    }
}

fn beside(path: &Path, more: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(more);
    PathBuf::from(name)
}

fn failed(path: &Path, error: &dyn std::fmt::Display) -> StoreError {
    StoreError::Unavailable(format!("{}: {error}", path.display()))
}

/// Opens a file without changing it.
fn read(path: &Path) -> Result<Connection, StoreError> {
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags(path, flags).map_err(|error| failed(path, &error))?;
    connection.busy_timeout(PATIENCE.busy).map_err(|error| store(&error))?;
    Ok(connection)
}

/// Whether the store may be replaced.
fn is_idle(path: &Path) -> Result<(), StoreError> {
    let connection = read(path)?;
    let tables = connection.query_row("SELECT count(*) FROM sqlite_schema", [], |row| row.get::<_, i64>(0));
    // One that cannot be read is why somebody restores a backup.
    if tables.is_err()
        || schema::identify(&connection).map_err(|error| named(&Place::File(path.to_owned()), error))? == 0
    {
        return Ok(());
    }
    let live = "SELECT count(*) FROM saga_workers WHERE until > ?1";
    let live = connection.query_row(live, [SystemClock.now().0], |row| row.get::<_, i64>(0)).unwrap_or_default();
    if live == 0 {
        return Ok(());
    }
    let words = format!(
        "{}: {live} workers use it. Stop them first; one that was killed counts until its lease has ended, after 15 seconds by default",
        path.display()
    );
    Err(StoreError::Unavailable(words))
}

/// Copies a database into a new file that only those can read who can read `like`.
fn copied(source: &Connection, like: &Path, to: &Path) -> Result<(), StoreError> {
    let partial = beside(to, ".partial");
    drop(fs::remove_file(&partial));
    let copy = || {
        OpenOptions::new().write(true).create_new(true).open(&partial).map_err(|error| failed(&partial, &error))?;
        let rights = fs::metadata(like).map_err(|error| failed(like, &error))?.permissions();
        fs::set_permissions(&partial, rights).map_err(|error| failed(&partial, &error))?;
        let mut target = Connection::open(&partial).map_err(|error| store(&error))?;
        {
            let backup = Backup::new(source, &mut target).map_err(|error| store(&error))?;
            // All pages at once: whenever somebody else writes between two steps, SQLite begins anew.
            patiently(&PATIENCE, || match backup.step(-1)? {
                StepResult::Done => Ok(()),
                _ => Err(rusqlite::Error::SqliteFailure(rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_BUSY), None)),
            })?;
        }
        // One file, and no log beside it.
        target
            .pragma_update_and_check(None, "journal_mode", "DELETE", |row| row.get::<_, String>(0))
            .map_err(|error| store(&error))?;
        let found: String =
            target.pragma_query_value(None, "quick_check", |row| row.get(0)).map_err(|error| store(&error))?;
        if found != "ok" {
            return Err(StoreError::NotAStore(format!("the database is damaged: {found}")));
        }
        target.close().map_err(|(_, error)| store(&error))?;
        fs::rename(&partial, to).map_err(|error| failed(to, &error))?;
        synced(to)
    };
    copy().inspect_err(|_| drop(fs::remove_file(&partial)))
}

/// Makes the name of a file durable.
fn synced(path: &Path) -> Result<(), StoreError> {
    match path.parent() {
        #[cfg(unix)]
        Some(folder) => {
            fs::File::open(folder).and_then(|folder| folder.sync_all()).map_err(|error| failed(folder, &error))
        }
        _ => Ok(()),
    }
}
