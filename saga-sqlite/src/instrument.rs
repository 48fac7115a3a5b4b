//! A hook through which the benchmarks count statements and commits. SQLite has no server to ask for them.

use rusqlite::Connection;
use std::sync::{Mutex, PoisonError};

type Hook = fn(&mut Connection) -> rusqlite::Result<()>;

static HOOK: Mutex<Option<Hook>> = Mutex::new(None);

/// Calls `hook` on each connection that a store in this process opens from now on. `None` removes the hook.
///
/// This is not part of the public API, and can change in any release.
pub fn instrument_connections(hook: Option<Hook>) {
    *HOOK.lock().unwrap_or_else(PoisonError::into_inner) = hook;
}

pub(crate) fn apply(connection: &mut Connection) -> rusqlite::Result<()> {
    let hook = *HOOK.lock().unwrap_or_else(PoisonError::into_inner);
    hook.map_or(Ok(()), |hook| hook(connection))
}
