//! Declares and changes schedules. Workers start their runs: see `worker/housekeeping/schedules.rs`.

pub mod status;
pub mod stored;

pub use self::status::ScheduleStatus;

use self::stored::{LoadedSchedule, existing, find, recovery_of, refusal, replace, running_versions, table};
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

/// The longest schedule name. A run's key is the name plus a timestamp, and must fit the limit for keys.
const MAX_NAME_LEN: usize = 200;

impl Client {
    /// Declares a schedule: `client.schedule("settle", NIGHTLY, settle_day(ScheduledTime::EACH)).await`.
    ///
    /// The schedule is stored until it is deleted. Declaring the same name again replaces the declaration but keeps the
    /// backlog and any pause, so every worker can declare its schedules at startup.
    ///
    /// During a rollout, a declaration by an older version of the saga changes nothing and logs a warning. See
    /// [`NewSchedule::rollback`].
    pub fn schedule<S: SagaType>(&self, name: impl Into<String>, cron: Cron, start: Start<S>) -> NewSchedule {
        self.untyped_schedule(name.into(), cron, UntypedStart::of(start))
    }

    #[doc(hidden)]
    pub fn untyped_schedule(&self, name: String, cron: Cron, start: UntypedStart) -> NewSchedule {
        let creates_store_id = !start.skips_lookups;
        let declared = self.declaration(&name, cron, start);
        NewSchedule {
            declared,
            schedule: Schedule { client: self.clone(), name },
            is_rollback: false,
            creates_store_id,
        }
    }

    /// Validates the name, the cron expression and the input of a schedule, and encodes that input.
    fn declaration(&self, name: &str, cron: Cron, start: UntypedStart) -> Result<Declaration, ClientError> {
        if name.len() > MAX_NAME_LEN || limits::name("", name).is_err() {
            return Err(Refused::BadText { what: "the name of a schedule", limit: MAX_NAME_LEN }.into());
        }
        let start = start.on(self)?;
        let mut inputs = start.inputs?;
        let any_time = cron.validated_calendar().map_err(|error| refusal(name, error))?.time(Timestamp(0));
        for why in cron.warnings() {
            warn!(schedule = name, why, "the schedule may run at other times than intended");
        }
        // Each run gets its scheduled time in the input. Check with any time that the saga can read the result.
        (start.can_begin)(RunId::fresh(), &any_time.put_into(&inputs))?;
        self.encoding().encode("the input", &mut inputs).map_err(EncodeError::Whole)?;
        Ok(Declaration::new(start.saga.name, start.saga.version, inputs, cron))
    }

    /// Finds the schedule with this name.
    pub async fn find_schedule(&self, name: &str) -> Result<Option<Schedule>, ClientError> {
        Ok(find(&*self.store, name).await?.map(|row| Schedule { client: self.clone(), name: row.name }))
    }

    /// Returns the schedule as it would be after `action`, without storing it.
    #[doc(hidden)]
    pub async fn preview_schedule_action(
        &self,
        row: &ScheduleRow,
        action: ScheduleAction,
        (by, reason): (&str, &str),
        now: Timestamp,
    ) -> Result<Option<LoadedSchedule>, ClientError> {
        // Even an unreadable schedule can be deleted.
        if action == ScheduleAction::Delete {
            return Ok(None);
        }
        let loaded = LoadedSchedule::of(&*self.store, row, now).await?;
        let recovery = match action {
            ScheduleAction::Backfill { .. } => recovery_of(&*self.store, &row.name).await?,
            _ => None,
        };
        let plan =
            loaded.plan.after(action, by, reason, now, recovery.as_ref()).map_err(|error| refusal(&row.name, error))?;
        Ok(plan.map(|plan| LoadedSchedule { plan, ..loaded }))
    }

