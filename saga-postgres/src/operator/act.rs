//! Deeds. What is refused is refused before anything is written, so that its entry in the record is all that is left of it.

use super::{arranged, record};
use crate::fast_path::Doubts;
use crate::fault::Fault;
use crate::instant::Instant;
use crate::rows::{self, Columns};
use crate::statements::Statements;
use crate::unit::{Outcome, Unit};
use crate::words::kept;
use crate::work;
use crate::writer::{Done, batch};
use saga_core::store::audit::AuditRecord;
use saga_core::store::{Change, Changed, NewBatch, Refused, Write, limits, rules};
use saga_core::{RunId, Timestamp};
use sqlx::PgConnection;
use std::sync::Arc;
use std::time::Duration;

/// What became of a deed, and since when runs are due by it that nobody has.
pub(crate) type Acted = (Result<Changed, Refused>, Option<Timestamp>);

pub(crate) async fn act(
    connection: &mut PgConnection,
    statements: &Statements,
    change: &Change,
    deed: &AuditRecord,
    clock: Option<Timestamp>,
) -> Result<Acted, Fault> {
    if let Err(refused) = limits::deed(deed) {
        return Ok((Err(refused), None));
    }
    if let Some(this) = rules::done_once(deed) {
        // Whoever does the same at this moment is waited for.
        record::last(&mut *connection, statements).await?;
        if let Some(first) = record::read(&mut *connection, statements, &this, 0, 1).await?.first() {
            return Ok((first.answered(), None));
        }
    }
    let now = match clock {
        Some(now) => now,
        None => work::now(&mut *connection).await?,
    };
    let mut due = None;
    let changed = match carry_out(&mut *connection, statements, change, deed, (now, clock), &mut due).await {
        Err(Fault::Refused(refused)) => Err(refused),
        changed => Ok(changed?),
    };
    let refused = match (change, &changed) {
        (Change::Refuse(why), _) => Some(why.clone()),
        (_, changed) => changed.as_ref().err().map(Refused::to_string),
    };
    let mut deed = deed.clone();
    if let Ok(Changed::Purged(runs)) = &changed {
        rules::purged(&mut deed, runs);
    }
    record::write(connection, statements, deed, refused, now).await?;
    Ok((changed, due))
}

async fn carry_out(
    connection: &mut PgConnection,
    statements: &Statements,
    change: &Change,
    deed: &AuditRecord,
    (now, clock): (Timestamp, Option<Timestamp>),
    due: &mut Option<Timestamp>,
) -> Result<Changed, Fault> {
    match change {
        Change::Record | Change::Refuse(_) => {}
        Change::Post(post) => {
            let question = rules::decides(post);
            if question.is_some() {
                let standing = arranged::standing(&mut *connection, statements, post.run).await?;
                standing.is_as_seen(deed.seen).map_err(Fault::Refused)?;
            }
            *due = write(&mut *connection, statements, Write::Post(post.clone()), clock).await?;
            if let Some((run, review)) = question {
                arranged::forget(connection, statements, run, review).await?;
            }
        }
        Change::Begin(new) => *due = write(connection, statements, Write::Create((**new).clone()), clock).await?,
        Change::Assign { run, review, to } => {
            arranged::assign(connection, statements, *run, *review, to.as_deref()).await?;
        }
        Change::Propose { run, review, proposal } => {
            arranged::propose(connection, statements, *run, *review, Some(proposal), now).await?;
        }
        Change::Withdraw { run, review } => {
            arranged::propose(connection, statements, *run, *review, None, now).await?;
        }
        Change::Pause { saga, version } => {
            let query = sqlx::query(statements.get(PAUSE)).bind(kept(saga)).bind(i64::from(*version));
            let query = query.bind(kept(&deed.actor.id)).bind(Instant(now)).bind(kept(&deed.why));
            query.execute(connection).await?;
        }
        Change::Resume { saga, version } => {
            sqlx::query(statements.get(RESUME)).bind(kept(saga)).bind(i64::from(*version)).execute(connection).await?;
        }
        Change::Freeze(NewBatch { batch, what, items }) => {
            let items = serde_json::to_string(items).map_err(record::unwritable)?;
            let query = sqlx::query(statements.get(FREEZE)).bind(batch).bind(Instant(now)).bind(kept(&deed.actor.id));
            query.bind(kept(&deed.why)).bind(kept(what)).bind(items).execute(connection).await?;
        }
        Change::Stop(batch) => {
            let query = sqlx::query(statements.get(STOP)).bind(batch).bind(kept(&deed.actor.id)).bind(Instant(now));
            if query.execute(connection).await?.rows_affected() == 0 {
                return Err(Fault::Refused(rules::no_such_batch(*batch)));
            }
        }
        Change::Purge { ended_for, limit } => {
            return Ok(Changed::Purged(purge(connection, statements, *ended_for, *limit, now).await?));
        }
    }
    Ok(Changed::Done { at: now })
}

