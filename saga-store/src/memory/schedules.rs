//! Schedules in the memory store.

use super::MemoryStore;
use super::state::Runs;
use crate::{
    Change, Refused, ScheduleRow, ScheduleStore, ScheduleWrite, StoreError, StoreFuture, Write, limits, rules,
};
use saga_model::run::{RunId, Timestamp};

impl ScheduleStore for MemoryStore {
    fn schedules_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<ScheduleRow>> {
        self.with(|runs, _| {
            runs.schedules.range(from.to_owned()..).take(rules::page(limit)).map(|(_, row)| row.clone()).collect()
        })
    }

    fn due_schedules(
        &self,
        sagas: Option<Vec<String>>,
        at: Timestamp,
        limit: u32,
    ) -> StoreFuture<'_, Vec<ScheduleRow>> {
        self.with(|runs, _| {
            let is_over = |run: RunId| runs.runs.get(&run).is_none_or(|held| held.row.state.is_terminal());
            let of_sagas =
                runs.schedules.values().filter(|row| sagas.as_ref().is_none_or(|sagas| sagas.contains(&row.saga)));
            let mut due: Vec<&ScheduleRow> = of_sagas
                .filter(|row| row.due.is_some_and(|due| due <= at) || row.waits_for.is_some_and(is_over))
                .collect();
            due.sort_by_key(|row| row.due);
            due.into_iter().take(rules::page(limit)).cloned().collect()
        })
    }

    fn write_schedule(&self, write: ScheduleWrite) -> StoreFuture<'_, bool> {
        let written = self.with(|runs, now| runs.write_schedule(write, now));
        Box::pin(async { written.await? })
    }
}

impl Runs {
    fn write_schedule(&mut self, write: ScheduleWrite, now: Timestamp) -> Result<bool, StoreError> {
        let ScheduleWrite { name, expected, row, starts, record } = write;
        if self.schedules.get(&name).map(|there| &there.plan) != expected.as_ref() {
            return Ok(false);
        }
        let failed = |refused: Refused| StoreError::Unavailable(refused.to_string());
        starts.iter().try_for_each(limits::new).map_err(failed)?;
        if let Some(record) = record {
            self.act(Change::Record, record, now)?.map_err(failed)?;
        }
        for new in starts {
            ScheduleWrite::started(self.write(Write::Create(new), now)).map_err(failed)?;
        }
        match row {
            Some(row) => self.schedules.insert(name, row),
            None => self.schedules.remove(&name),
        };
        Ok(true)
    }
}
