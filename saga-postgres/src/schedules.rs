//! Schedules in the table `saga_schedules`. Knows nothing of their plans.

use crate::PgStore;
use crate::dedicated_connection::work;
use crate::fast_path::Doubts;
use crate::fault::Fault;
use crate::instant::Instant;
use crate::operator::act::{Task, act};
use crate::rows::{Columns, page};
use crate::statements::Statements;
use crate::unit::Unit;
use crate::words::kept;
use crate::writer::{Done, batch};
use saga_core::store::{Change, Clock, ScheduleRow, ScheduleStore, ScheduleWrite, StoreFuture, Write};
use saga_core::{RunId, Timestamp};
use sqlx::postgres::{PgArguments, PgRow};
use sqlx::query::Query;
use sqlx::{PgConnection, Postgres};
use std::sync::Arc;

const FROM: &str = "SELECT * FROM {schema}.saga_schedules WHERE name >= $1 ORDER BY name LIMIT $2";

const DUE: &str = "
    SELECT * FROM (
        SELECT * FROM {schema}.saga_schedules WHERE due <= $2
        UNION ALL
        SELECT * FROM {schema}.saga_schedules s
        WHERE waits_for IS NOT NULL AND (due <= $2) IS NOT TRUE AND (SELECT r.ended FROM {schema}.saga_runs r WHERE r.run = s.waits_for) IS NOT FALSE) s
    WHERE $1::text[] IS NULL OR saga = ANY($1)
    ORDER BY due NULLS FIRST LIMIT $3";

const LOCK: &str = "SELECT plan FROM {schema}.saga_schedules WHERE name = $1 FOR UPDATE";

/// If somebody else makes the schedule at the same time, this is a conflict, and the transaction is repeated.
const ADD: &str = "INSERT INTO {schema}.saga_schedules VALUES ($1, $2, $3, $4, $5)";
const CHANGE: &str =
    "UPDATE {schema}.saga_schedules SET saga = $2, due = $3, waits_for = $4, plan = $5 WHERE name = $1";
const DELETE: &str = "DELETE FROM {schema}.saga_schedules WHERE name = $1";

impl ScheduleStore for PgStore {
    fn schedules_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<ScheduleRow>> {
        let (sql, from) = (self.statements.get(FROM), kept(from).into_owned());
        Box::pin(
            self.read(work!(connection, [sql, from] fetch(connection, sqlx::query(sql).bind(from).bind(page(limit))))),
        )
    }

    fn due_schedules(
        &self,
        sagas: Option<Vec<String>>,
        at: Timestamp,
        limit: u32,
    ) -> StoreFuture<'_, Vec<ScheduleRow>> {
        let sql = self.statements.get(DUE);
        Box::pin(self.read(work!(connection, [sql, sagas] fetch(connection, sqlx::query(sql).bind(sagas).bind(Instant(at)).bind(page(limit))))))
    }

    fn write_schedule(&self, write: ScheduleWrite) -> StoreFuture<'_, bool> {
        let (statements, clock, write) = (self.statements(), self.clock.clone(), Arc::new(write));
        Box::pin(async move {
            let work =
                work!(connection, [statements, clock, write] change(connection, &statements, clock.as_deref(), &write));
            let (is_written, due) = self.deeds.lock().await.transact(work).await.map_err(Fault::store)?;
            self.cursor.is_due(due);
            Ok(is_written)
        })
    }
}

async fn fetch(
    connection: &mut PgConnection,
    query: Query<'_, Postgres, PgArguments>,
) -> Result<Vec<ScheduleRow>, Fault> {
    let schedule = |row: PgRow| {
        let from = &mut Columns::of(&row);
        Ok(ScheduleRow {
            name: from.text()?,
            saga: from.text()?,
            due: from.maybe_instant()?,
            waits_for: from.next::<Option<_>>()?.map(RunId),
            plan: from.next()?,
        })
    };
    Ok(query.try_map(schedule).fetch_all(connection).await?)
}

/// Whether it was written, and since when its runs are due.
async fn change(
    connection: &mut PgConnection,
    statements: &Statements,
    clock: Option<&dyn Clock>,
    write: &ScheduleWrite,
) -> Result<(bool, Option<Timestamp>), Fault> {
    let plan: Option<String> =
        sqlx::query_scalar(statements.get(LOCK)).bind(&write.name).fetch_optional(&mut *connection).await?;
    if plan != write.expected {
        return Ok((false, None));
    }
    let query = match &write.row {
        Some(row) => sqlx::query(statements.get(if plan.is_some() { CHANGE } else { ADD }))
            .bind(&row.name)
            .bind(&row.saga)
            .bind(row.due.map(Instant))
            .bind(row.waits_for.map(|run| run.0))
            .bind(&row.plan),
        None => sqlx::query(statements.get(DELETE)).bind(&write.name),
    };
    query.execute(&mut *connection).await?;
    let starts: Vec<Unit> = write.starts.iter().map(|new| Unit::Write(Arc::new(Write::Create(new.clone())))).collect();
    let Done { answers, due } = batch(connection, statements, clock, &starts, &Doubts::default()).await?;
    answers.into_iter().try_for_each(ScheduleWrite::started).map_err(Fault::Refused)?;
    if let Some(record) = &write.record {
        act(connection, statements, &Task::Change(Change::Record), record, clock.map(Clock::reading))
            .await?
            .0
            .map_err(Fault::Refused)?;
    }
    Ok((true, due))
}
