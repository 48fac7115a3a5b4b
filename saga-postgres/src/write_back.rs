//! Stores the changes of a [working set](saga_store::working), in one statement. Only reviews need their own.

use crate::decode::decode;
use crate::escape::escape;
use crate::fault::{Fault, check_row_count};
use crate::rows::bigint;
use crate::statements::{Statement, Statements, sql};
use crate::timestamptz::Timestamptz;
use saga_model::run::{Priority, RunId, RunMap, Timestamp};
use saga_store::working::{Changes, LoadedRun, NewItem, ToTell};
use saga_store::{ReviewRow, StoredEntry};
use sqlx::PgConnection;
use std::sync::LazyLock;

/// Fails with a conflict if another transaction has inserted the same key or ID. The transaction is then retried.
const CREATE_RUNS: &str = "
    INSERT INTO {schema}.saga_runs (run, state, step, why, error, past_pivot, cancel, length, inbox_last, fence, worker, due, claims,
                                    quarantined, quarantined_as, updated, key, saga, version, fingerprint, input_digest, owner, created, tenant, priority)
    SELECT * FROM unnest($1::uuid[], $2::text[], $3::text[], $4::text[], $5::text[], $6::bool[], $7::bigint[], $8::bigint[],
                         $9::bigint[], $10::bigint[], $11::text[], $12::timestamptz[], $13::bigint[], $14::text[], $15::text[],
                         $16::timestamptz[], $17::text[], $18::text[], $19::bigint[], $20::text[], $21::text[], $22::text[],
                         $23::timestamptz[], $24::text[], $25::text[])";

const CHANGE_RUNS: &str = "
    UPDATE {schema}.saga_runs r
    SET state = v.state, step = v.step, why = v.why, error = v.error, past_pivot = v.past_pivot, cancel = v.cancel,
        length = v.length, inbox_last = v.inbox_last, fence = v.fence, worker = v.worker, due = v.due, claims = v.claims,
        quarantined = v.quarantined, quarantined_as = v.quarantined_as, updated = v.updated
    FROM unnest($1::uuid[], $2::text[], $3::text[], $4::text[], $5::text[], $6::bool[], $7::bigint[], $8::bigint[],
                $9::bigint[], $10::bigint[], $11::text[], $12::timestamptz[], $13::bigint[], $14::text[], $15::text[],
                $16::timestamptz[])
        v (run, state, step, why, error, past_pivot, cancel, length, inbox_last, fence, worker, due, claims, quarantined,
           quarantined_as, updated)
    WHERE r.run = v.run";

const ADD_ENTRIES: &str = "
    INSERT INTO {schema}.saga_journal (run, sequence, at, kind, call, step, body)
    SELECT * FROM unnest($1::uuid[], $2::bigint[], $3::timestamptz[], $4::text[], $5::bigint[], $6::text[], $7::bytea[])";

const ADD_ITEMS: &str = "
    INSERT INTO {schema}.saga_inbox (run, number, at, kind, name, review, body, sent_by, note, once, taken)
    SELECT * FROM unnest($1::uuid[], $2::bigint[], $3::timestamptz[], $4::text[], $5::text[], $6::bigint[], $7::bytea[],
                         $8::text[], $9::text[], $10::text[], $11::timestamptz[])";

const TAKE_ITEMS: &str = "
    UPDATE {schema}.saga_inbox i SET taken = v.at
    FROM unnest($1::uuid[], $2::bigint[], $3::timestamptz[]) v (run, number, at)
    WHERE i.run = v.run AND i.number = v.number AND (i.taken IS NULL) IS TRUE";

/// Inserts the review that [`bind_review`] binds. Reviews are rare, so they are not batched.
pub(crate) const INSERT_REVIEW: &str = "
    INSERT INTO {schema}.saga_reviews (run, saga, review, call, step, reason, owner, last, first, actions, opened, requested_by,
                                       requested_at, decision, settled_by, settled_at, notify_at, notify_tries, level)
    SELECT $1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18, $19";

pub(crate) const OR_REPLACE_REVIEW: &str = "ON CONFLICT (run, review) DO UPDATE SET
        saga = excluded.saga, call = excluded.call, step = excluded.step, reason = excluded.reason, owner = excluded.owner,
        last = excluded.last, first = excluded.first, actions = excluded.actions, opened = excluded.opened,
        requested_by = excluded.requested_by, requested_at = excluded.requested_at, decision = excluded.decision,
        settled_by = excluded.settled_by, settled_at = excluded.settled_at, notify_at = excluded.notify_at,
        notify_tries = excluded.notify_tries, level = excluded.level";

