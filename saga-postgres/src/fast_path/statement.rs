//! Decides the text and the values of the fast path's one statement. Does not know which writes take that path.
//!
//! The server sets up every part of a statement each time it runs it. So a statement has only the parts that its writes need, and takes a single
//! write as plain values, not as arrays.

use crate::escape::kept;
use crate::fault::Fault;
use crate::instant::Instant;
use crate::rows::{Columns, whole};
use crate::statements::Statements;
use crate::workers::span;
use crate::write_back::{column, maybe};
use saga_model::run::{RunId, Timestamp};
use saga_store::{Append, NewEntry, NewRun};
use sqlx::postgres::{PgArguments, PgHasArrayType};
use sqlx::{Encode, PgConnection, Postgres, Type};
use std::sync::LazyLock;
use uuid::Uuid;

type Query<'q> = sqlx::query::Query<'q, Postgres, PgArguments>;

/// The time of all writes: that of a clock which the store was given, or the server's.
const NOW: &str = "coalesce($1, now())";

/// The values of each kind of row, in the order in which they are bound.
const APPEND: &str = "run fence length seen state step why error past_pivot ends entries";
const NEW_RUN: &str =
    "run tenant key saga version fingerprint input_digest owner state step why error past_pivot entries worker lease";
const ENTRY: &str = "run sequence kind call step body";

/// The conditions are those of [`saga_store::rules::Standing::append`]; a quarantined run has a review to be settled. `IS TRUE` keeps them
/// from the planner, which could otherwise search all open runs.
const CHANGE: &str = "
    UPDATE {schema}.saga_runs r
    SET state = a.state, step = a.step, why = a.why, error = a.error, past_pivot = a.past_pivot, length = a.length + a.entries, claims = 0,
        worker = CASE WHEN NOT a.ends THEN r.worker END, due = CASE WHEN NOT a.ends THEN r.due END, updated = {now}
    FROM ({rows}) a
    WHERE r.run = {run} AND (r.fence = a.fence AND r.length = a.length AND r.inbox_last <= a.seen AND r.updated <= {now}
                             AND r.worker IS NOT NULL AND NOT r.ended AND r.quarantined IS NULL) IS TRUE
    RETURNING r.run, a.entries";

const CREATE: &str = "
    INSERT INTO {schema}.saga_runs (run, tenant, key, saga, version, fingerprint, input_digest, owner, state, step, why, error, past_pivot,
                                    length, worker, due, inbox_last, fence, claims, created, updated)
    SELECT run, tenant, key, saga, version, fingerprint, input_digest, owner, state, step, why, error, past_pivot,
           entries, worker, least({now} + lease, '9999-12-31T23:59:59.999999Z'), 0, 1, 1, {now}, {now}
    FROM ({rows}) n
    ON CONFLICT DO NOTHING
    RETURNING run, length AS entries";

/// A trigger that keeps an entry out says nothing, and the run's row would still be acknowledged: the division by zero ends the statement then.
const JOURNAL: &str = "
    written AS (
        INSERT INTO {schema}.saga_journal (run, sequence, kind, call, step, body, at)
        SELECT e.*, {now} FROM ({rows}) e WHERE {accepted} RETURNING 1)
    SELECT {runs}, {now}, 1 / (cardinality(ARRAY(TABLE written)) = {entries})::integer FROM done";

/// The statements by their numbers of appends and of new runs: none, one, or more.
static TEXTS: LazyLock<[[String; 3]; 3]> =
    LazyLock::new(|| std::array::from_fn(|appends| std::array::from_fn(|new| text(appends, new))));

