//! The state that all runs of one engine share: the store, the writer, the clock, the leases and the stop signal.

use super::breakers::Breakers;
use super::completion::{Completion, CompletionWaiters, Ending};
use super::crash_throttle::CrashThrottle;
use super::hooks::AnyHook;
use super::incidents::LocalIncidents;
use super::key_scans::ExclusiveKeyScans;
use super::leases::{HeldLease, HeldLeases, StoreClock};
use super::limits::Limits;
use super::losses::Losses;
use super::paused_time::PausedTime;
use super::profile::Profile;
use super::random::Random;
use super::registry::Registry;
use super::settings::Settings;
use super::slots::Slots;
use super::unsent::Unsent;
use super::vitals::Vitals;
use crate::encoding::Encoding;
use crate::key_forms::{WorkerForms, WriteAhead};
use crate::logging::RecentWarnings;
use crate::storage::progress::ProgressRegisters;
use crate::storage::writer::Writer;
use crate::sync::Mutex;
use crate::telemetry::claim_stats::ClaimStats;
use crate::telemetry::run_log::Explanation;
use saga_model::contract::Defaults;
use saga_model::decide::RunSummary;
use saga_model::definition::Definition;
use saga_model::exchange::cut;
use saga_model::journal::{Reason, Run};
use saga_model::run::RunId;
use saga_store::metrics;
use saga_store::{Capability, DefinitionRow, PausedRow, QuarantineRequest, Store, StoreError, WorkerId, registers};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::{Notify, OnceCell, SetOnce};
use tokio::time::Instant;
use uuid::Uuid;

/// How long a quarantined run waits before it is tried again, in case it was repaired.
const QUARANTINE_RETRY: Duration = Duration::from_secs(30);

/// Replaces [`QUARANTINE_RETRY`] for a run in a crash loop.
const CRASH_LOOP_RETRY: Duration = Duration::from_secs(3_600);

/// The services of one worker. Each guards its own state; the state of a run is in its driver.
pub(crate) struct Shared {
    pub(crate) store: Arc<dyn Store>,
    /// See [`Shared::load_store_id`].
    pub(crate) store_id: OnceCell<Uuid>,
    pub(crate) writer: Writer,
    pub(crate) registry: Registry,
    pub(crate) worker: WorkerId,
    pub(crate) settings: Settings,
    pub(crate) profile: Profile,
    pub(crate) clock: StoreClock,
    pub(crate) leases: Arc<HeldLeases>,
    /// Holds the end of the grace period once a stop is requested. Until then, checking it takes no lock.
    pub(crate) stopping: SetOnce<Mutex<Instant>>,
    /// The length of the budget, if the worker belongs to an invocation of `run_due`.
    pub(crate) budget: OnceLock<Duration>,
    /// Notified when a run may be due, because it was created or an inbox item arrived.
    pub(crate) due: Arc<Notify>,
    pub(crate) completions: Arc<CompletionWaiters>,
    /// Notified when the owner of a review needs a notification.
    pub(crate) review_opened: Notify,
    pub(crate) encoding: Encoding,
    /// The hooks around each attempt, outermost first.
    pub(crate) hooks: Vec<Arc<dyn AnyHook>>,
    pub(crate) random: Random,
    pub(crate) slots: Arc<Slots>,
    pub(crate) crash_throttle: CrashThrottle,
    pub(crate) unsent: Unsent,
    pub(crate) paused_time: PausedTime,
    /// Whether the last lease renewal succeeded in time.
    pub(crate) renews: AtomicBool,
    /// A recent count of the live workers that have all of this worker's definitions, including itself.
    pub(crate) peers: AtomicUsize,
    pub(crate) paused: PausedSagas,
    pub(crate) losses: Losses,
    pub(crate) claims: ClaimStats,
    pub(crate) limits: Limits,
    pub(crate) breakers: Breakers,
    pub(crate) incidents: LocalIncidents,
    pub(crate) key_scans: ExclusiveKeyScans,
    /// `None` without [`Profile::remembers_key_forms`].
    pub(crate) key_forms: Option<Arc<WorkerForms>>,
    pub(crate) write_ahead: WriteAhead,
    pub(crate) progress: Arc<ProgressRegisters>,
    pub(crate) vitals: Vitals,
    pub(crate) warnings: RecentWarnings,
}

/// A recent copy of the store's list of paused sagas, whose runs a worker must not take.
#[derive(Debug, Default)]
pub(crate) struct PausedSagas(Mutex<Vec<PausedRow>>);

impl PausedSagas {
    /// Replaces the list, and returns whether it has shrunk.
    pub(crate) fn replace(&self, rows: Vec<PausedRow>) -> bool {
        let mut paused = self.0.lock();
        let fewer = rows.len() < paused.len();
        *paused = rows;
        fewer
    }

