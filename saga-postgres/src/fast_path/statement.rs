//! Builds and executes the fast path's single statement.
//!
//! The server initializes every part of a statement on each execution. The statement therefore includes only the parts
//! that its writes need, and takes a single write as scalars instead of arrays.

use crate::escape::escape;
use crate::fault::Fault;
use crate::rows::{Columns, bigint};
use crate::statements::Statements;
use crate::timestamptz::Timestamptz;
use crate::workers::interval;
use crate::write_back::column;
use saga_model::run::{RunId, Timestamp};
use saga_store::{Append, NewEntry, NewRun};
use sqlx::postgres::{PgArguments, PgHasArrayType};
use sqlx::{Encode, PgConnection, Postgres, Type};
use std::sync::LazyLock;
use std::time::Duration;
use uuid::Uuid;

type Query<'q> = sqlx::query::Query<'q, Postgres, PgArguments>;

/// The timestamp of all writes: from the injected clock, or else from the server.
const NOW: &str = "coalesce($1, now())";

/// The columns of each kind of row, in bind order.
const APPEND: &str = "run fence length seen state step why error past_pivot ends entries";
const NEW_RUN: &str =
    "run tenant key saga version fingerprint input_digest owner state step why error past_pivot entries worker lease";
const ITEM: &str = "run number";
const ENTRY: &str = "run sequence kind call step body";

/// The conditions mirror [`saga_store::rules::Standing::append`]. Quarantined runs are left to the kernel, which closes
/// their review. `IS TRUE` hides the conditions from the planner, which might otherwise scan all open runs.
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
           entries, worker, least({now} + lease, '9999-12-31T23:59:59.999999Z'), 0,
           (worker IS NOT NULL)::integer, (worker IS NOT NULL)::integer, {now}, {now}
    FROM ({rows}) n
    ON CONFLICT DO NOTHING
    RETURNING run, length AS entries";

/// Marks inbox items as consumed. Its `e` has the same role as in [`JOURNAL`].
const TAKE: &str = "
    taken AS (
        UPDATE {schema}.saga_inbox i SET taken = {now} FROM ({rows}) e
        WHERE i.run = ANY(ARRAY[e.run]) AND i.number = e.number AND i.taken IS NULL AND {accepted}),";

/// Inserts the entries. If a trigger silently suppresses one, the count differs and a division by zero aborts the
/// statement. Otherwise an incomplete write would be acknowledged.
const JOURNAL: &str = "
    written AS (
        INSERT INTO {schema}.saga_journal (run, sequence, kind, call, step, body, at)
        SELECT e.*, {now} FROM ({rows}) e WHERE {accepted} RETURNING 1)
    SELECT {runs}, {now}, 1 / (cardinality(ARRAY(TABLE written)) = {entries})::integer FROM done";

/// The statements, indexed by the number of appends and the number of new runs (0, 1 or more), and by whether any items
/// are consumed.
static TEXTS: LazyLock<[[[String; 2]; 3]; 3]> = LazyLock::new(|| {
    std::array::from_fn(|appends| std::array::from_fn(|new| [false, true].map(|takes| text(appends, new, takes))))
});

fn text(appends: usize, new: usize, takes: bool) -> String {
    let mut numbers = 2..;
    let mut with_rows = |part: &str, names: &str, count: usize| {
        // In a select list, arrays are unnested in lockstep. In `FROM`, the server would first materialize each one.
        let unnest = if count > 1 { "unnest" } else { "" };
        let value = |(name, number): (&str, u32)| format!("{unnest}(${number}) AS {name}");
        let values: Vec<String> = names.split(' ').zip(&mut numbers).map(value).collect();
        part.replace("{rows}", &format!("SELECT {}", values.join(", ")))
    };
    // `ANY(..)` forces one join plan, even on a small table: an index lookup per append, in order.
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
        // `IS TRUE` makes this a hashed subplan. Hash joins are disabled, so a join would be quadratic.
        _ => ("(e.run IN (SELECT run FROM done)) IS TRUE", "array_agg(run)", "sum(entries)"),
    };
    let take = if takes { with_rows(TAKE, ITEM, 2) } else { String::new() };
    let journal = take + &with_rows(JOURNAL, ENTRY, 2);
    let journal = journal.replace("{accepted}", accepted).replace("{runs}", runs).replace("{entries}", entries);
    let text = format!("WITH {done}, {journal}").replace("{now}", NOW);
    // Shorter is faster: sqlx hashes the text on each use.
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Binds one column at a time: as a scalar for one row, as an array for several.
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

