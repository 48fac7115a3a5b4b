//! Builds and executes the fast path's single statement.
//!
//! The server initializes every part of a statement on each execution. The statement therefore includes only the parts
//! that its writes need, and takes a single write as scalars instead of arrays.

use crate::decode::decode;
use crate::escape::escape;
use crate::fault::Fault;
use crate::rows::{USED_PREFIX, bigint};
use crate::statements::Statements;
use crate::timestamptz::Timestamptz;
use crate::workers::interval;
use crate::write_back::column;
use saga_model::run::{RunId, Timestamp};
use saga_store::{Append, NewEntry, NewRun};
use sqlx::postgres::{PgArguments, PgHasArrayType};
use sqlx::{Encode, PgConnection, Postgres, Type};
use std::sync::OnceLock;
use std::time::Duration;
use uuid::Uuid;

type Query<'q> = sqlx::query::Query<'q, Postgres, PgArguments>;

/// The timestamp of all writes: from the injected clock, or else from the server.
const NOW: &str = "coalesce($1, now())";

/// The columns of each kind of row, in bind order.
const APPEND: &str = "run fence length seen state step why error past_pivot ends entries";
const NEW_RUN: &str = "run tenant key saga version fingerprint input_digest owner state step why error past_pivot \
    entries worker lease priority";
const ITEM: &str = "run number";
const REGISTER: &str = "run name value";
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
                                    length, worker, due, inbox_last, fence, claims, created, updated, priority)
    SELECT run, tenant, key, saga, version, fingerprint, input_digest, owner, state, step, why, error, past_pivot,
           entries, worker, least({now} + lease, '9999-12-31T23:59:59.999999Z'), 0,
           (worker IS NOT NULL)::integer, (worker IS NOT NULL)::integer, {now}, {now}, priority
    FROM ({rows}) n {if_free}
    ON CONFLICT DO NOTHING
    RETURNING run, length AS entries";

/// Skips the new runs whose register is a prefix of an existing one's name.
const IF_FREE: &str = " WHERE n.run <> ALL(ARRAY(SELECT w.run FROM wanted w, {used_prefix}))";

/// If another transaction has added the same register meanwhile, the statement fails, and the kernel takes over.
const ADD_REGISTERS: &str = "
    added AS (INSERT INTO {schema}.saga_registers SELECT e.name, e.value FROM wanted e WHERE {accepted}),";

const DELETE_REGISTERS: &str = "
    deleted AS (
        DELETE FROM {schema}.saga_registers g USING ({rows}) e
        WHERE g.name = ANY(ARRAY[e.name]) AND g.value = e.value AND {accepted}),";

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

/// The writes of one statement.
#[derive(Default)]
pub(super) struct Batch<'a> {
    pub(super) appends: Vec<&'a Append>,
    pub(super) new: Vec<&'a NewRun>,
    pub(super) added: Vec<Register<'a>>,
    pub(super) deleted: Vec<Register<'a>>,
}

/// A register that the write of `run` changes.
pub(super) struct Register<'a> {
    pub(super) run: RunId,
    pub(super) name: &'a str,
    pub(super) value: &'a str,
}

/// The statements, indexed by the number of appends and the number of new runs (0, 1 or more), and by a bit mask of
/// whether items are consumed, registers are added, and registers are deleted.
static TEXTS: [[[OnceLock<String>; 8]; 3]; 3] = [const { [const { [const { OnceLock::new() }; 8] }; 3] }; 3];

fn cached_text(appends: usize, new: usize, parts: [bool; 3]) -> &'static str {
    let (appends, new) = (appends.min(2), new.min(2));
    let mask = parts.into_iter().fold(0, |mask, is_needed| (mask << 1) | usize::from(is_needed));
    TEXTS[appends][new][mask].get_or_init(|| text(appends, new, parts))
}

fn text(appends: usize, new: usize, [takes, adds, deletes]: [bool; 3]) -> String {
    let mut numbers = 2..;
    let mut with_rows = |part: &str, names: &str, count: usize| {
        // In a select list, arrays are unnested in lockstep. In `FROM`, the server would first materialize each one.
        let unnest = if count > 1 { "unnest" } else { "" };
        let value = |(name, number): (&str, u32)| format!("{unnest}(${number}) AS {name}");
        let values: Vec<String> = names.split(' ').zip(&mut numbers).map(value).collect();
        part.replace("{rows}", &format!("SELECT {}", values.join(", ")))
    };
    let wanted = if adds { with_rows("wanted AS ({rows}),", REGISTER, 2) } else { String::new() };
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
    let delete = if deletes { with_rows(DELETE_REGISTERS, REGISTER, 2) } else { String::new() };
    let (if_free, add) = if adds { (IF_FREE, ADD_REGISTERS) } else { ("", "") };
    let journal = take + &delete + add + &with_rows(JOURNAL, ENTRY, 2);
    let journal = journal.replace("{accepted}", accepted).replace("{runs}", runs).replace("{entries}", entries);
    let text = format!("WITH {wanted} {done}, {journal}").replace("{if_free}", if_free).replace("{now}", NOW);
    let text = text.replace("{used_prefix}", USED_PREFIX);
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
    Batch { appends, new, added, deleted }: &Batch<'_>,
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
    let text = cached_text(appends.len(), new.len(), [!taken.is_empty(), !added.is_empty(), !deleted.is_empty()]);
    let query = sqlx::query(statements.get(text)).bind(clock.map(Timestamptz));
    let mut query = bind_new_runs(bind_appends(bind_registers(query, added), appends), new);
    if !taken.is_empty() {
        query = query.bind(column(&taken, |(run, _)| run.0)).bind(column(&taken, |(_, number)| bigint(*number)));
    }
    let query = bind_registers(query, deleted)
        .bind(column(&entries, |(run, ..)| run.0))
        .bind(column(&entries, |(_, sequence, _)| bigint(*sequence)))
        .bind(column(&entries, |(.., entry)| escape(entry.kind)))
        .bind(column(&entries, |(.., entry)| entry.call.map(|call| i64::from(call.0))))
        .bind(column(&entries, |(.., entry)| entry.step.as_deref().map(escape)))
        .bind(column(&entries, |(.., entry)| entry.body.as_slice()));
    // The server sends the row before it commits, so use `fetch_all`, which waits for the commit.
    let Some(row) = query.fetch_all(connection).await?.pop() else { return Ok(None) };
    Ok(sqlx::Row::try_get::<Option<Vec<Uuid>>, _>(&row, 0)?.zip(Some(decode(&row, 1)?)))
}

fn bind_registers<'q>(query: Query<'q>, registers: &'q [Register<'_>]) -> Query<'q> {
    if registers.is_empty() {
        return query;
    }
    query
        .bind(column(registers, |register| register.run.0))
        .bind(column(registers, |register| escape(register.name)))
        .bind(column(registers, |register| escape(register.value)))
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
        .bind(|new| new.priority().name())
        .0
}
