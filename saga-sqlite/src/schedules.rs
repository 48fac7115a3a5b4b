//! Schedules in the table `saga_schedules`. Knows nothing of their plans.

use crate::columns::{Columns, Unreadable};
use crate::fault::Fault;
use crate::read::page;
use crate::writer::{Guard, Urgency};
use crate::{SqliteStore, operator, write};
use rusqlite::{Connection, OptionalExtension, Row, params};
use saga_core::Timestamp;
use saga_core::store::{Change, Page, ScheduleRow, ScheduleStore, ScheduleWrite, StoreFuture, Write};

const FROM: &str = "SELECT * FROM saga_schedules WHERE name >= ?1 ORDER BY name";

const DUE: &str = "
    SELECT * FROM (
        SELECT * FROM saga_schedules WHERE due <= ?2
        UNION ALL
        SELECT * FROM saga_schedules s INDEXED BY saga_schedules_waiting
        WHERE waits_for IS NOT NULL AND (due <= ?2) IS NOT TRUE AND NOT EXISTS (SELECT 1 FROM saga_runs r WHERE r.run = s.waits_for AND r.ended = 0))
    WHERE ?1 IS NULL OR saga IN (SELECT value FROM json_each(?1))
    ORDER BY due";

impl ScheduleStore for SqliteStore {
    fn schedules_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<ScheduleRow>> {
        let from = from.to_owned();
        self.read(move |connection| page(connection, FROM, [&from], Page::first(limit), schedule))
    }

    fn due_schedules(
        &self,
        sagas: Option<Vec<String>>,
        at: Timestamp,
        limit: u32,
    ) -> StoreFuture<'_, Vec<ScheduleRow>> {
        let sagas = sagas.map(|sagas| serde_json::Value::from(sagas).to_string());
        self.read(move |connection| page(connection, DUE, params![sagas, at.0], Page::first(limit), schedule))
    }

    fn write_schedule(&self, write: ScheduleWrite) -> StoreFuture<'_, bool> {
        self.write(Urgency::Next, move |connection, now| change(connection, &write, now))
    }
}

fn schedule(row: &Row<'_>) -> Result<ScheduleRow, Unreadable> {
    let from = &mut Columns::of(row);
    Ok(ScheduleRow {
        name: from.text()?,
        saga: from.text()?,
        due: from.maybe_instant()?,
        waits_for: from.words().and_then(|run| run.parse().ok()),
        plan: from.text()?,
    })
}

fn change(connection: &Connection, write: &ScheduleWrite, now: Timestamp) -> Result<bool, Fault> {
    let mut plan = connection.prepare_cached("SELECT plan FROM saga_schedules WHERE name = ?1")?;
    if plan.query_row([&write.name], |row| row.get(0)).optional()? != write.expected {
        return Ok(false);
    }
    match &write.row {
        Some(ScheduleRow { name, saga, due, waits_for, plan }) => connection
            .prepare_cached("REPLACE INTO saga_schedules VALUES (?1, ?2, ?3, ?4, ?5)")?
            .execute(params![name, saga, due.map(|due| due.0), waits_for.map(|run| run.to_string()), plan])?,
        None => connection.execute("DELETE FROM saga_schedules WHERE name = ?1", [&write.name])?,
    };
    let starts: Vec<Write> = write.starts.iter().cloned().map(Write::Create).collect();
    write::batch(connection, &starts, now, Guard::Savepoints)?.into_iter().try_for_each(ScheduleWrite::started)?;
    if let Some(record) = &write.record {
        operator::act(connection, &Change::Record, record.clone(), now, Guard::Savepoints)??;
    }
    Ok(true)
}