/// Applies the writes whose preconditions hold. Returns their runs and the timestamp, or `None` if there are none.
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
        // The length is not validated yet, so the sum could overflow.
        entries.extend((1..).zip(more).map(|(offset, entry)| (run, length.saturating_add(offset), entry)));
    }
    let taken: Vec<(RunId, u64)> =
        appends.iter().flat_map(|append| append.inbox_taken.iter().map(|number| (append.run, *number))).collect();
    let text = &TEXTS[appends.len().min(2)][new.len().min(2)][usize::from(!taken.is_empty())];
    let query = sqlx::query(statements.get(text)).bind(clock.map(Timestamptz));
    let mut query = bind_new_runs(bind_appends(query, appends), new);
    if !taken.is_empty() {
        query = query.bind(column(&taken, |(run, _)| run.0)).bind(column(&taken, |(_, number)| bigint(*number)));
    }
    let query = query
        .bind(column(&entries, |(run, ..)| run.0))
        .bind(column(&entries, |(_, sequence, _)| bigint(*sequence)))
        .bind(column(&entries, |(.., entry)| escape(entry.kind)))
        .bind(column(&entries, |(.., entry)| entry.call.map(|call| i64::from(call.0))))
        .bind(column(&entries, |(.., entry)| entry.step.as_deref().map(escape)))
        .bind(column(&entries, |(.., entry)| entry.body.as_slice()));
    // The server sends the row before it commits, so use `fetch_all`, which waits for the commit.
    let Some(row) = query.fetch_all(connection).await?.pop() else { return Ok(None) };
    let from = &mut Columns::of(&row);
    Ok(from.next::<Option<Vec<Uuid>>>()?.zip(Some(from.timestamp()?)))
}

fn bind_appends<'q>(query: Query<'q>, appends: &'q [&Append]) -> Query<'q> {
    Rows(query, appends)
        .bind(|append| append.run.0)
        .bind(|append| bigint(append.fence))
        .bind(|append| bigint(append.length))
        .bind(|append| bigint(append.inbox_seen.unwrap_or(u64::MAX)))
        .bind(|append| append.head.state.name())
        .bind(|append| append.head.step.as_deref().map(escape))
        .bind(|append| append.head.why.as_deref().map(escape))
        .bind(|append| append.head.error.as_deref().map(escape))
        .bind(|append| append.head.past_pivot)
        .bind(|append| append.head.state.is_terminal())
        .bind(|append| bigint(append.entries.len() as u64))
        .0
}

fn bind_new_runs<'q>(query: Query<'q>, new: &'q [&NewRun]) -> Query<'q> {
    Rows(query, new)
        .bind(|new| new.run.0)
        .bind(|new| escape(&new.tenant))
        .bind(|new| escape(&new.key))
        .bind(|new| escape(&new.definition.saga))
        .bind(|new| i64::from(new.definition.version))
        .bind(|new| new.definition.fingerprint.to_string())
        .bind(|new| escape(&new.input_digest))
        .bind(|new| escape(&new.owner))
        .bind(|new| new.head.state.name())
        .bind(|new| new.head.step.as_deref().map(escape))
        .bind(|new| new.head.why.as_deref().map(escape))
        .bind(|new| new.head.error.as_deref().map(escape))
        .bind(|new| new.head.past_pivot)
        .bind(|new| bigint(new.entries.len() as u64))
        .bind(|new| new.claim.as_ref().map(|(worker, _)| escape(&worker.0)))
        .bind(|new| interval(new.claim.as_ref().map_or(Duration::ZERO, |(_, lease)| *lease)))
        .0
}
