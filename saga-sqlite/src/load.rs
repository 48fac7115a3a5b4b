//! The SQL for each [`Load`]. If a run's row cannot be decoded, the write is refused with the decoding error.

use crate::columns::{Columns, Unreadable};
use crate::fault::Fault;
use crate::mutation::execute;
use crate::operator_reads;
use crate::read::{self, ALL, for_each_run, page};
use crate::rows::{self, REVIEW, RUN};
use rusqlite::{Connection, OptionalExtension, Params, Row, params};
use saga_model::run::{RunId, Timestamp};
use saga_store::backend::{Load, OpenReview, Rows, unsupported};
use saga_store::working::{ItemKind, LoadedItem, LoadedRun};
use saga_store::{Page, Refused, rules};
use std::time::Duration;

const ITEM: &str = "SELECT ?1, number, at, kind, name, once, taken FROM saga_inbox";

/// Takes the run ID as bytes, because a damaged ID may not be valid UTF-8.
const POSTPONE_NOTICE: &str =
    "UPDATE saga_reviews SET notify_at = ?3, notify_tries = ?4 WHERE run = CAST(?1 AS TEXT) AND review = ?2";

/// Selects `?1` if the name of a register starts with it.
pub(crate) const USED_PREFIX: &str =
    "SELECT ?1 FROM (SELECT name FROM saga_registers WHERE name >= ?1 ORDER BY name LIMIT 1)
     WHERE substr(name, 1, length(?1)) = ?1";

pub(crate) fn load(connection: &Connection, load: &Load, now: Timestamp) -> Result<Rows, Fault> {
    Ok(match load {
        Load::Runs(runs) => {
            let by_id = |id: &RunId| run(connection, "r.run = ?1", [id.to_string()], || format!("the row of run {id}"));
            runs.iter().filter_map(|id| by_id(id).transpose()).collect::<Result<_, _>>()?
        }
        Load::RunsByKey(keys) => {
            let by_key = |(tenant, key): &(String, String)| {
                let subject = || format!("the key `{key}` belongs to a run whose row");
                run(connection, "r.tenant = ?1 AND r.key = ?2", [tenant, key], subject).transpose()
            };
            keys.iter().filter_map(by_key).collect::<Result<_, _>>()?
        }
        Load::Items { pending, ids } => {
            let sql = format!(
                "{ITEM} WHERE run = ?1 AND taken IS NULL
                 UNION ALL {ITEM} WHERE run = ?1 AND number = (SELECT cancel FROM saga_runs WHERE run = ?1)"
            );
            let mut found = for_each_run(connection, &sql, pending, item)?;
            for (run, id) in ids {
                let sql = read::WITH_ID.map(|condition| format!("{ITEM} WHERE {condition}")).join(" UNION ALL ");
                found.extend(page(connection, &sql, params![run.to_string(), id], ALL, item)?);
            }
            found.into()
        }
        Load::JournalEnds(runs) => {
            let sql = "SELECT ?1, coalesce(max(sequence), 0) FROM saga_journal WHERE run = ?1";
            for_each_run(connection, sql, runs, |columns| Ok((columns.run()?, columns.number()?)))?.into()
        }
        Load::Reviews(runs) => {
            let sql = format!("SELECT {REVIEW}, notify_at, notify_tries FROM saga_reviews WHERE run = ?1");
            let read = |columns: &mut Columns<'_>| {
                let (review, due) = (rows::review(columns)?, columns.optional_timestamp().unwrap_or_default());
                Ok((review, due.map(|due| (due, columns.number_u32().unwrap_or_default()))))
            };
            for_each_run(connection, &sql, runs, read)?.into()
        }
        Load::UnlockedRuns(runs) => read::runs(connection, runs)?.into(),
        Load::OpenReview { run, review } => {
            let sql = format!(
                "SELECT {REVIEW}, notify_tries FROM saga_reviews WHERE run = ?1 AND review = ?2 AND settled_at IS NULL"
            );
            page(connection, &sql, params![run.to_string(), review], ALL, operator_reads::open_review)?.into()
        }
        Load::DueNotices { limit, backoff } => due_notices(connection, *limit, *backoff, now)?.into(),
        Load::AuditEnd => {
            let mut statement =
                connection.prepare_cached("SELECT number, hash FROM saga_audit ORDER BY number DESC LIMIT 1")?;
            let last = |row: &Row<'_>| Ok((row.get::<_, i64>(0)?.unsigned_abs(), row.get::<_, String>(1)?));
            statement.query_map([], last)?.collect::<Result<_, _>>()?
        }
        Load::UsedRegisterPrefixes(prefixes) => {
            let used = |prefix| page(connection, USED_PREFIX, [prefix], ALL, |columns| columns.text());
            prefixes.iter().map(used).collect::<Result<Vec<_>, _>>()?.concat().into()
        }
        Load::SchedulePlan(name) => {
            let mut statement = connection.prepare_cached("SELECT plan FROM saga_schedules WHERE name = ?1")?;
            statement.query_map([name], |row| row.get::<_, String>(0))?.collect::<Result<_, _>>()?
        }
        Load::UndeliveredMessage(id) => {
            let sql = format!("{} WHERE id = ?1", operator_reads::UNDELIVERED);
            page(connection, &sql, [id.to_string()], Page::first(1), operator_reads::undelivered)?.into()
        }
        other => return Err(unsupported(other).into()),
    })
}

