//! The differences between the versions of rusqlite that the store accepts, and between the SQLite versions in them.

use rusqlite::Connection;
use rusqlite::hooks::{AuthContext, Authorization};
use saga_store::StoreError;

/// SQLite 3.51.3, which fixed the WAL-reset bug. rusqlite has never bundled one of the older versions with a backport.
const WAL_RESET_FIXED: i32 = 3_051_003;

/// Returns [`StoreError::Unsafe`] if a checkpoint can lose commits while another connection writes. The store cannot
/// avoid that race, because the application's connections and other processes run checkpoints too.
pub(crate) fn check_wal_reset_bug() -> Result<(), StoreError> {
    // A build can replace a fixed bundled version with the system's library, for example through
    // `LIBSQLITE3_SYS_USE_PKG_CONFIG`. Earlier releases opened such a store, so it must keep opening.
    let bundled_is_fixed = is_fixed(rusqlite::ffi::SQLITE_VERSION_NUMBER);
    if bundled_is_fixed || is_fixed(rusqlite::version_number()) {
        return Ok(());
    }
    Err(StoreError::Unsafe(format!(
        "SQLite {} has the WAL-reset bug, which can lose commits. Run `cargo update libsqlite3-sys rusqlite` to get \
         rusqlite 0.39 or later. If another dependency prevents that, as sqlx 0.8 does, upgrade it, use another store, \
         or take the risk with `SqliteOptions::accept_wal_reset_bug`",
        rusqlite::version()
    )))
}

fn is_fixed(version: i32) -> bool {
    version >= WAL_RESET_FIXED
}

/// Returns whether the database has this table. Older versions of rusqlite lack `Connection::table_exists`.
pub(crate) fn table_exists(connection: &Connection, table: &str) -> rusqlite::Result<bool> {
    connection.prepare("SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = ?1")?.exists([table])
}

/// Sets or removes a connection's authorizer.
pub(crate) fn set_authorizer(
    connection: &mut Connection,
    authorizer: Option<impl FnMut(AuthContext<'_>) -> Authorization + Send + 'static>,
) -> rusqlite::Result<()> {
    connection.authorizer(authorizer).into_result()
}

/// The return value of `Connection::authorizer`, which is `()` before rusqlite 0.38.
trait IntoResult {
    fn into_result(self) -> rusqlite::Result<()>;
}

impl IntoResult for () {
    fn into_result(self) -> rusqlite::Result<()> {
        Ok(())
    }
}

impl IntoResult for rusqlite::Result<()> {
    fn into_result(self) -> rusqlite::Result<()> {
        self
    }
}
