//! The SQL of the table of barrier rows. The engine's `authoring::barrier` has the rules.
//!
//! A step on the application's own connection commits a *barrier row* together with its writes. The row records whether
//! the step's effect is absent, applied or undone, so that a repeated step or undo does not run again. A row is *in
//! doubt* if a transaction has committed its lock on the row without recording a state.

use crate::driver::{Execute, Statement};
use crate::error::Error;
use crate::escape::escape;
use crate::text;
use saga_engine::authoring::barrier::{BarrierRequest, BarrierRow, BarrierState, StoredOutput};
use saga_model::run::RunId;
use std::sync::LazyLock;
use std::time::Duration;
use uuid::Uuid;

/// The SQL that creates the table `saga_barriers`, for your own migration tool. It is one idempotent statement.
///
/// The name has no schema, so the table belongs in the `search_path` of your pool. Steps need `SELECT`, `INSERT` and
/// `UPDATE` on it, and [`Database::prune`](crate::Database::prune) needs `DELETE`.
pub const MIGRATION: &str = include_str!("migration.sql");

const IS_INSTALLED: &str = "SELECT to_regclass('saga_barriers')::text AS value";

/// Two concurrent `CREATE TABLE IF NOT EXISTS` can violate a unique index of the catalog.
const SERIALIZE_INSTALLS: &str = "SELECT pg_advisory_xact_lock(hashtext('saga_barriers'))::text AS value";

/// An SQL expression for the `synchronous_commit` of a durable commit. It keeps `remote_apply`, which is stronger than
/// `on`: an application that reads from standbys relies on it to see its own writes.
pub const DURABLE_COMMIT: &str =
    "CASE current_setting('synchronous_commit') WHEN 'remote_apply' THEN 'remote_apply' ELSE 'on' END";

/// Sets the timeouts of a step's transaction, and makes its commit durable, because the journal will record it.
///
/// A worker that hangs or loses its network must not keep its locks. The time that the attempt has left, `$1`
/// milliseconds, therefore limits each statement and each pause. A stricter limit of the application stays.
static SETTINGS: LazyLock<String> = LazyLock::new(|| {
    format!(
        "
    SELECT count(set_config(name, least(nullif(extract(epoch FROM current_setting(name)::interval) * 1000, 0), $1::int)::int::text, true))
        || set_config('synchronous_commit', {DURABLE_COMMIT}, true) AS value
    FROM unnest(ARRAY['statement_timeout', 'idle_in_transaction_session_timeout']) name"
    )
});

/// Locks the row and returns it, creating it if it is missing.
///
/// Waits for any open transaction that has written the row. It always writes, so it never trusts an old snapshot: above
/// `READ COMMITTED`, a concurrent commit makes it fail. For the same reason, it fails on a standby.
///
/// `writer` is the transaction that has the lock, until [`RECORD`] clears it. Any other commit, such as a step's own
/// `COMMIT`, leaves it set, and the row is then in doubt.
const LOCK: &str = "
    INSERT INTO saga_barriers AS b (run, key, state, epoch, writer, store)
    VALUES ($1::uuid, $2, 'absent', $3::bigint, txid_current(), $4::uuid)
    ON CONFLICT (run, key) DO UPDATE
    SET epoch = greatest(b.epoch, excluded.epoch), writer = coalesce(b.writer, excluded.writer), at = clock_timestamp()
    RETURNING json_build_array(state, epoch, encode(output, 'base64'), is_encoded, writer <> txid_current())::text AS value";

/// Stores the new state. It finds the row only in the transaction that has locked it.
const RECORD: &str = "
    UPDATE saga_barriers SET state = $3, output = decode($4, 'base64'), is_encoded = $5::boolean, writer = NULL
    WHERE run = $1::uuid AND key = $2 AND writer = txid_current() RETURNING state AS value";

/// A transaction that an error has aborted answers no query, but it can return to a savepoint. That works only if it is
/// still the transaction that has locked the row.
const SAVEPOINT: &str = "SAVEPOINT saga_barrier";
const ROLL_BACK_TO_SAVEPOINT: &str = "ROLLBACK TO SAVEPOINT saga_barrier";

const OLD_RUNS: &str = "
    SELECT coalesce(json_agg(run ORDER BY run), '[]')::text AS value FROM (
        SELECT DISTINCT run FROM saga_barriers
        WHERE run > $1::uuid AND at < now() - $2::interval AND store = $3::uuid ORDER BY run LIMIT 500) page";

const DELETE: &str = "
    WITH deleted AS (
        DELETE FROM saga_barriers
        WHERE run = ANY(ARRAY(SELECT json_array_elements_text($1::json)::uuid)) AND at < now() - $2::interval RETURNING 1)
    SELECT count(*)::text AS value FROM deleted";

