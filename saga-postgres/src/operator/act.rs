//! Deeds. What is refused is refused before anything is written, so that its entry in the record is all that is left of it.

use super::{arranged, record};
use crate::fast_path::Doubts;
use crate::fault::Fault;
use crate::instant::Instant;
use crate::load::load;
use crate::rows::{self, Columns};
use crate::statements::Statements;
use crate::unit::{Outcome, Unit};
use crate::words::kept;
use crate::work;
use crate::write_back::write_back;
use crate::writer::{Done, batch};
use saga_core::store::audit::AuditRecord;
use saga_core::store::working::Touched;
use saga_core::store::{Change, Changed, NewBatch, Refused, ReviewChange, Write, limits, rules};
use saga_core::{RunId, Timestamp};
use sqlx::postgres::PgArguments;
use sqlx::query::Query;
use sqlx::{PgConnection, Postgres, Row};
use std::sync::{Arc, LazyLock};

/// What became of a deed, and since when runs are due by it that nobody has.
pub(crate) type Acted = (Result<Changed, Refused>, Option<Timestamp>);

/// What an operator has the store do.
pub(crate) enum Task {
    Change(Change),
    Review(RunId, ReviewChange),
    Remove(Vec<RunId>),
}

pub(crate) async fn act(
    connection: &mut PgConnection,
    statements: &Statements,
    task: &Task,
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
    let changed = match task {
        Task::Change(change) => carry_out(&mut *connection, statements, change, deed, (now, clock), &mut due).await,
        Task::Review(run, change) => change_review(&mut *connection, statements, *run, change, now).await,
        Task::Remove(runs) => {
            let runs: Vec<uuid::Uuid> = runs.iter().map(|run| run.0).collect();
            delete(&mut *connection, statements, sqlx::query(statements.get(&REMOVE)).bind(runs)).await
        }
    };
    let changed = match changed {
        Err(Fault::Refused(refused)) => Err(refused),
        changed => Ok(changed?),
    };
    let refused = match (task, &changed) {
        (Task::Change(Change::Refuse(why)), _) => Some(why.clone()),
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
            let query = sqlx::query(statements.get(&PURGE)).bind(Instant(now.minus(*ended_for)));
            return delete(connection, statements, query.bind(rows::page(*limit))).await;
        }
    }
    Ok(Changed::Done { at: now })
}

async fn change_review(
    connection: &mut PgConnection,
    statements: &Statements,
    run: RunId,
    change: &ReviewChange,
    now: Timestamp,
) -> Result<Changed, Fault> {
    let mut touched = Touched::default();
    touched.add_aside(run);
    let (mut set, _) = load(&mut *connection, statements, &touched, Some(now)).await?;
    set.change_review(run, change.clone(), now).map_err(Fault::Refused)?;
    write_back(&mut *connection, statements, set.changes()).await?;
    arranged::forget(connection, statements, run, change.review()).await?;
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

/// What ended long ago began before that: so they are found by an index that no commit changes.
static PURGE: LazyLock<String> =
    LazyLock::new(|| candidates("created < $1 AND updated < $1 ORDER BY created, run LIMIT $2"));

static REMOVE: LazyLock<String> = LazyLock::new(|| candidates("run = ANY($1)"));

/// Locks those of these runs that nothing needs any more.
fn candidates(which: &str) -> String {
    format!(
        "SELECT run FROM {{schema}}.saga_runs r
         WHERE ended AND {{schema}}.saga_is_removable(r) AND {which} FOR UPDATE SKIP LOCKED"
    )
}

/// A second statement, for a new snapshot: a review may have opened before its run was locked. Everything about a run goes with its row.
const DELETE: &str =
    "DELETE FROM {schema}.saga_runs r WHERE run = ANY($1) AND {schema}.saga_is_removable(r) RETURNING r.run, r.created";

async fn delete(
    connection: &mut PgConnection,
    statements: &Statements,
    candidates: Query<'_, Postgres, PgArguments>,
) -> Result<Changed, Fault> {
    let locked = candidates.fetch_all(&mut *connection).await?;
    let locked = locked.iter().map(|row| row.try_get(0)).collect::<Result<Vec<uuid::Uuid>, _>>()?;
    let mut gone = Vec::new();
    for row in &sqlx::query(statements.get(DELETE)).bind(locked).fetch_all(connection).await? {
        let from = &mut Columns::of(row);
        let run = from.run()?;
        gone.push((from.instant()?, run));
    }
    gone.sort();
    Ok(Changed::Purged(gone.into_iter().map(|(_, run)| run).collect()))
}

const REMOVABLE: &str = "SELECT run FROM {schema}.saga_runs r WHERE run = ANY($1) AND {schema}.saga_is_removable(r)";

pub(crate) async fn removable(
    connection: &mut PgConnection,
    statements: &Statements,
    runs: &[RunId],
) -> Result<Vec<RunId>, Fault> {
    let runs: Vec<uuid::Uuid> = runs.iter().map(|run| run.0).collect();
    let found = sqlx::query_scalar(statements.get(REMOVABLE)).bind(runs).fetch_all(connection).await?;
    Ok(found.into_iter().map(RunId).collect())
}
