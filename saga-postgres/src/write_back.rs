//! Stores what has become of a working set: one statement for each kind of change, however many there are.

use crate::escape::kept;
use crate::fault::{Fault, exactly};
use crate::instant::Instant;
use crate::rows::whole;
use crate::statements::Statements;
use saga_model::run::{RunId, Timestamp};
use saga_store::working::{Changes, LoadedRun, NewItem, ToTell};
use saga_store::{ReviewRow, StoredEntry};
use sqlx::PgConnection;
use std::borrow::Cow;
use uuid::Uuid;

/// A key or an identity that somebody else took meanwhile is a conflict: everything is judged again.
const CREATE_RUNS: &str = "
    INSERT INTO {schema}.saga_runs (run, state, step, why, error, past_pivot, cancel, length, inbox_last, fence, worker, due, claims,
                                    quarantined, quarantined_as, updated, key, saga, version, fingerprint, input_digest, owner, created,
                                    tenant)
    SELECT * FROM unnest($1::uuid[], $2::text[], $3::text[], $4::text[], $5::text[], $6::bool[], $7::bigint[], $8::bigint[],
                         $9::bigint[], $10::bigint[], $11::text[], $12::timestamptz[], $13::bigint[], $14::text[], $15::text[],
                         $16::timestamptz[], $17::text[], $18::text[], $19::bigint[], $20::text[], $21::text[], $22::text[],
                         $23::timestamptz[], $24::text[])";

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
    WHERE i.run = v.run AND i.number = v.number AND i.taken IS NULL";

/// Reviews are few: one at a time.
const KEEP_REVIEW: &str = "
    INSERT INTO {schema}.saga_reviews (run, saga, review, call, step, reason, owner, last, first, actions, opened, requested_by,
                                       requested_at, decision, settled_by, settled_at, notify_at, notify_tries, level)
    VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18, $19)
    ON CONFLICT (run, review) DO UPDATE SET
        saga = excluded.saga, call = excluded.call, step = excluded.step, reason = excluded.reason, owner = excluded.owner,
        last = excluded.last, first = excluded.first, actions = excluded.actions, opened = excluded.opened,
        requested_by = excluded.requested_by, requested_at = excluded.requested_at, decision = excluded.decision,
        settled_by = excluded.settled_by, settled_at = excluded.settled_at, notify_at = excluded.notify_at,
        notify_tries = excluded.notify_tries, level = excluded.level";

/// Stores all of it.
pub(crate) async fn write_back(
    connection: &mut PgConnection,
    statements: &Statements,
    changes: Changes,
) -> Result<(), Fault> {
    let Changes { mut created, changed, entries, items, taken, reviews } = changes;
    if !created.is_empty() {
        // As in [`crate::fast_path::write`].
        created.sort_by(|one, other| (&one.row.tenant, &one.row.key).cmp(&(&other.row.tenant, &other.row.key)));
        exactly(created.len(), create(&mut *connection, statements, &created).await?)?;
    }
    if !changed.is_empty() {
        let query = bind_heads(sqlx::query(statements.get(CHANGE_RUNS)), &changed);
        exactly(changed.len(), query.execute(&mut *connection).await?.rows_affected())?;
    }
    if !entries.is_empty() {
        let count = entries.len();
        exactly(count, add_entries(&mut *connection, statements, entries).await?)?;
    }
    if !items.is_empty() {
        let count = items.len();
        exactly(count, add_items(&mut *connection, statements, items).await?)?;
    }
    if !taken.is_empty() {
        let runs: Vec<Uuid> = taken.iter().map(|(run, ..)| run.0).collect();
        let numbers: Vec<i64> = taken.iter().map(|(_, number, _)| whole(*number)).collect();
        let at: Vec<Instant> = taken.iter().map(|(.., at)| Instant(*at)).collect();
        let query = sqlx::query(statements.get(TAKE_ITEMS)).bind(runs).bind(numbers).bind(at);
        exactly(taken.len(), query.execute(&mut *connection).await?.rows_affected())?;
    }
    for (review, to_tell) in reviews {
        exactly(1, keep_review(&mut *connection, statements, &review, to_tell).await?)?;
    }
    Ok(())
}

type Query<'q> = sqlx::query::Query<'q, sqlx::Postgres, sqlx::postgres::PgArguments>;

/// A column of many rows.
pub(crate) fn column<'r, R, T>(rows: &'r [R], of: impl Fn(&'r R) -> T) -> Vec<T> {
    rows.iter().map(of).collect()
}

pub(crate) fn maybe(text: Option<&String>) -> Option<Cow<'_, str>> {
    text.map(|text| kept(text))
}

