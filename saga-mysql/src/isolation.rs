//! The isolation level of transactional steps, and the warning for a program whose level may have changed.

use crate::connection::{Fault, Sessions, WorkKind, sql, work};
use sqlx::{Executor, Row};

/// The isolation level of transactional steps: see
/// [`MySqlOptions::isolation_level`](crate::MySqlOptions::isolation_level).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum IsolationLevel {
    /// Like `ReadCommitted`, but plain reads also see writes that are not committed.
    ReadUncommitted,
    /// Each read sees the latest commits. `SELECT .. FOR UPDATE` does not keep others from inserting into its range.
    ReadCommitted,
    /// Plain reads see the snapshot of the first one, even after a wait for a lock. `SELECT .. FOR UPDATE` locks its
    /// range.
    RepeatableRead,
    /// Like `RepeatableRead`, but plain reads also lock their range.
    Serializable,
}

impl IsolationLevel {
    /// Returns the statement that sets the level for the next transaction only.
    pub(crate) fn statement(self) -> &'static str {
        match self {
            IsolationLevel::ReadUncommitted => "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED;",
            IsolationLevel::ReadCommitted => "SET TRANSACTION ISOLATION LEVEL READ COMMITTED;",
            IsolationLevel::RepeatableRead => "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ;",
            IsolationLevel::Serializable => "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE;",
        }
    }
}

/// The register that the first migration writes into a new store. Releases up to 0.1.3 did not.
///
/// Nothing reliably tells a store of 0.1.3 from one of 0.1.2: an administrator may have added the index `by_state`,
/// workers add the store's ID, and old runs get purged.
const CREATION_REGISTER: &str = "CREATED-SINCE";

const WARNING: &str = "transactional steps have the isolation level of their pool, but this store may date from \
    release 0.1.2, in which they had `READ COMMITTED`. Under `REPEATABLE READ`, a step that reads, waits for a lock and \
    reads again misses the previous holder's writes, and can overdraw an account. State the level that your steps were \
    written for: call `.isolation_level(IsolationLevel::ReadCommitted)` on `MySqlOptions` for steps of 0.1.2, or pass \
    your pool's level, usually `RepeatableRead`";

/// Returns the warning for a program that states no level, unless its steps certainly have the level that they always
/// had. A failed check proves nothing, and must not keep a worker from starting.
pub(crate) async fn warning(sessions: &Sessions) -> Option<String> {
    let is_unchanged =
        is_new_store(sessions).await.unwrap_or(false) || pool_reads_committed(sessions).await.unwrap_or(false);
    if is_unchanged { None } else { Some(WARNING.to_owned()) }
}

async fn is_new_store(sessions: &Sessions) -> Result<bool, Fault> {
    let find = work!(pipeline, [] {
        let select = sql!("SELECT 1 FROM saga_registers WHERE name = ?", CREATION_REGISTER);
        Ok(!pipeline.fetch(select).await?.is_empty())
    });
    sessions.run(WorkKind::Lookups, find).await
}

async fn pool_reads_committed(sessions: &Sessions) -> Result<bool, sqlx::Error> {
    // MariaDB has only the second name before 11.1.
    const SHOW: &str = "SHOW SESSION VARIABLES WHERE variable_name IN ('transaction_isolation', 'tx_isolation')";
    let row = sessions.limits.wait(sessions.pool.fetch_one(SHOW)).await?;
    Ok(row.try_get_unchecked::<String, _>(1)? == "READ-COMMITTED")
}
