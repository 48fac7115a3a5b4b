//! Loads a schedule from its row, and computes the row to write back.

use crate::client::error::ClientError;
use saga_model::recovery::Recovery;
use saga_model::run::{RunId, Timestamp};
use saga_model::schedule::Overlap;
use saga_model::schedule::plan::Plan;
use saga_store::metrics;
use saga_store::{ScheduleRow, ScheduleStore, ScheduleWrite, Store, recovery};
use std::time::Duration;

/// The longest that a schedule goes unchecked. Time zone rules may change before a distant occurrence.
const MAX_CHECK_INTERVAL: Duration = Duration::from_secs(86_400);

pub(crate) fn refusal(name: &str, reason: impl ToString) -> ClientError {
    ClientError::Schedule { name: name.to_owned(), why: reason.to_string() }
}

/// Returns the store's schedule operations, or an error about the schedule `name` if it has none.
pub fn table<'a>(store: &'a dyn Store, name: &str) -> Result<&'a dyn ScheduleStore, ClientError> {
    store
        .schedules()
        .ok_or_else(|| refusal(name, "this store keeps no schedules: it must implement `Store::schedules`"))
}

pub(crate) async fn find(store: &dyn Store, name: &str) -> Result<Option<ScheduleRow>, ClientError> {
    Ok(table(store, name)?.schedules_from(name, 1).await?.pop().filter(|row| row.name == name))
}

/// Reads a schedule, and fails if it does not exist.
pub async fn existing(store: &dyn Store, name: &str) -> Result<ScheduleRow, ClientError> {
    find(store, name).await?.ok_or_else(|| refusal(name, "there is no schedule with this name"))
}

/// Returns the latest recovery of the store, or of the shard that has this schedule.
pub(crate) async fn recovery_of(store: &dyn Store, name: &str) -> Result<Option<Recovery>, ClientError> {
    for store in store.shards().into_iter().chain([store]) {
        if let Some(recovery) = recovery::of(store).await?
            && find(store, name).await?.is_some()
        {
            return Ok(Some(recovery));
        }
    }
    Ok(None)
}

/// Returns the versions of a saga that live workers have registered.
pub(crate) async fn running_versions(store: &dyn Store, saga: &str) -> Result<Vec<u32>, ClientError> {
    let definitions = store.workers().await?.into_iter().flat_map(|worker| worker.definitions);
    Ok(definitions.filter(|definition| definition.saga == saga).map(|definition| definition.version).collect())
}

/// A schedule's plan, advanced to the current time.
pub struct LoadedSchedule {
    /// The declaration and the backlog.
    pub plan: Plan,
    /// The most recent run, if it is still open.
    pub(crate) open: Option<RunId>,
    /// Whether advancing skipped any occurrences.
    pub(crate) has_skipped: bool,
}

impl LoadedSchedule {
    pub(crate) async fn of(
        store: &dyn Store,
        row: &ScheduleRow,
        now: Timestamp,
    ) -> Result<LoadedSchedule, ClientError> {
        let unreadable =
            |cause: String| refusal(&row.name, format!("it cannot be read ({cause}): delete it, and declare it again"));
        let mut plan: Plan =
            serde_json::from_str(&row.plan).map_err(|error| unreadable(saga_model::payload::unreadable(&error)))?;
        let last = match &plan.last_run {
            Some((tenant, key)) => store.find(tenant, key).await?,
            None => None,
        };
        let open = last.filter(|last| !last.state.is_terminal()).map(|last| last.run);
        let skipped = plan.skipped.clone();
        plan.advance(now, open.is_some()).map_err(|error| unreadable(error.to_string()))?;
        Ok(LoadedSchedule { has_skipped: plan.skipped != skipped, plan, open })
    }

    pub(crate) fn row(&self, name: &str, now: Timestamp) -> Result<ScheduleRow, ClientError> {
        let LoadedSchedule { plan, open, .. } = self;
        let must_wait = plan.has_work() && plan.declared.overlap != Overlap::SideBySide;
        let waits_for = if must_wait { *open } else { None };
        let next = if plan.paused.is_none() { plan.upcoming().next() } else { None };
        let next_check = next.map(|time| time.instant().min(now.plus(MAX_CHECK_INTERVAL)));
        Ok(ScheduleRow {
            name: name.to_owned(),
            saga: plan.declared.saga.clone(),
            due: if plan.has_work() && waits_for.is_none() { Some(now) } else { next_check },
            waits_for,
            plan: serde_json::to_string(plan).map_err(|error| refusal(name, error))?,
        })
    }

    /// Logs and counts skipped occurrences. Call it after the row is stored.
    pub(crate) fn report(&self, name: &str) {
        if self.has_skipped {
            metrics::counter!("saga_schedule_skips_total", "saga" => self.plan.declared.saga.clone()).increment(1);
            warn!(schedule = name, times = self.plan.skipped, "occurrences of a schedule were skipped");
        }
    }
}

/// Returns the compare-and-swap write that replaces `before` with `row`.
pub(crate) fn replace(name: &str, before: Option<ScheduleRow>, row: Option<ScheduleRow>) -> ScheduleWrite {
    let expected = before.map(|before| before.plan);
    ScheduleWrite { name: name.to_owned(), expected, row, starts: Vec::new(), record: None }
}