/// The columns that change, in one order for new rows and old ones.
fn bind_heads<'q>(query: Query<'q>, runs: &'q [LoadedRun]) -> Query<'q> {
    query
        .bind(column(runs, |run| run.row.run.0))
        .bind(column(runs, |run| run.row.state.name()))
        .bind(column(runs, |run| maybe(run.row.step.as_ref())))
        .bind(column(runs, |run| maybe(run.row.why.as_ref())))
        .bind(column(runs, |run| maybe(run.row.error.as_ref())))
        .bind(column(runs, |run| run.row.past_pivot))
        .bind(column(runs, |run| run.cancel.map(whole)))
        .bind(column(runs, |run| whole(run.row.length)))
        .bind(column(runs, |run| whole(run.row.inbox_last)))
        .bind(column(runs, |run| whole(run.row.fence)))
        .bind(column(runs, |run| maybe(run.row.worker.as_ref().map(|worker| &worker.0))))
        .bind(column(runs, |run| run.row.due.map(Instant)))
        .bind(column(runs, |run| i64::from(run.row.claims)))
        .bind(column(runs, |run| maybe(run.row.quarantined.as_ref())))
        .bind(column(runs, |run| run.aside.map(|reason| reason.name())))
        .bind(column(runs, |run| Instant(run.row.updated)))
}

async fn create(
    connection: &mut PgConnection,
    statements: &Statements,
    runs: &[LoadedRun],
) -> Result<u64, sqlx::Error> {
    let query = bind_heads(sqlx::query(statements.get(CREATE_RUNS)), runs)
        .bind(column(runs, |run| kept(&run.row.key)))
        .bind(column(runs, |run| kept(&run.row.definition.saga)))
        .bind(column(runs, |run| i64::from(run.row.definition.version)))
        .bind(column(runs, |run| run.row.definition.fingerprint.to_string()))
        .bind(column(runs, |run| kept(&run.input_digest)))
        .bind(column(runs, |run| kept(&run.row.owner)))
        .bind(column(runs, |run| Instant(run.row.created)))
        .bind(column(runs, |run| kept(&run.row.tenant)));
    Ok(query.execute(connection).await?.rows_affected())
}

async fn add_entries(
    connection: &mut PgConnection,
    statements: &Statements,
    entries: Vec<(RunId, StoredEntry)>,
) -> Result<u64, sqlx::Error> {
    let query = sqlx::query(statements.get(ADD_ENTRIES))
        .bind(column(&entries, |(run, _)| run.0))
        .bind(column(&entries, |(_, entry)| whole(entry.sequence)))
        .bind(column(&entries, |(_, entry)| Instant(entry.at)))
        .bind(column(&entries, |(_, entry)| kept(&entry.kind)))
        .bind(column(&entries, |(_, entry)| entry.call.map(|call| i64::from(call.0))))
        .bind(column(&entries, |(_, entry)| maybe(entry.step.as_ref())))
        .bind(column(&entries, |(_, entry)| entry.body.as_slice()));
    Ok(query.execute(connection).await?.rows_affected())
}

async fn add_items(
    connection: &mut PgConnection,
    statements: &Statements,
    items: Vec<(RunId, NewItem)>,
) -> Result<u64, sqlx::Error> {
    let query = sqlx::query(statements.get(ADD_ITEMS))
        .bind(column(&items, |(run, _)| run.0))
        .bind(column(&items, |(_, new)| whole(new.item.number)))
        .bind(column(&items, |(_, new)| Instant(new.item.at)))
        .bind(column(&items, |(_, new)| new.kind.name()))
        .bind(column(&items, |(_, new)| new.kind.signal().map(kept)))
        .bind(column(&items, |(_, new)| new.kind.review().map(i64::from)))
        .bind(column(&items, |(_, new)| new.item.body.as_slice()))
        .bind(column(&items, |(_, new)| kept(&new.item.by)))
        .bind(column(&items, |(_, new)| kept(&new.item.note)))
        .bind(column(&items, |(_, new)| maybe(new.once.as_ref())))
        .bind(column(&items, |(_, new)| new.taken.map(Instant)));
    Ok(query.execute(connection).await?.rows_affected())
}

async fn keep_review(
    connection: &mut PgConnection,
    statements: &Statements,
    review: &ReviewRow,
    to_tell: Option<ToTell>,
) -> Result<u64, sqlx::Error> {
    let json = |value: serde_json::Result<String>| value.unwrap_or_else(|error| error.to_string());
    let instant = |at: Timestamp| Instant(at);
    let (requested_by, requested_at) = review.requested.as_ref().map(|(by, at)| (kept(by), instant(*at))).unzip();
    let settled = review.settled.as_ref();
    let query = sqlx::query(statements.get(KEEP_REVIEW))
        .bind(review.run.0)
        .bind(kept(&review.saga))
        .bind(i64::from(review.review))
        .bind(review.call.map(|call| i64::from(call.0)))
        .bind(maybe(review.step.as_ref()))
        .bind(review.reason.name())
        .bind(kept(&review.owner))
        .bind(json(serde_json::to_string(&review.last)))
        .bind(review.first.as_ref().map(|first| json(serde_json::to_string(first))))
        .bind(json(serde_json::to_string(&review.actions)))
        .bind(Instant(review.opened))
        .bind(requested_by)
        .bind(requested_at)
        .bind(settled.map(|(decision, ..)| kept(decision)))
        .bind(settled.map(|(_, by, _)| kept(by)))
        .bind(settled.map(|(.., at)| instant(*at)))
        .bind(to_tell.map(|(at, _)| instant(at)))
        .bind(to_tell.map_or(0, |(_, tries)| i64::from(tries)))
        .bind(i64::from(review.level));
    Ok(query.execute(connection).await?.rows_affected())
}