    #[doc(hidden)]
    pub async fn change_schedule(
        &self,
        name: &str,
        action: ScheduleAction,
        by_and_reason: (&str, &str),
        record: Option<AuditRecord>,
    ) -> Result<Timestamp, ClientError> {
        // Read the clock once, so that "run now" keeps its key if the write is retried.
        let now = self.store.now().await?;
        loop {
            let before = existing(&*self.store, name).await?;
            let after = self.preview_schedule_action(&before, action, by_and_reason, now).await?;
            let row = after.as_ref().map(|after| after.row(name, now)).transpose()?;
            let write = ScheduleWrite { record: record.clone(), ..replace(name, Some(before), row) };
            if table(&*self.store, name)?.write_schedule(write).await? {
                if let Some(after) = after {
                    after.report(name);
                }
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
    creates_store_id: bool,
}

impl NewSchedule {
    fn with(mut self, change: impl FnOnce(&mut Declaration)) -> Self {
        if let Ok(declared) = &mut self.declared {
            change(declared);
        }
        self
    }

    /// Sets which missed occurrences get a run. By default, all do.
    pub fn missed(self, missed: Missed) -> Self {
        self.with(|declared| declared.missed = missed)
    }

    /// Sets how late an occurrence may start before it counts as missed. Defaults to a minute; at least a second.
    pub fn missed_after(self, late: Duration) -> Self {
        self.with(|declared| declared.missed_after = late.max(Duration::from_secs(1)))
    }

    /// Sets what happens to an occurrence while the previous run is still open. By default, it waits.
    pub fn overlap(self, overlap: Overlap) -> Self {
        self.with(|declared| declared.overlap = overlap)
    }

    /// Skips occurrences before `instant`. Even so, occurrences before the schedule's creation run only in a backfill.
    pub fn not_before(self, instant: impl Into<Timestamp>) -> Self {
        self.with(|declared| declared.from = instant.into())
    }

    /// Skips occurrences after `instant`.
    pub fn not_after(self, instant: impl Into<Timestamp>) -> Self {
        self.with(|declared| declared.until = instant.into())
    }

    /// Sets the tenant of the runs. Schedule names are shared by all tenants, so include the tenant in the name too.
    pub fn tenant(mut self, tenant: impl Into<String>) -> Self {
        let tenant = tenant.into();
        if let Err(refused) = limits::name("a tenant", &tenant) {
            self.declared = Err(refused.into());
        }
        self.with(|declared| declared.tenant = tenant)
    }

    /// Replaces the stored declaration even if it is for a newer version of the saga.
    ///
    /// By default, an older version's declaration is ignored until workers ran the newer version and have all stopped.
    pub fn rollback(self) -> Self {
        NewSchedule { is_rollback: true, ..self }
    }

    async fn store(self) -> Result<Schedule, ClientError> {
        let store = &*self.schedule.client.store;
        let name = &self.schedule.name;
        let declared = self.declared?;
        if declared.from > declared.until {
            return Err(refusal(name, "`not_before` is later than `not_after`"));
        }
        // The IDs of the runs depend on the store's, so any backup with the schedule needs it. A client's database role
        // may not be allowed to write registers.
        if self.creates_store_id
            && let Some(registers) = store.registers()
            && let Err(error) = saga_store::registers::store_id(registers).await
        {
            warn!(schedule = name, %error, "could not read or create the ID of the store; a worker does that later");
        }
        loop {
            let before = find(store, name).await?;
            let now = store.now().await?;
            let mut loaded = match &before {
                Some(row) => LoadedSchedule::of(store, row, now).await?,
                None => LoadedSchedule { plan: Plan::new(declared.clone(), now), open: None, has_skipped: false },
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
                let kept = loaded.plan.declared.version;
                let ignored = declared.version;
                warn!(schedule = name, kept, ignored, "the schedule keeps the declaration of a newer version");
                return Ok(self.schedule);
            }
            loaded.plan.declare(declared.clone(), running);
            let schedules = table(store, name)?;
            let write = replace(name, before, Some(loaded.row(name, now)?));
            // The write is a compare-and-swap. If another process has changed the schedule meanwhile, start again.
            if schedules.write_schedule(write).await? {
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

/// A handle to a stored schedule. Its methods fail with [`ClientError::Schedule`] if the schedule was deleted.
#[derive(Debug, Clone)]
pub struct Schedule {
    client: Client,
    name: String,
}

impl Schedule {
    /// Returns the schedule's state and its next five occurrences.
    pub async fn status(&self) -> Result<ScheduleStatus, ClientError> {
        let store = &*self.client.store;
        ScheduleStatus::of(store, existing(store, &self.name).await?, store.now().await?).await
    }

    /// Returns the key of the run for the occurrence at `time`, for use with [`Client::find`].
    pub fn key(&self, time: Timestamp) -> String {
        saga_model::schedule::plan::key(&self.name, time)
    }

    /// Pauses the schedule. See [`ScheduleAction::Pause`].
    pub async fn pause(&self, by: &str, reason: &str) -> Result<(), ClientError> {
        self.client.change_schedule(&self.name, ScheduleAction::Pause, (by, reason), None).await.map(drop)
    }

    /// Resumes the schedule. See [`ScheduleAction::Resume`].
    pub async fn resume(&self) -> Result<(), ClientError> {
        self.change(ScheduleAction::Resume).await.map(drop)
    }

    /// Requests an extra run, and returns the key that it gets when a worker starts it. See [`ScheduleAction::RunNow`].
    pub async fn run_now(&self) -> Result<String, ClientError> {
        self.change(ScheduleAction::RunNow).await.map(|now| self.key(now))
    }

    /// Requests runs for past occurrences. See [`ScheduleAction::Backfill`].
    ///
    /// Fails if the period has no past occurrences, or more than 10,000.
    pub async fn backfill(&self, from: impl Into<Timestamp>, to: impl Into<Timestamp>) -> Result<(), ClientError> {
        self.change(ScheduleAction::Backfill { from: from.into(), to: to.into() }).await.map(drop)
    }

    /// Deletes the schedule. See [`ScheduleAction::Delete`].
    pub async fn delete(self) -> Result<(), ClientError> {
        self.change(ScheduleAction::Delete).await.map(drop)
    }

    async fn change(&self, action: ScheduleAction) -> Result<Timestamp, ClientError> {
        self.client.change_schedule(&self.name, action, ("", ""), None).await
    }
}
