//! Binds and executes the fast path's single statement.
//!
//! The writes of a [`Batch`] are turned into lists of rows: appends, new runs, children, messages and journal entries.
//! Each column of a list becomes one parameter. [`Parts`] builds the SQL for the lists that are not empty.

use super::sql::Parts;
use crate::decode::decode;
use crate::escape::escape;
use crate::fault::Fault;
use crate::load::run_with_length;
use crate::rows::bigint;
use crate::statements::Statements;
use crate::timestamptz::Timestamptz;
use crate::workers::interval;
use crate::write_back::column;
use saga_model::run::{RunId, RunMap, Timestamp};
use saga_store::backend::FastWrite;
use saga_store::working::{ItemKind, LoadedRun};
use saga_store::{Append, Due, InboxPost, LeaseAction, NewEntry, NewRun, RelatedWrite, WorkerId};
use sqlx::postgres::{PgArguments, PgHasArrayType, PgRow};
use sqlx::{Encode, PgConnection, Postgres, Row, Type};
use std::time::Duration;
use uuid::Uuid;

type Query<'q> = sqlx::query::Query<'q, Postgres, PgArguments>;

/// The writes of one statement.
#[derive(Default)]
pub(super) struct Batch<'a> {
    pub(super) appends: Vec<(&'a Append, FastWrite<'a>)>,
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

/// The worker that leases a run in the same statement, and the duration of the lease.
type Lease<'a> = Option<(&'a WorkerId, Duration)>;

/// The result of a statement.
pub(super) struct Committed {
    /// The runs whose writes were accepted.
    pub(super) accepted: Vec<Uuid>,
    pub(super) at: Timestamp,
    /// The runs that got a message, as they were before.
    pub(super) recipients: RunMap<LoadedRun>,
}

/// A run to insert.
struct NewRunRow<'a> {
    new: &'a NewRun,
    lease: Lease<'a>,
    /// The run whose write creates this one: the parent of a child, or else the new run itself.
    written_by: RunId,
}

/// An item that an append posts to a run's inbox.
struct MessageRow<'a> {
    post: &'a InboxPost,
    lease: Lease<'a>,
    sender: RunId,
}

/// A journal entry to insert.
struct EntryRow<'a> {
    run: RunId,
    sequence: u64,
    entry: &'a NewEntry,
}

/// Binds a list of rows, one column at a time. It binds nothing if the list is empty.
struct Rows<'q, R> {
    query: Query<'q>,
    rows: &'q [R],
    /// Whether the only row is bound as scalars. Otherwise each column is an array.
    are_scalars: bool,
}

impl<'q, R> Rows<'q, R> {
    fn arrays(query: Query<'q>, rows: &'q [R]) -> Self {
        Rows { query, rows, are_scalars: false }
    }

    fn scalars_if_one(query: Query<'q>, rows: &'q [R]) -> Self {
        Rows { query, rows, are_scalars: rows.len() == 1 }
    }