/// Does one write as the writer does it; says whether a run became due.
async fn write(
    connection: &mut PgConnection,
    statements: &Statements,
    write: Write,
    clock: Option<Timestamp>,
) -> Result<Option<Timestamp>, Fault> {
    let at = clock.map(saga_core::store::ManualClock::at);
    let clock = at.as_ref().map(|clock| clock as &dyn saga_core::store::Clock);
    let units = [Unit::Write(Arc::new(write))];
    let Done { answers, due } = batch(connection, statements, clock, &units, &Doubts::default()).await?;
    let began = |outcome| match outcome {
        Outcome::Written(written) => rules::begun(written),
        Outcome::Aside(_) => Ok(()),
    };
    answers.into_iter().next().map_or(Ok(()), |answer| answer.and_then(began)).map_err(Fault::Refused)?;
    Ok(due)
}

const PAUSE: &str = "
    INSERT INTO {schema}.saga_paused (saga, version, paused_by, at, why) VALUES ($1, $2, $3, $4, $5)
    ON CONFLICT (saga, version) DO NOTHING";

const RESUME: &str = "DELETE FROM {schema}.saga_paused WHERE saga = $1 AND version = $2";

const FREEZE: &str = "
    INSERT INTO {schema}.saga_batches (batch, at, frozen_by, why, what, items) VALUES ($1, $2, $3, $4, $5, $6)";

const STOP: &str = "
    UPDATE {schema}.saga_batches SET stopped_by = coalesce(stopped_by, $2), stopped_at = coalesce(stopped_at, $3)
    WHERE batch = $1";

/// Everything about a run goes with its row. What ended long ago began before that: so they are found by an index that no commit changes.
///
/// They are chosen once, in a list of their own: PostgreSQL may run a subquery of `IN` several times, and it would then find others each time.
const PURGE: &str = "
    WITH gone AS MATERIALIZED (
        SELECT run FROM {schema}.saga_runs WHERE ended AND created < $1 AND updated < $1 ORDER BY created, run LIMIT $2 FOR UPDATE SKIP LOCKED)
    DELETE FROM {schema}.saga_runs r USING gone WHERE r.run = gone.run RETURNING r.run, r.created";

async fn purge(
    connection: &mut PgConnection,
    statements: &Statements,
    ended_for: Duration,
    limit: u32,
    now: Timestamp,
) -> Result<Vec<RunId>, Fault> {
    let query = sqlx::query(statements.get(PURGE)).bind(Instant(now.minus(ended_for))).bind(rows::page(limit));
    let mut gone = Vec::new();
    for row in &query.fetch_all(connection).await? {
        let from = &mut Columns::of(row);
        let run = from.run()?;
        gone.push((from.instant()?, run));
    }
    gone.sort();
    Ok(gone.into_iter().map(|(_, run)| run).collect())
}
