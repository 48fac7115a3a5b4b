//! Binds and executes the fast path's single statement.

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

/// Binds one column at a time: as scalars if the flag is set, and otherwise as arrays. It binds nothing without rows.
struct Rows<'q, R>(Query<'q>, &'q [R], bool);

impl<'q, R> Rows<'q, R> {
    fn arrays(query: Query<'q>, rows: &'q [R]) -> Self {
        Rows(query, rows, false)
    }

    fn scalars_if_one(query: Query<'q>, rows: &'q [R]) -> Self {
        Rows(query, rows, rows.len() == 1)
    }

    fn bind<T>(self, of: impl Fn(&'q R) -> T) -> Self
    where
        T: Encode<'q, Postgres> + Type<Postgres> + PgHasArrayType + 'q,
        Vec<T>: Encode<'q, Postgres>,
    {
        let Rows(query, rows, are_scalars) = self;
        let query = match rows {
            [] => query,
            [row] if are_scalars => query.bind(of(row)),
            _ => query.bind(column(rows, of)),
        };
        Rows(query, rows, are_scalars)
    }
}

/// Applies the writes whose preconditions hold. Returns `None` if there are none.
pub(super) async fn execute(
    connection: &mut PgConnection,
    statements: &Statements,
    Batch { appends, new, added, deleted }: &Batch<'_>,
    clock: Option<Timestamp>,
) -> Result<Option<Committed>, Fault> {
    // Collect the rows of each part. Children and messages carry their lease and the run that wrote them.
    let mut children = Vec::new();
    let mut messages = Vec::new();
    for (append, fast) in appends {
        let lease = fast.claim.map(|claim| (&claim.worker, claim.lease));
        match fast.related {
            Some(RelatedWrite::Begin(child)) => children.push((&**child, lease, append.run)),
            Some(RelatedWrite::Tell(post)) => messages.push((&**post, lease, append.run)),
            None => {}
        }
    }
    let new = column(new, |new| (*new, new.claim.as_ref().map(|(worker, lease)| (worker, *lease)), new.run));
    let appended = appends.iter().map(|(append, _)| (append.run, append.length, &append.entries));
    let mut entries: Vec<(RunId, u64, &NewEntry)> = Vec::with_capacity(2 * (appends.len() + new.len()));
    let created = new.iter().chain(&children).map(|(new, ..)| (new.run, 0, &new.entries));
    for (run, length, run_entries) in appended.chain(created) {
        // The length is not validated yet, so the sum could overflow.
        entries.extend((1..).zip(run_entries).map(|(offset, entry)| (run, length.saturating_add(offset), entry)));
    }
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
    let query = bind_appends(bind_registers(query, added), appends, parts.releases);
    let query = bind_new_runs(Rows::scalars_if_one(query, &new)).0;
    let mut query = bind_new_runs(Rows::arrays(query, &children)).bind(|(.., parent)| parent.0).0;
    if parts.messages {
        let runs = appends.iter().map(|(append, _)| append.run.0).chain(messages.iter().map(|(post, ..)| post.run.0));
        query = bind_messages(query.bind(Vec::from_iter(runs)), &messages);
    }
    let query = Rows::arrays(query, &taken).bind(|(run, _)| run.0).bind(|(_, number)| bigint(*number)).0;
    let query = Rows::arrays(bind_registers(query, deleted), &entries)
        .bind(|(run, ..)| run.0)
        .bind(|(_, sequence, _)| bigint(*sequence))
        .bind(|(.., entry)| escape(entry.kind))
        .bind(|(.., entry)| entry.call.map(|call| i64::from(call.0)))
        .bind(|(.., entry)| entry.step.as_deref().map(escape))
        .bind(|(.., entry)| entry.body.as_slice())
        .0;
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

fn bind_registers<'q>(query: Query<'q>, registers: &'q [Register<'_>]) -> Query<'q> {
    Rows::arrays(query, registers)
        .bind(|register| register.run.0)
        .bind(|register| escape(register.name))
        .bind(|register| escape(register.value))
        .0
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
        return rows.0;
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
        .0
}

fn bind_new_runs<'q, 'a>(rows: Rows<'q, (&'a NewRun, Lease<'a>, RunId)>) -> Rows<'q, (&'a NewRun, Lease<'a>, RunId)> {
    rows.bind(|(new, ..)| new.run.0)
        .bind(|(new, ..)| escape(&new.tenant))
        .bind(|(new, ..)| escape(&new.key))
        .bind(|(new, ..)| escape(&new.definition.saga))
        .bind(|(new, ..)| i64::from(new.definition.version))
        .bind(|(new, ..)| new.definition.fingerprint.to_string())
        .bind(|(new, ..)| escape(&new.input_digest))
        .bind(|(new, ..)| escape(&new.owner))
        .bind(|(new, ..)| new.head.state.name())
        .bind(|(new, ..)| new.head.step.as_deref().map(escape))
        .bind(|(new, ..)| new.head.why.as_deref().map(escape))
        .bind(|(new, ..)| new.head.error.as_deref().map(escape))
        .bind(|(new, ..)| new.head.past_pivot)
        .bind(|(new, ..)| bigint(new.entries.len() as u64))
        .bind(|(_, lease, _)| lease.map(|(worker, _)| escape(&worker.0)))
        .bind(|(_, lease, _)| interval(lease.map_or(Duration::ZERO, |(_, lease)| lease)))
        .bind(|(new, ..)| new.priority().name())
}

fn bind_messages<'q>(query: Query<'q>, messages: &'q [(&InboxPost, Lease<'_>, RunId)]) -> Query<'q> {
    Rows::arrays(query, messages)
        .bind(|(.., sender)| sender.0)
        .bind(|(post, ..)| post.run.0)
        .bind(|(post, ..)| ItemKind::of(&post.kind).name())
        .bind(|(post, ..)| ItemKind::of(&post.kind).signal().map(|name| escape(name).into_owned()))
        .bind(|(post, ..)| post.body.as_slice())
        .bind(|(post, ..)| escape(&post.by))
        .bind(|(post, ..)| escape(&post.note))
        .bind(|(_, lease, _)| lease.map(|(worker, _)| escape(&worker.0)))
        .bind(|(_, lease, _)| interval(lease.map_or(Duration::ZERO, |(_, lease)| lease)))
        .0
}
