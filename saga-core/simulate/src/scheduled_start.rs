//! Starting runs from a cron schedule: the faults around its commits, and the invariants of its runs.

use super::choice::Choice;
use super::context::Context;
use super::invariants::base::End;
use super::store::SimulatedStore;
use super::world::KEY;
use saga_engine::Client;
use saga_model::run::Timestamp;
use saga_model::schedule::{Cron, Overlap, Repeated, Skipped};
use saga_store::{ScheduleRow, ScheduleStore, ScheduleWrite, StoreError, StoreFuture};
use std::time::Duration;

/// Declares a cron schedule that fires each minute for the next two minutes.
pub(crate) async fn declare(context: &Context, overlap: Overlap) -> Result<(), String> {
    let each_minute = Cron::checked("* * * * *", "UTC", Skipped::Skip, Repeated::First);
    let client = Client::new(context.store.clone());
    let start = (context.sagas.make_start)();
    let schedule = client
        .untyped_schedule(KEY.to_owned(), each_minute, start)
        .overlap(overlap)
        .not_before(context.now().plus(Duration::from_secs(1)));
    let declared = schedule.not_after(context.now().plus(Duration::from_secs(120))).await;
    declared.map(drop).map_err(|error| error.to_string())
}

/// Checks that the cron schedule, which fired twice, started the runs that `overlap` requires.
pub(crate) fn check(first: &End, overlap: Overlap) -> Option<String> {
    let later: Vec<&End> =
        first.children.iter().filter(|end| end.run.saga == first.run.saga && end.run.turn == 1).collect();
    let is_open_at = |at: Timestamp| !first.state.is_terminal() || first.run.updated > at;
    let has_next_turn = first.run.next_turn.is_some();
    let message = match (later.as_slice(), overlap) {
        ([_], Overlap::SideBySide) => return None,
        ([second], _) if !is_open_at(second.run.started) => return None,
        ([_], _) => "two runs of the schedule were open at once",
        ([], Overlap::Wait) if !first.state.is_terminal() || has_next_turn => return None,
        ([], Overlap::Skip) if is_open_at(first.run.started) || has_next_turn => return None,
        ([], _) => "a scheduled time got no run",
        _ => "a scheduled time got two runs",
    };
    Some(message.to_owned())
}

impl SimulatedStore {
    fn schedule_store(&self) -> Result<&dyn ScheduleStore, StoreError> {
        self.context.store.schedules().ok_or_else(|| StoreError::Unavailable("the store keeps no schedules".to_owned()))
    }
}

impl ScheduleStore for SimulatedStore {
    fn schedules_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<ScheduleRow>> {
        let from = from.to_owned();
        Box::pin(async move { self.schedule_store()?.schedules_from(&from, limit).await })
    }

    fn due_schedules(
        &self,
        sagas: Option<Vec<String>>,
        at: Timestamp,
        limit: u32,
    ) -> StoreFuture<'_, Vec<ScheduleRow>> {
        Box::pin(async move { self.schedule_store()?.due_schedules(sagas, at, limit).await })
    }

    fn write_schedule(&self, write: ScheduleWrite) -> StoreFuture<'_, bool> {
        Box::pin(async move {
            let Context { chooser, lease, .. } = &*self.context;
            let store = self.schedule_store()?;
            chooser.gate(self.worker).await;
            let label = format!("worker {} commits the schedule and {} runs", self.worker, write.starts.len());
            let options = vec![
                Choice::Go,
                Choice::DieBefore,
                Choice::DieAfter,
                Choice::StoreFails,
                Choice::ReplyLost,
                Choice::Freeze,
            ];
            let Some(choice) = self.context.choose(None, label, options).await else {
                return std::future::pending().await;
            };
            if matches!(choice, Choice::DieBefore | Choice::DieAfter | Choice::Freeze) {
                self.context.allow_delays_of_lost_worker();
            }
            if choice == Choice::Freeze {
                chooser.freeze(self.worker, *lease / 2, write.starts.len() as u64);
                chooser.gate(self.worker).await;
            }
            let is_written = match choice {
                Choice::DieBefore | Choice::StoreFails => false,
                _ => store.write_schedule(write).await?,
            };
            if is_written {
                self.context.change();
            }
            chooser.wake_driver.notify_one();
            match choice {
                Choice::DieBefore | Choice::DieAfter => chooser.die(self.worker).await,
                Choice::StoreFails | Choice::ReplyLost => Err(StoreError::Unavailable("simulated".to_owned())),
                _ => Ok(is_written),
            }
        })
    }
}