    fn bind<T>(self, of: impl Fn(&'q R) -> T) -> Self
    where
        T: Encode<'q, Postgres> + Type<Postgres> + PgHasArrayType + 'q,
        Vec<T>: Encode<'q, Postgres>,
    {
        let Rows { query, rows, are_scalars } = self;
        let query = match rows {
            [] => query,
            [row] if are_scalars => query.bind(of(row)),
            _ => query.bind(column(rows, of)),
        };
        Rows { query, rows, are_scalars }
    }
}

/// Applies the writes whose preconditions hold. Returns `None` if there are none.
pub(super) async fn execute(
    connection: &mut PgConnection,
    statements: &Statements,
    Batch { appends, new, added, deleted }: &Batch<'_>,
    clock: Option<Timestamp>,
) -> Result<Option<Committed>, Fault> {
    // Collect the rows of each part.
    let mut children = Vec::new();
    let mut messages = Vec::new();
    for (append, fast) in appends {
        let lease = fast.claim.map(|claim| (&claim.worker, claim.lease));
        match fast.related {
            Some(RelatedWrite::Begin(child)) => children.push(NewRunRow { new: child, lease, written_by: append.run }),
            Some(RelatedWrite::Tell(post)) => messages.push(MessageRow { post, lease, sender: append.run }),
            None => {}
        }
    }
    let new = column(new, |new| NewRunRow {
        new,
        lease: new.claim.as_ref().map(|(worker, lease)| (worker, *lease)),
        written_by: new.run,
    });
    let entries = journal_entries(appends, &new, &children);
    let taken = appends.iter().flat_map(|(append, _)| append.inbox_taken.iter().map(|number| (append.run, *number)));
    let taken = Vec::from_iter(taken);
    let parts = Parts {
        adds: !added.is_empty(),
        appends: appends.len(),
        releases: !messages.is_empty() || appends.iter().any(|(_, fast)| fast.release().is_some()),
        new: new.len(),
        children: !children.is_empty(),
        messages: !messages.is_empty(),
        takes: !taken.is_empty(),
        deletes: !deleted.is_empty(),
    };
    // Bind the parameters in the order in which `Parts::build` numbers them.
    let query = statements.query(parts.text()).bind(clock.map(Timestamptz));
    let query = bind_registers(query, added);
    let query = bind_appends(query, appends, parts.releases);
    let query = bind_new_runs(Rows::scalars_if_one(query, &new)).query;
    let mut query = bind_new_runs(Rows::arrays(query, &children)).bind(|child| child.written_by.0).query;
    if parts.messages {
        let appended_runs = appends.iter().map(|(append, _)| append.run.0);
        let recipients = messages.iter().map(|message| message.post.run.0);
        query = query.bind(Vec::from_iter(appended_runs.chain(recipients)));
        query = bind_messages(query, &messages);
    }
    let query = Rows::arrays(query, &taken).bind(|(run, _)| run.0).bind(|(_, number)| bigint(*number)).query;
    let query = bind_registers(query, deleted);
    let query = bind_entries(query, &entries);
    // The server sends the rows before it commits, so use `fetch_all`, which waits for the commit.
    let rows = query.fetch_all(connection).await?;
    let Some(first) = rows.first() else { return Ok(None) };
    let rows_with_recipients: &[PgRow] = if parts.messages { &rows } else { &[] };
    let recipients = rows_with_recipients
        .iter()
        .filter_map(|row| run_with_length(row, 3).ok())
        .map(|recipient| (recipient.row.run, recipient))
        .collect();
    let at = decode(first, 1)?;
    Ok(first.try_get::<Option<Vec<Uuid>>, _>(0)?.map(|accepted| Committed { accepted, at, recipients }))
}

/// Numbers the entries of all writes. An append continues its run's journal, and a new run starts at 1.
fn journal_entries<'a>(
    appends: &'a [(&Append, FastWrite<'_>)],
    new: &[NewRunRow<'a>],
    children: &[NewRunRow<'a>],
) -> Vec<EntryRow<'a>> {
    let mut rows = Vec::with_capacity(2 * (appends.len() + new.len()));
    for (append, _) in appends {
        for (offset, entry) in (1..).zip(&append.entries) {
            // The length is not validated yet, so the sum could overflow.
            rows.push(EntryRow { run: append.run, sequence: append.length.saturating_add(offset), entry });
        }
    }
    for created in new.iter().chain(children) {
        for (sequence, entry) in (1..).zip(&created.new.entries) {
            rows.push(EntryRow { run: created.new.run, sequence, entry });
        }
    }
    rows
}

fn bind_entries<'q>(query: Query<'q>, entries: &'q [EntryRow<'_>]) -> Query<'q> {
    Rows::arrays(query, entries)
        .bind(|row| row.run.0)
        .bind(|row| bigint(row.sequence))
        .bind(|row| escape(row.entry.kind))
        .bind(|row| row.entry.call.map(|call| i64::from(call.0)))
        .bind(|row| row.entry.step.as_deref().map(escape))
        .bind(|row| row.entry.body.as_slice())
        .query
}

