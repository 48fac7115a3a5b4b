//! Appends to a journal in a step's transaction above `READ COMMITTED`.
//!
//! Such a transaction cannot update a row that changed after its snapshot, and each lease renewal, signal and other
//! branch changes the run's row. The transaction therefore only inserts the entries, and the row follows after the
//! commit. If the worker dies in between, the next claim or write counts the entries: see [`LENGTH`].
//!
//! The journal's primary key takes the place of the row lock. Once the entries are inserted, no other worker can append
//! to the run, and no worker acts without an append. The transaction reads none of the store's tables, so they cause no
//! serialization failures.

use crate::backend::PgBackend;
use crate::decode::decode;
use crate::dedicated_connection::{BEGIN, work};
use crate::escape::escape;
use crate::fault::{Fault, check_row_count};
use crate::load::run_with_length;
use crate::rows::{LENGTH, RUN, bigint};
use crate::statements::{Statements, sql};
use crate::timestamptz::Timestamptz;
use crate::write_back::column;
use saga_model::run::Timestamp;
use saga_store::backend::Operation;
use saga_store::{Append, Refused, Write, rules};
use sqlx::{AssertSqlSafe, Connection, Executor, PgConnection};

const INSERT: &str = "
    INSERT INTO {schema}.saga_journal (run, sequence, at, kind, call, step, body, written_ahead)
    SELECT $1, $2 + e.number, $3, e.kind, e.call, e.step, e.body, true
    FROM unnest($4::text[], $5::bigint[], $6::text[], $7::bytea[]) WITH ORDINALITY e (kind, call, step, body, number)";

const UPDATE_RUN: &str = "
    UPDATE {schema}.saga_runs
    SET length = $3, updated = greatest(updated, $4), state = $5, step = $6, why = $7, error = $8, past_pivot = $9, claims = 0
    WHERE run = $1 AND fence = $2 AND length <= $3";

/// Returns the operation's append if it must be written ahead. That is possible only if it changes nothing but the
/// journal and its summary, like the outcome of an attempt.
pub(crate) fn required_for<'o>(isolation_level: &str, operation: &'o Operation) -> Option<&'o Append> {
    let Some(Write::Append(append)) = operation.fast_path() else { return None };
    let uses_inbox = append.inbox_seen.is_some() || !append.inbox_taken.is_empty();
    if uses_inbox || append.head.state.is_terminal() {
        return None;
    }
    match isolation_level {
        "repeatable read" | "serializable" => Some(append),
        _ => None,
    }
}

/// Inserts the entries, and returns their timestamp.
pub(crate) async fn insert(
    transaction: &mut PgConnection,
    backend: &PgBackend,
    append: &Append,
) -> Result<Result<Timestamp, Refused>, Fault> {
    let at = match check(backend, append).await? {
        Ok(at) => at,
        refused => return Ok(refused),
    };
    // If this worker is cut off, its entries must not block the run's next worker for the rest of the step's timeout.
    transaction.execute("SET LOCAL idle_in_transaction_session_timeout = '5s'").await?;
    let Append { run, length, entries, .. } = append;
    let insert = backend.statements.query(INSERT).bind(run.0).bind(bigint(*length)).bind(Timestamptz(at));
    let inserted = insert
        .bind(column(entries, |entry| escape(entry.kind)))
        .bind(column(entries, |entry| entry.call.map(|call| i64::from(call.0))))
        .bind(column(entries, |entry| entry.step.as_deref().map(escape)))
        .bind(column(entries, |entry| entry.body.as_slice()))
        .execute(transaction)
        .await;
    // Another worker may have taken the run since the first check, which also explains a duplicate key.
    if let Err(refused) = check(backend, append).await? {
        return Ok(Err(refused));
    }
    check_row_count(entries.len(), inserted?.rows_affected())?;
    Ok(Ok(at))
}

/// Checks the append against the current row, which only another connection can see. Returns the append's timestamp.
async fn check(backend: &PgBackend, append: &Append) -> Result<Result<Timestamp, Refused>, Fault> {
    let statements = backend.statements();
    let run = append.run;
    let select = work!(connection, [statements] sql!(
        statements,
        "SELECT clock_timestamp(), {RUN}, {LENGTH} FROM {{schema}}.saga_runs r WHERE r.run = $1"
    ).bind(run.0).fetch_optional(connection));
    let found = backend.journals.lock().await.perform(select).await.map_err(Fault::into_store_error)?;
    let Some(row) = found else { return Ok(Err(Refused::NoSuchRun(run))) };
    let now = decode(&row, 0)?;
    let loaded = run_with_length(&row, 1)?;
    if let Err(refused) = loaded.standing().append(append) {
        return Ok(Err(refused));
    }
    let now = backend.reading().unwrap_or(now);
    Ok(Ok(rules::stamp(now, loaded.row.updated)))
}

/// Brings the run's row up to date after the commit.
pub(crate) async fn update_run(
    connection: &mut PgConnection,
    statements: &Statements,
    Append { run, fence, length, entries, head, .. }: &Append,
    at: Timestamp,
) -> Result<(), sqlx::Error> {
    // The journal is durable already, so this commit need not wait for the disk.
    let settings = "SET LOCAL synchronous_commit = off; SET LOCAL plan_cache_mode = force_custom_plan; \
                    SET LOCAL idle_in_transaction_session_timeout = '5s'";
    let mut transaction = connection.begin_with(AssertSqlSafe(format!("{BEGIN}; {settings}"))).await?;
    let update = statements.query(UPDATE_RUN).bind(run.0).bind(bigint(*fence));
    update
        .bind(bigint(length + entries.len() as u64))
        .bind(Timestamptz(at))
        .bind(head.state.name())
        .bind(head.step.as_deref().map(escape))
        .bind(head.why.as_deref().map(escape))
        .bind(head.error.as_deref().map(escape))
        .bind(head.past_pivot)
        .execute(&mut *transaction)
        .await?;
    transaction.commit().await
}
