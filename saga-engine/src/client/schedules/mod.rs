//! Declares and changes schedules. Workers start their runs: see `worker/schedules.rs`.

pub mod status;
pub mod stored;

pub use self::status::ScheduleStatus;

use self::stored::{LoadedSchedule, existing, find, refusal, replace, running_versions, table};
use super::Client;
use super::error::ClientError;
use super::start::UntypedStart;
use crate::authoring::{SagaType, Start};
use saga_model::exchange::EncodeError;
use saga_model::run::{RunId, Timestamp};
use saga_model::schedule::plan::{Declaration, Plan};
use saga_model::schedule::{Cron, Missed, Overlap, ScheduleAction};
use saga_store::audit::AuditRecord;
use saga_store::{Refused, ScheduleRow, ScheduleWrite, limits};
use std::pin::Pin;
use std::time::Duration;

/// A run's key is the name and a time.
const LONGEST_NAME: usize = 200;

impl Client {
    /// Declares a schedule: `client.schedule("settle", NIGHTLY, settle_day(ScheduledTime::EACH)).await`.
    ///
    /// The store keeps it until somebody deletes it. A second declaration with the same name replaces the first, and keeps its backlog and its pause. So
    /// every worker can declare its schedules when it starts.
    ///
    /// During a rollout, the declaration of an older version of the saga changes nothing, and logs a warning: see
    /// [`NewSchedule::rollback`].
    pub fn schedule<S: SagaType>(&self, name: impl Into<String>, cron: Cron, start: Start<S>) -> NewSchedule {
        self.untyped_schedule(name.into(), cron, UntypedStart::of(start))
    }

    #[doc(hidden)]
    pub fn untyped_schedule(&self, name: String, cron: Cron, start: UntypedStart) -> NewSchedule {
        let declared = || {
            if name.len() > LONGEST_NAME || limits::name("", &name).is_err() {
                return Err(Refused::BadText { what: "the name of a schedule", limit: LONGEST_NAME }.into());
            }
            let mut inputs = start.inputs?;
            let any_time = cron.validated_calendar().map_err(|error| refusal(&name, error))?.time(Timestamp(0));
            (start.can_begin)(RunId::fresh(), &any_time.put_into(&inputs))?;
            self.encoding().encode("the input", &mut inputs).map_err(EncodeError::Whole)?;
            Ok(Declaration::new(start.saga.name, start.saga.version, inputs, cron))
        };
        NewSchedule { declared: declared(), schedule: Schedule { client: self.clone(), name }, is_rollback: false }
    }

    /// Finds the schedule with this name.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn find_schedule(&self, name: &str) -> Result<Option<Schedule>, ClientError> {
        Ok(find(&*self.store, name).await?.map(|row| Schedule { client: self.clone(), name: row.name }))
    }

    /// The schedule after an action, which is not stored yet.
    #[doc(hidden)]
    pub async fn preview_schedule_action(
        &self,
        row: &ScheduleRow,
        action: ScheduleAction,
        (by, why): (&str, &str),
        now: Timestamp,
    ) -> Result<Option<LoadedSchedule>, ClientError> {
        // Also one that cannot be read.
        if action == ScheduleAction::Delete {
            return Ok(None);
        }
        let loaded = LoadedSchedule::of(&*self.store, row, now).await?;
        let plan = loaded.plan.after(action, by, why, now).map_err(|why| refusal(&row.name, why))?;
        Ok(plan.map(|plan| LoadedSchedule { plan, ..loaded }))
    }

    #[doc(hidden)]
    pub async fn change_schedule(
        &self,
        name: &str,
        action: ScheduleAction,
        who: (&str, &str),
        record: Option<AuditRecord>,
    ) -> Result<Timestamp, ClientError> {
        // Read once: if a write is repeated, "run now" keeps its key.
        let now = self.store.now().await?;
        loop {
            let before = existing(&*self.store, name).await?;
            let after = self.preview_schedule_action(&before, action, who, now).await?;
            let row = after.as_ref().map(|after| after.row(name, now)).transpose()?;
            let write = ScheduleWrite { record: record.clone(), ..replace(name, Some(before), row) };
            if table(&*self.store, name)?.write_schedule(write).await? {
                after.inspect(|after| after.report(name));
                return Ok(now);
            }
        }
    }
}

/// The declaration of a schedule, with its options. Nothing is stored until you await it.
#[must_use = "a schedule does nothing until it is awaited"]
#[derive(Debug)]
pub struct NewSchedule {
    schedule: Schedule,
    declared: Result<Declaration, ClientError>,
    is_rollback: bool,
}

impl NewSchedule {
    fn with(mut self, change: impl FnOnce(&mut Declaration)) -> Self {
        if let Ok(declared) = &mut self.declared {
            change(declared);
        }
        self
    }

    /// Sets which missed times get a run. The default is all of them.
    pub fn missed(self, missed: Missed) -> Self {
        self.with(|declared| declared.missed = missed)
    }