fn bind_registers<'q>(query: Query<'q>, registers: &'q [Register<'_>]) -> Query<'q> {
    Rows::arrays(query, registers)
        .bind(|register| register.run.0)
        .bind(|register| escape(register.name))
        .bind(|register| escape(register.value))
        .query
}

fn bind_appends<'q>(query: Query<'q>, appends: &'q [(&Append, FastWrite<'_>)], releases: bool) -> Query<'q> {
    let rows = Rows::scalars_if_one(query, appends)
        .bind(|(append, _)| append.run.0)
        .bind(|(append, _)| bigint(append.fence))
        .bind(|(append, _)| bigint(append.length))
        .bind(|(append, _)| bigint(append.inbox_seen.unwrap_or(u64::MAX)))
        .bind(|(append, _)| append.head.state.name())
        .bind(|(append, _)| append.head.step.as_deref().map(escape))
        .bind(|(append, _)| append.head.why.as_deref().map(escape))
        .bind(|(append, _)| append.head.error.as_deref().map(escape))
        .bind(|(append, _)| append.head.past_pivot)
        .bind(|(append, _)| append.head.state.is_terminal())
        .bind(|(append, _)| bigint(append.entries.len() as u64));
    if !releases {
        return rows.query;
    }
    rows.bind(|(append, _)| append.then == LeaseAction::Keep && !append.head.state.is_terminal())
        .bind(|(_, fast)| match fast.release() {
            Some(Due::At(at)) => Some(Timestamptz(at.clamp(Timestamp(0), Timestamp::LATEST))),
            _ => None,
        })
        .bind(|(_, fast)| match fast.release() {
            Some(Due::Now) => Some(interval(Duration::ZERO)),
            Some(Due::After(delay)) => Some(interval(delay)),
            _ => None,
        })
        .bind(|(_, fast)| if let Some(RelatedWrite::Tell(post)) = fast.related { Some(post.run.0) } else { None })
        .query
}

fn bind_new_runs<'q, 'a>(rows: Rows<'q, NewRunRow<'a>>) -> Rows<'q, NewRunRow<'a>> {
    rows.bind(|row| row.new.run.0)
        .bind(|row| escape(&row.new.tenant))
        .bind(|row| escape(&row.new.key))
        .bind(|row| escape(&row.new.definition.saga))
        .bind(|row| i64::from(row.new.definition.version))
        .bind(|row| row.new.definition.fingerprint.to_string())
        .bind(|row| escape(&row.new.input_digest))
        .bind(|row| escape(&row.new.owner))
        .bind(|row| row.new.head.state.name())
        .bind(|row| row.new.head.step.as_deref().map(escape))
        .bind(|row| row.new.head.why.as_deref().map(escape))
        .bind(|row| row.new.head.error.as_deref().map(escape))
        .bind(|row| row.new.head.past_pivot)
        .bind(|row| bigint(row.new.entries.len() as u64))
        .bind(|row| row.lease.map(|(worker, _)| escape(&worker.0)))
        .bind(|row| interval(row.lease.map_or(Duration::ZERO, |(_, lease)| lease)))
        .bind(|row| row.new.priority().name())
}

fn bind_messages<'q>(query: Query<'q>, messages: &'q [MessageRow<'_>]) -> Query<'q> {
    Rows::arrays(query, messages)
        .bind(|row| row.sender.0)
        .bind(|row| row.post.run.0)
        .bind(|row| ItemKind::of(&row.post.kind).name())
        .bind(|row| ItemKind::of(&row.post.kind).signal().map(|name| escape(name).into_owned()))
        .bind(|row| row.post.body.as_slice())
        .bind(|row| escape(&row.post.by))
        .bind(|row| escape(&row.post.note))
        .bind(|row| row.lease.map(|(worker, _)| escape(&worker.0)))
        .bind(|row| interval(row.lease.map_or(Duration::ZERO, |(_, lease)| lease)))
        .query
}