fn due_notices(
    connection: &Connection,
    limit: u32,
    backoff: Duration,
    now: Timestamp,
) -> Result<Vec<OpenReview>, Fault> {
    let sql = format!(
        "SELECT {REVIEW}, notify_tries FROM saga_reviews WHERE notify_at <= ?1 ORDER BY notify_at, run, review LIMIT ?2"
    );
    let read = |row: &Row<'_>| {
        let columns = &mut Columns::new(row);
        let stored_key = (columns.at(0).bytes(), row.get::<_, i64>("review")?);
        Ok((stored_key, operator_reads::notice_attempts(columns), operator_reads::open_review(columns)))
    };
    let rows: Vec<_> = connection.prepare_cached(&sql)?.query_map((now.0, limit), read)?.collect::<Result<_, _>>()?;
    let mut reviews = Vec::new();
    for ((run, number), attempts, decoded) in rows {
        match decoded {
            Ok(review) => reviews.push(review),
            Err(cause) => {
                tracing::warn!(cause, "cannot read a review: its owner gets no notice");
                let attempts = attempts.saturating_add(1);
                let due = rules::notify_again(now, backoff, attempts);
                execute(connection, POSTPONE_NOTICE, params![run, number, due.0, attempts])?;
            }
        }
    }
    Ok(reviews)
}

/// Loads one run. If its row cannot be decoded, returns a refusal whose message starts with `subject`.
fn run(
    connection: &Connection,
    condition: &str,
    values: impl Params,
    subject: impl FnOnce() -> String,
) -> Result<Option<LoadedRun>, Fault> {
    let decode = |row: &Row<'_>| -> Result<LoadedRun, Unreadable> {
        let columns = &mut Columns::new(row);
        let (cancel, row) = (rows::cancel(columns)?, rows::run(columns)?);
        Ok(LoadedRun { row, cancel, input_digest: columns.text_or_empty(), aside: columns.reason().ok() })
    };
    let sql = format!("SELECT {RUN}, r.input_digest, r.quarantined_as FROM saga_runs r WHERE {condition}");
    let found = connection.prepare_cached(&sql)?.query_row(values, |row| Ok(decode(row))).optional()?;
    Ok(found.transpose().map_err(|cause| Refused::Rejected(format!("{} cannot be read: {cause}", subject())))?)
}

fn item(columns: &mut Columns<'_>) -> Result<(RunId, LoadedItem), Unreadable> {
    let (run, number, at) = (columns.run()?, columns.number()?, columns.timestamp()?);
    let kind = ItemKind::named(&columns.text_or_empty(), columns.lossy_text());
    Ok((run, LoadedItem { number, at, kind, once: columns.lossy_text(), taken: columns.optional_timestamp()? }))
}