    /// Sets how late a worker may be before a time counts as missed. The default is a minute, the minimum a second.
    pub fn missed_after(self, late: Duration) -> Self {
        self.with(|declared| declared.missed_after = late.max(Duration::from_secs(1)))
    }

    /// Sets what happens to a time at which the last run has not ended. By default it waits.
    pub fn overlap(self, overlap: Overlap) -> Self {
        self.with(|declared| declared.overlap = overlap)
    }

    /// Leaves out the times before this instant. Times that have passed when the schedule is made get runs only by a backfill.
    pub fn not_before(self, instant: impl Into<Timestamp>) -> Self {
        self.with(|declared| declared.from = instant.into())
    }

    /// Leaves out the times after this instant.
    pub fn not_after(self, instant: impl Into<Timestamp>) -> Self {
        self.with(|declared| declared.until = instant.into())
    }

    /// Sets the tenant of the runs. All tenants share the names of schedules, so put the tenant into the name too.
    pub fn tenant(mut self, tenant: impl Into<String>) -> Self {
        let tenant = tenant.into();
        if let Err(refused) = limits::name("a tenant", &tenant) {
            self.declared = Err(refused.into());
        }
        self.with(|declared| declared.tenant = tenant)
    }

    /// Replaces the stored declaration even if that is of a newer version of the saga. Without this, an older version
    /// replaces a newer one only after the last worker with the newer one has stopped.
    pub fn rollback(self) -> Self {
        NewSchedule { is_rollback: true, ..self }
    }

    async fn store(self) -> Result<Schedule, ClientError> {
        let (store, name, declared) = (&*self.schedule.client.store, &self.schedule.name, self.declared?);
        if declared.from > declared.until {
            return Err(refusal(name, "`not_before` is later than `not_after`"));
        }
        loop {
            let (before, now) = (find(store, name).await?, store.now().await?);
            let mut loaded = match &before {
                Some(row) => LoadedSchedule::of(store, row, now).await?,
                None => LoadedSchedule::new(Plan::new(declared.clone(), now)),
            };
            let Declaration { saga, tenant, .. } = &loaded.plan.declared;
            if (saga, tenant) != (&declared.saga, &declared.tenant) {
                return Err(refusal(
                    name,
                    "the name belongs to another saga or tenant: choose another name, or delete that schedule first",
                ));
            }
            let running = running_versions(store, &declared.saga).await?.into_iter().max();
            if !self.is_rollback && loaded.plan.outranks(declared.version, running) {
                let (kept, ignored) = (loaded.plan.declared.version, declared.version);
                tracing::warn!(schedule = name, kept, ignored, "the schedule keeps the declaration of a newer version");
                return Ok(self.schedule);
            }
            loaded.plan.declare(declared.clone(), running);
            if table(store, name)?.write_schedule(replace(name, before, Some(loaded.row(name, now)?))).await? {
                loaded.report(name);
                return Ok(self.schedule);
            }
        }
    }
}

impl IntoFuture for NewSchedule {
    type Output = Result<Schedule, ClientError>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.store())
    }
}

/// A handle to a stored schedule. Each method fails with [`ClientError::Schedule`] if somebody has deleted it.
#[derive(Debug, Clone)]
pub struct Schedule {
    client: Client,
    name: String,
}

impl Schedule {
    /// Returns its state and its next five times.
    pub async fn status(&self) -> Result<ScheduleStatus, ClientError> {
        let store = &*self.client.store;
        ScheduleStatus::of(store, existing(store, &self.name).await?, store.now().await?).await
    }

    /// The key of the run for one of its times, for [`Client::find`].
    pub fn key(&self, time: Timestamp) -> String {
        saga_model::schedule::plan::key(&self.name, time)
    }

    /// See [`ScheduleAction::Pause`].
    pub async fn pause(&self, by: &str, reason: &str) -> Result<(), ClientError> {
        self.client.change_schedule(&self.name, ScheduleAction::Pause, (by, reason), None).await.map(drop)
    }

    /// See [`ScheduleAction::Resume`].
    pub async fn resume(&self) -> Result<(), ClientError> {
        self.change(ScheduleAction::Resume).await.map(drop)
    }

    /// See [`ScheduleAction::RunNow`]. Returns the key that the run gets when a worker starts it.
    pub async fn run_now(&self) -> Result<String, ClientError> {
        self.change(ScheduleAction::RunNow).await.map(|now| self.key(now))
    }

    /// See [`ScheduleAction::Backfill`]. It fails for a period without past times, or with more than 10,000.
    pub async fn backfill(&self, from: impl Into<Timestamp>, to: impl Into<Timestamp>) -> Result<(), ClientError> {
        self.change(ScheduleAction::Backfill { from: from.into(), to: to.into() }).await.map(drop)
    }

    /// See [`ScheduleAction::Delete`].
    pub async fn delete(self) -> Result<(), ClientError> {
        self.change(ScheduleAction::Delete).await.map(drop)
    }

    async fn change(&self, action: ScheduleAction) -> Result<Timestamp, ClientError> {
        self.client.change_schedule(&self.name, action, ("", ""), None).await
    }
}