    pub(crate) fn has(&self, definition: &DefinitionRow) -> bool {
        self.0.lock().iter().any(|paused| paused.covers(definition))
    }

    pub(crate) fn rows(&self) -> Vec<PausedRow> {
        self.0.lock().clone()
    }
}

impl Shared {
    /// Returns the ID of the store, and creates it if it is missing. Returns `None` in a simulation, and for a custom
    /// store without registers.
    pub(crate) async fn load_store_id(&self) -> Result<Option<Uuid>, StoreError> {
        if !self.random.derives_ids() {
            return Ok(None);
        }
        let Some(store) = self.store.registers() else { return Ok(None) };
        if !self.store_id.initialized() && !self.store.supports(Capability::Registers).await? {
            return Ok(None);
        }
        Ok(Some(*self.store_id.get_or_try_init(|| registers::store_id(store)).await?))
    }

    /// Returns the names of the other live workers that have registered a matching definition.
    pub(crate) async fn other_workers(
        &self,
        matches: impl Fn(&DefinitionRow) -> bool,
    ) -> Result<Vec<String>, StoreError> {
        let workers = self.store.workers().await?;
        let now = self.clock.now();
        let mut names = Vec::new();
        for row in workers {
            let is_other_live_worker = row.worker != self.worker && row.until > now;
            if is_other_live_worker && row.definitions.iter().any(&matches) {
                names.push(row.worker.0);
            }
        }
        Ok(names)
    }

    /// Returns whether a step that keeps failing starts an incident.
    pub(crate) fn reports_failing_steps(&self) -> bool {
        self.registry.retries.version() >= Defaults::V1 && self.profile.reports_failing_steps
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.grace().is_some()
    }

    /// Returns whether this worker can renew leases. If it cannot, it takes no runs: it would lose them, and their
    /// attempts would be repeated.
    pub(crate) fn can_renew(&self) -> bool {
        self.renews.load(Ordering::Acquire)
    }

    pub(crate) async fn stop_requested(&self) {
        self.stopping.wait().await;
    }

    /// Returns the end of the grace period, if a stop was requested.
    pub(crate) fn grace(&self) -> Option<Instant> {
        self.stopping.get().map(|until| *until.lock())
    }

    /// Requests a stop. A later call replaces the end of the grace period.
    pub(crate) fn stop(&self, until: Instant) {
        let was_stopping = self.stopping.set(Mutex::new(until)).is_err();
        if was_stopping && let Some(before) = self.stopping.get() {
            *before.lock() = until;
        }
        self.leases.wake_all();
    }

    /// Reports a run's end and wakes its waiters. Call it once the end is durable.
    pub(crate) fn ended(&self, run: &Run, definition: &Definition, lease: &HeldLease) {
        let RunSummary { state, error, .. } = RunSummary::of(run);
        metrics::counter!("saga_runs_ended_total", "saga" => definition.name, "state" => state.name()).increment(1);
        if run.next_turn.is_some() {
            metrics::counter!("saga_runs_started_total", "saga" => definition.name).increment(1);
        }
        let Explanation { cause, reason } = Explanation::of(run, definition);
        let parent = run.parent.as_ref().map(|parent| tracing::field::display(parent.run));
        info!(run = %run.id, saga = run.saga, state = state.name(), parent, cause, reason, "run ended");
        // Remove the lease first, so that a later waiter reads the store instead of waiting for a past announcement.
        self.leases.remove(run.id, lease);
        let end = if run.next_turn.is_none() { run.ended() } else { None };
        self.completions.ended(run.id, end.map(|end| Ending::Local(Completion { end: end.clone(), error })));
    }

    /// Counts and logs a quarantine, and triggers the notification of the run's owner.
    pub(crate) fn report_quarantine(&self, run: RunId, reason: Reason) {
        metrics::counter!("saga_quarantined_total", "reason" => reason.name()).increment(1);
        warn!(%run, reason = reason.name(), "the run is quarantined: a person must decide");
        crate::telemetry::terminal::print_review("a person", run, reason.name());
        self.review_opened.notify_one();
    }

    pub(crate) async fn quarantine(&self, run: RunId, fence: Option<u64>, reason: Reason, cause: String) {
        // Users' alerts match this message, so it must not change.
        error!(%run, reason = reason.name(), cause, "run set aside");
        let retry_in = if reason == Reason::CrashLoop { CRASH_LOOP_RETRY } else { QUARANTINE_RETRY };
        let request = QuarantineRequest { run, fence, reason, cause: cut(&cause) };
        match self.store.quarantine(request, retry_in).await {
            Ok(Ok(())) => self.report_quarantine(run, reason),
            Ok(Err(refused)) => warn!(%run, %refused, "could not quarantine the run"),
            Err(error) => warn!(%run, %error, "could not quarantine the run"),
        }
    }
}