pub(crate) async fn install(transaction: &mut dyn Execute) -> Result<(), Error> {
    // A role that may use the table may lack the privilege to create it.
    if transaction.execute(Statement::new(IS_INSTALLED)).await?.is_none() {
        transaction.execute(Statement::new(SERIALIZE_INSTALLS)).await?;
        transaction.execute(Statement::new(MIGRATION)).await?;
    }
    Ok(())
}

/// Runs a statement that uses no table but `saga_barriers`.
async fn execute(transaction: &mut dyn Execute, statement: Statement) -> Result<Option<String>, Error> {
    const UNDEFINED_TABLE: &str = "42P01";
    match transaction.execute(statement).await {
        Err(error) if error.sqlstate() == Some(UNDEFINED_TABLE) => Err(Error::NotInstalled),
        result => result,
    }
}

fn for_row(sql: &str, request: &BarrierRequest) -> Statement {
    Statement::new(sql).bind(request.run.0).bind(escape(&request.effect_key))
}

/// Prepares a step's transaction: sets its timeouts, locks the barrier row, and sets the savepoint for [`has_ended`].
pub(crate) async fn lock(transaction: &mut dyn Execute, request: &BarrierRequest) -> Result<BarrierRow, Error> {
    const EXPECTED: &str = "a row of `saga_barriers`";
    // Zero would turn the limits off.
    let milliseconds = i32::try_from(request.time_left.as_millis()).unwrap_or(i32::MAX).max(1);
    transaction.execute(Statement::new(SETTINGS.as_str()).bind(milliseconds)).await?;
    let lock = for_row(LOCK, request).bind(request.epoch).bind_optional(request.store);
    let row = execute(transaction, lock).await?.unwrap_or_default();
    transaction.execute(Statement::new(SAVEPOINT)).await?;
    let (state, epoch, output, is_encoded, is_in_doubt): (String, u64, Option<String>, bool, bool) =
        text::json(&row, EXPECTED)?;
    let state = match (state.as_str(), output) {
        ("absent", _) => BarrierState::Absent,
        ("applied", Some(output)) => BarrierState::Applied(StoredOutput { bytes: text::bytes(&output)?, is_encoded }),
        ("undone", _) => BarrierState::Undone,
        _ => return Err(Error::Unexpected(EXPECTED)),
    };
    Ok(BarrierRow { state, epoch, is_in_doubt })
}

/// Returns whether the transaction that has locked the row is known to have ended. If it is open, this discards the
/// step's writes.
pub(crate) async fn has_ended(transaction: &mut dyn Execute) -> bool {
    const NO_TRANSACTION: &str = "25P01";
    const NO_SUCH_SAVEPOINT: &str = "3B001";
    match transaction.execute(Statement::new(ROLL_BACK_TO_SAVEPOINT)).await {
        Ok(_) => false,
        Err(error) => matches!(error.sqlstate(), Some(NO_TRANSACTION | NO_SUCH_SAVEPOINT)),
    }
}

pub(crate) fn record(request: &BarrierRequest, state: BarrierState) -> Statement {
    let (name, output) = match state {
        BarrierState::Absent => ("absent", None),
        BarrierState::Applied(output) => ("applied", Some(output)),
        BarrierState::Undone => ("undone", None),
    };
    let is_encoded = output.as_ref().is_some_and(|output| output.is_encoded);
    let output = output.map(|output| text::base64(&output.bytes));
    for_row(RECORD, request).bind(name).bind_optional(output).bind(is_encoded)
}

/// Returns the next page of this store's runs that have a row of at least this age.
pub(crate) async fn old_runs(
    transaction: &mut dyn Execute,
    store: Uuid,
    after: Uuid,
    age: Duration,
) -> Result<Vec<RunId>, Error> {
    let page = execute(transaction, Statement::new(OLD_RUNS).bind(after).bind(text::interval(age)).bind(store)).await?;
    let runs: Vec<Uuid> = text::json(&page.unwrap_or_default(), "run IDs")?;
    Ok(runs.into_iter().map(RunId).collect())
}

/// Deletes the rows of these runs that have at least this age, and returns their number.
pub(crate) async fn delete(transaction: &mut dyn Execute, runs: &[RunId], age: Duration) -> Result<u64, Error> {
    let runs = serde_json::Value::from_iter(runs.iter().map(|run| run.0.to_string()));
    let count = execute(transaction, Statement::new(DELETE).bind(runs).bind(text::interval(age))).await?;
    text::json(&count.unwrap_or_default(), "a count")
}