fn text(appends: usize, new: usize) -> String {
    let mut numbers = 2..;
    let mut with_rows = |part: &str, names: &str, count: usize| {
        // In the list of a `SELECT`, arrays are walked side by side. Behind `FROM`, the server would first copy each into a table.
        let unnest = if count > 1 { "unnest" } else { "" };
        let value = |(name, number): (&str, u32)| format!("{unnest}(${number}) AS {name}");
        let values: Vec<String> = names.split(' ').zip(&mut numbers).map(value).collect();
        part.replace("{rows}", &format!("SELECT {}", values.join(", ")))
    };
    // The planner can do this join in one way only, however small the table is: a look into the index for each append, in their order.
    let change = CHANGE.replace("{run}", if appends > 1 { "ANY(ARRAY[a.run])" } else { "a.run" });
    let done = match (appends, new) {
        (_, 0) => format!("done AS ({})", with_rows(&change, APPEND, appends)),
        (0, _) => format!("done AS ({})", with_rows(CREATE, NEW_RUN, new)),
        _ => {
            let (change, create) = (with_rows(&change, APPEND, appends), with_rows(CREATE, NEW_RUN, new));
            format!("changed AS ({change}), created AS ({create}), done AS (TABLE changed UNION ALL TABLE created)")
        }
    };
    let (accepted, runs, entries) = match appends + new {
        1 => ("EXISTS (TABLE done)", "ARRAY[run]", "entries"),
        // `IS TRUE` makes it a hashed list. A join, which may not be a hash join here, would look at each run for each entry.
        _ => ("(e.run IN (SELECT run FROM done)) IS TRUE", "array_agg(run)", "sum(entries)"),
    };
    let journal = with_rows(JOURNAL, ENTRY, 2);
    let journal = journal.replace("{accepted}", accepted).replace("{runs}", runs).replace("{entries}", entries);
    let text = format!("WITH {done}, {journal}").replace("{now}", NOW);
    // The driver hashes the text for each use.
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Binds the values of rows as the text takes them.
struct Rows<'q, R>(Query<'q>, &'q [R]);

impl<'q, R> Rows<'q, R> {
    fn bind<T>(self, of: impl Fn(&'q R) -> T) -> Self
    where
        T: Encode<'q, Postgres> + Type<Postgres> + PgHasArrayType + 'q,
        Vec<T>: Encode<'q, Postgres>,
    {
        let Rows(query, rows) = self;
        let query = match rows {
            [] => query,
            [row] => query.bind(of(row)),
            _ => query.bind(column(rows, of)),
        };
        Rows(query, rows)
    }
}

/// Writes what fits its run. Returns these runs and the time, if there are any.
pub(super) async fn execute(
    connection: &mut PgConnection,
    statements: &Statements,
    appends: &[&Append],
    new: &[&NewRun],
    clock: Option<Timestamp>,
) -> Result<Option<(Vec<Uuid>, Timestamp)>, Fault> {
    let appended = appends.iter().map(|append| (append.run, append.length, &append.entries));
    let mut entries: Vec<(RunId, u64, &NewEntry)> = Vec::with_capacity(2 * (appends.len() + new.len()));
    for (run, length, more) in appended.chain(new.iter().map(|new| (new.run, 0, &new.entries))) {
        // Only the statement checks the length: here it can be any number.
        entries.extend((1..).zip(more).map(|(offset, entry)| (run, length.saturating_add(offset), entry)));
    }
    let query = sqlx::query(statements.get(&TEXTS[appends.len().min(2)][new.len().min(2)])).bind(clock.map(Instant));
    let query = bind_new_runs(bind_appends(query, appends), new)
        .bind(column(&entries, |(run, ..)| run.0))
        .bind(column(&entries, |(_, sequence, _)| whole(*sequence)))
        .bind(column(&entries, |(.., entry)| kept(entry.kind)))
        .bind(column(&entries, |(.., entry)| entry.call.map(|call| i64::from(call.0))))
        .bind(column(&entries, |(.., entry)| maybe(entry.step.as_ref())))
        .bind(column(&entries, |(.., entry)| entry.body.as_slice()));
    // All of the answer: the row comes before the commit.
    let Some(row) = query.fetch_all(connection).await?.pop() else { return Ok(None) };
    let from = &mut Columns::of(&row);
    Ok(from.next::<Option<Vec<Uuid>>>()?.zip(Some(from.instant()?)))
}

fn bind_appends<'q>(query: Query<'q>, appends: &'q [&Append]) -> Query<'q> {
    Rows(query, appends)
        .bind(|append| append.run.0)
        .bind(|append| whole(append.fence))
        .bind(|append| whole(append.length))
        .bind(|append| whole(append.inbox_seen.unwrap_or(u64::MAX)))
        .bind(|append| append.head.state.name())
        .bind(|append| maybe(append.head.step.as_ref()))
        .bind(|append| maybe(append.head.why.as_ref()))
        .bind(|append| maybe(append.head.error.as_ref()))
        .bind(|append| append.head.past_pivot)
        .bind(|append| append.head.state.is_terminal())
        .bind(|append| whole(append.entries.len() as u64))
        .0
}

fn bind_new_runs<'q>(query: Query<'q>, new: &'q [&NewRun]) -> Query<'q> {
    Rows(query, new)
        .bind(|new| new.run.0)
        .bind(|new| kept(&new.tenant))
        .bind(|new| kept(&new.key))
        .bind(|new| kept(&new.definition.saga))
        .bind(|new| i64::from(new.definition.version))
        .bind(|new| new.definition.fingerprint.to_string())
        .bind(|new| kept(&new.input_digest))
        .bind(|new| kept(&new.owner))
        .bind(|new| new.head.state.name())
        .bind(|new| maybe(new.head.step.as_ref()))
        .bind(|new| maybe(new.head.why.as_ref()))
        .bind(|new| maybe(new.head.error.as_ref()))
        .bind(|new| new.head.past_pivot)
        .bind(|new| whole(new.entries.len() as u64))
        .bind(|new| new.claim.as_ref().map(|(worker, _)| kept(&worker.0)))
        .bind(|new| new.claim.as_ref().map(|(_, lease)| span(*lease)))
        .0
}