/// The parts of the statement, each with its number of parameters.
const PARTS: [(&str, usize); 5] =
    [(CREATE_RUNS, 25), (CHANGE_RUNS, 16), (ADD_ENTRIES, 7), (ADD_ITEMS, 11), (TAKE_ITEMS, 3)];

/// The statement for each subset of [`PARTS`], indexed by a bit mask. It returns the number of rows that each part wrote.
///
/// The server initializes every part of a statement on each execution, so unused parts are left out.
static TEXTS: LazyLock<[String; 1 << PARTS.len()]> = LazyLock::new(|| std::array::from_fn(text));

/// Builds the statement for a mask. Each part numbers its parameters from `$1`, so they are shifted past those of the
/// earlier parts.
fn text(mask: usize) -> String {
    let mut parts = Vec::new();
    let mut counts = Vec::new();
    let mut offset = 0;
    for (index, (sql, parameters)) in PARTS.into_iter().enumerate() {
        if mask & (1 << index) == 0 {
            continue;
        }
        let mut sql = sql.to_owned();
        // Descending, so that no parameter is renumbered twice.
        for number in (1..=parameters).rev() {
            sql = sql.replace(&format!("${number}::"), &format!("${}::", number + offset));
        }
        parts.push(format!("p{index} AS ({sql} RETURNING 1)"));
        counts.push(format!("(SELECT count(*) FROM p{index})"));
        offset += parameters;
    }
    let statement = format!("WITH {} SELECT {}", parts.join(", "), counts.join(", "));
    // Shorter is faster: sqlx hashes the text on each use.
    statement.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Stores all changes, and checks the number of rows of each kind.
pub(crate) async fn write_back(
    connection: &mut PgConnection,
    statements: &Statements,
    changes: Changes,
) -> Result<(), Fault> {
    let priorities = changes.priorities();
    let Changes { mut created, changed, entries, items, taken, reviews } = changes;
    // The same order as in `fast_path::write`, to prevent deadlocks.
    created.sort_by(|a, b| (&a.row.tenant, &a.row.key).cmp(&(&b.row.tenant, &b.row.key)));
    let counts = [created.len(), changed.len(), entries.len(), items.len(), taken.len()];
    // Bit `i` is set if `PARTS[i]` has rows to write.
    let mut mask = 0_usize;
    for (index, count) in counts.into_iter().enumerate() {
        if count > 0 {
            mask |= 1 << index;
        }
    }
    if mask != 0 {
        let statement = bind_any(statements.query(&TEXTS[mask]), &created, |statement, runs| {
            bind_new_runs(statement, runs, &priorities)
        });
        let statement = bind_any(statement, &changed, bind_mutable_columns);
        let statement = bind_any(statement, &entries, bind_entries);
        let statement = bind_any(statement, &items, bind_items);
        let row = bind_any(statement, &taken, bind_taken).fetch_one(&mut *connection).await?;
        for (column, expected) in counts.into_iter().filter(|count| *count > 0).enumerate() {
            check_row_count(expected, decode(&row, column)?)?;
        }
    }
    for (review, notice) in &reviews {
        let upsert = bind_review(sql!(statements, "{INSERT_REVIEW} {OR_REPLACE_REVIEW}"), review, *notice);
        check_row_count(1, upsert.execute(&mut *connection).await?.rows_affected())?;
    }
    Ok(())
}

/// Binds the rows of one part. A part without rows is not in the statement, so it has no parameters.
fn bind_any<R>(statement: Statement, rows: &[R], bind: impl FnOnce(Statement, &[R]) -> Statement) -> Statement {
    if rows.is_empty() { statement } else { bind(statement, rows) }
}

/// Collects one column of many rows, as an array parameter.
pub(crate) fn column<'r, R, T>(rows: &'r [R], of: impl Fn(&'r R) -> T) -> Vec<T> {
    rows.iter().map(of).collect()
}

/// Binds the mutable columns, which come first in both the insert and the update.
fn bind_mutable_columns(statement: Statement, runs: &[LoadedRun]) -> Statement {
    statement
        .bind(column(runs, |run| run.row.run.0))
        .bind(column(runs, |run| run.row.state.name()))
        .bind(column(runs, |run| run.row.step.as_deref().map(escape)))
        .bind(column(runs, |run| run.row.why.as_deref().map(escape)))
        .bind(column(runs, |run| run.row.error.as_deref().map(escape)))
        .bind(column(runs, |run| run.row.past_pivot))
        .bind(column(runs, |run| run.cancel.map(bigint)))
        .bind(column(runs, |run| bigint(run.row.length)))
        .bind(column(runs, |run| bigint(run.row.inbox_last)))
        .bind(column(runs, |run| bigint(run.row.fence)))
        .bind(column(runs, |run| run.row.worker.as_ref().map(|worker| escape(&worker.0))))
        .bind(column(runs, |run| run.row.due.map(Timestamptz)))
        .bind(column(runs, |run| i64::from(run.row.claims)))
        .bind(column(runs, |run| run.row.quarantined.as_deref().map(escape)))
        .bind(column(runs, |run| run.aside.map(|reason| reason.name())))
        .bind(column(runs, |run| Timestamptz(run.row.updated)))
}

fn bind_new_runs(statement: Statement, runs: &[LoadedRun], priorities: &RunMap<Priority>) -> Statement {
    bind_mutable_columns(statement, runs)
        .bind(column(runs, |run| escape(&run.row.key)))
        .bind(column(runs, |run| escape(&run.row.definition.saga)))
        .bind(column(runs, |run| i64::from(run.row.definition.version)))
        .bind(column(runs, |run| run.row.definition.fingerprint.to_string()))
        .bind(column(runs, |run| escape(&run.input_digest)))
        .bind(column(runs, |run| escape(&run.row.owner)))
        .bind(column(runs, |run| Timestamptz(run.row.created)))
        .bind(column(runs, |run| escape(&run.row.tenant)))
        .bind(column(runs, |run| priorities.get(&run.row.run).copied().unwrap_or_default().name()))
}

fn bind_entries(statement: Statement, entries: &[(RunId, StoredEntry)]) -> Statement {
    statement
        .bind(column(entries, |(run, _)| run.0))
        .bind(column(entries, |(_, entry)| bigint(entry.sequence)))
        .bind(column(entries, |(_, entry)| Timestamptz(entry.at)))
        .bind(column(entries, |(_, entry)| escape(&entry.kind)))
        .bind(column(entries, |(_, entry)| entry.call.map(|call| i64::from(call.0))))
        .bind(column(entries, |(_, entry)| entry.step.as_deref().map(escape)))
        .bind(column(entries, |(_, entry)| entry.body.as_slice()))
}

fn bind_items(statement: Statement, items: &[(RunId, NewItem)]) -> Statement {
    statement
        .bind(column(items, |(run, _)| run.0))
        .bind(column(items, |(_, new)| bigint(new.item.number)))
        .bind(column(items, |(_, new)| Timestamptz(new.item.at)))
        .bind(column(items, |(_, new)| new.kind.name()))
        .bind(column(items, |(_, new)| new.kind.signal().map(escape)))
        .bind(column(items, |(_, new)| new.kind.review().map(i64::from)))
        .bind(column(items, |(_, new)| new.item.body.as_slice()))
        .bind(column(items, |(_, new)| escape(&new.item.by)))
        .bind(column(items, |(_, new)| escape(&new.item.note)))
        .bind(column(items, |(_, new)| new.once.as_deref().map(escape)))
        .bind(column(items, |(_, new)| new.taken.map(Timestamptz)))
}

fn bind_taken(statement: Statement, taken: &[(RunId, u64, Timestamp)]) -> Statement {
    statement
        .bind(column(taken, |(run, ..)| run.0))
        .bind(column(taken, |(_, number, _)| bigint(*number)))
        .bind(column(taken, |(.., at)| Timestamptz(*at)))
}

/// Binds the parameters of [`INSERT_REVIEW`]. `notice` is the due time and the attempts of the notice to its owner.
pub(crate) fn bind_review(statement: Statement, review: &ReviewRow, notice: Option<ToTell>) -> Statement {
    let json = |value: serde_json::Result<String>| value.unwrap_or_else(|error| error.to_string());
    let (requested_by, requested_at) = review.requested.as_ref().map(|(by, at)| (escape(by), Timestamptz(*at))).unzip();
    let settled = review.settled.as_ref();
    statement
        .bind(review.run.0)
        .bind(escape(&review.saga))
        .bind(i64::from(review.review))
        .bind(review.call.map(|call| i64::from(call.0)))
        .bind(review.step.as_deref().map(escape))
        .bind(review.reason.name())
        .bind(escape(&review.owner))
        .bind(json(serde_json::to_string(&review.last)))
        .bind(review.first.as_ref().map(|first| json(serde_json::to_string(first))))
        .bind(json(serde_json::to_string(&review.actions)))
        .bind(Timestamptz(review.opened))
        .bind(requested_by)
        .bind(requested_at)
        .bind(settled.map(|(decision, ..)| escape(decision)))
        .bind(settled.map(|(_, by, _)| escape(by)))
        .bind(settled.map(|(.., at)| Timestamptz(*at)))
        .bind(notice.map(|(at, _)| Timestamptz(at)))
        .bind(notice.map_or(0, |(_, attempts)| i64::from(attempts)))
        .bind(i64::from(review.level))
}
