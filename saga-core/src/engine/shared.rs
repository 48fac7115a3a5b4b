//! What all runs of one engine share: the store, the writer, the clock, the leases, and the wish to stop.

use super::claims::Claims;
use super::completion::{Completion, CompletionWaiters};
use super::leases::{HeldLease, HeldLeases, StoreClock};
use super::random::Random;
use super::registry::Registry;
use super::seal::Seal;
use super::skipped::Skipping;
use super::slots::Slots;
use super::suspects::Suspects;
use super::unsent::Unsent;
use super::writer::Writer;
use crate::decide::RunSummary;
use crate::journal::{Reason, Run};
use crate::run::RunId;
use crate::saga::cut;
use crate::store::{DefinitionRow, PausedRow, SetAside, Store, TenantLimits, WorkerId};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::{Notify, SetOnce};
use tokio::time::Instant;

/// How long a run that cannot be read rests before it is tried again, in case it was repaired.
const ASIDE: Duration = Duration::from_secs(30);

/// The settings of a worker. The defaults suit a service with one process.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Settings {
    /// The name of the worker, for people. Each start adds a unique ID to it.
    pub name: String,
    /// How long the worker keeps a run without renewing its lease. After a crash, another worker takes over its runs after at most this
    /// time and one `poll`.
    pub lease: Duration,
    /// How often the worker renews its leases: at most half of `lease`.
    pub renew: Duration,
    /// How often the worker looks for due runs in the store. It learns at once of those that become due in its own process.
    pub poll: Duration,
    /// How many runs the worker works on at once. If you start runs on this engine and the number is 8 or more, it keeps one place in eight for
    /// them, so that a new run does not wait behind all due ones.
    pub concurrency: usize,
    /// How many runs of one tenant all workers of the store together work on at once. By default there is no limit.
    pub tenants: TenantLimits,
    /// How long a run may be due while no running worker has its saga. Then the run is quarantined, and a review asks its owner. Set it longer
    /// than a deployment takes.
    pub missing_after: Duration,
    /// How long a notifier may take for one notice. After a failure or a crash, the engine tries again after this time, which doubles with
    /// each try up to an hour.
    pub notify_within: Duration,
    /// How many bytes of resting runs the worker keeps in memory, so that it need not read their journals again when they go on.
    pub keep_in_memory: usize,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            name: "worker".to_owned(),
            lease: Duration::from_secs(15),
            renew: Duration::from_secs(2),
            poll: Duration::from_millis(200),
            concurrency: 128,
            tenants: TenantLimits::none(),
            missing_after: Duration::from_secs(60),
            notify_within: Duration::from_secs(30),
            keep_in_memory: 64 << 20,
        }
    }
}

/// Set when a stop was asked for: until when attempts may take. Before that, to ask takes no lock.
pub(crate) type Stopping = SetOnce<Mutex<Instant>>;

pub(crate) struct Shared<P> {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) writer: Writer,
    pub(crate) environment: Arc<P>,
    pub(crate) registry: Registry<P>,
    pub(crate) worker: WorkerId,
    pub(crate) settings: Settings,
    pub(crate) clock: StoreClock,
    pub(crate) leases: Arc<HeldLeases>,
    pub(crate) stopping: Stopping,
    /// Something may be due: a run was created, or an item arrived.
    pub(crate) due: Arc<Notify>,
    pub(crate) completions: Arc<CompletionWaiters>,
    /// Somebody is to be told of a review.
    pub(crate) asked: Notify,
    pub(crate) seal: Seal,
    pub(crate) random: Random,
    pub(crate) slots: Arc<Slots>,
    pub(crate) suspects: Suspects,
    pub(crate) unsent: Unsent,
    pub(crate) skipping: Skipping,
    /// Whether the last renewal of the leases was answered in time.
    pub(crate) renews: AtomicBool,
    pub(crate) paused: Paused,
    pub(crate) claims: Claims,
}

/// The sagas whose runs are not to be taken up, as the store had them a moment ago.
#[derive(Debug, Default)]
pub(crate) struct Paused(Mutex<Vec<PausedRow>>);

impl Paused {
    /// Says whether there are fewer than before.
    pub(crate) fn see(&self, rows: Vec<PausedRow>) -> bool {
        let mut paused = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let fewer = rows.len() < paused.len();
        *paused = rows;
        fewer
    }

    pub(crate) fn has(&self, definition: &DefinitionRow) -> bool {
        let is = |paused: &PausedRow| (&paused.saga, paused.version) == (&definition.saga, definition.version);
        self.0.lock().unwrap_or_else(PoisonError::into_inner).iter().any(is)
    }
}

impl<P: Send + Sync + 'static> Shared<P> {
    pub(crate) fn is_stopping(&self) -> bool {
        self.grace().is_some()
    }

    /// Whether this worker can renew leases. While it cannot, it takes no run: it would lose it again, and what it had sent would be sent once more.
    pub(crate) fn can_renew(&self) -> bool {
        self.renews.load(Ordering::Acquire)
    }

    /// Ends when a stop was asked for.
    pub(crate) async fn stop_asked(&self) {
        self.stopping.wait().await;
    }

    /// Until when attempts may take, if a stop was asked for.
    pub(crate) fn grace(&self) -> Option<Instant> {
        self.stopping.get().map(|until| *until.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Asks for a stop. A later call replaces the time.
    pub(crate) fn stop(&self, until: Instant) {
        if let (Err(_), Some(before)) = (self.stopping.set(Mutex::new(until)), self.stopping.get()) {
            *before.lock().unwrap_or_else(PoisonError::into_inner) = until;
        }
        self.leases.say();
    }

    /// A number between 0 and 1 for jitter.
    pub(crate) fn jitter(&self) -> f64 {
        self.random.jitter()
    }

    /// The end of a run is durable.
    pub(crate) fn ended(&self, run: &Run, lease: &HeldLease) {
        let RunSummary { state, error, .. } = RunSummary::of(run);
        metrics::counter!("saga_runs_ended_total", "saga" => run.saga.clone(), "state" => state.name()).increment(1);
        tracing::info!(run = %run.id, saga = run.saga, state = state.name(), "run ended");
        // First: whoever asks from now on looks into the store, and does not wait for what was told already.
        self.leases.remove(run.id, lease);
        self.completions.ended(run.id, run.ended().map(|end| Completion { end: end.clone(), error }));
    }

    /// The owner of a run that was quarantined is asked.
    pub(crate) fn asked_aside(&self, run: RunId, reason: Reason) {
        metrics::counter!("saga_quarantined_total", "reason" => reason.name()).increment(1);
        tracing::warn!(%run, reason = reason.name(), "the run is quarantined: a person must decide");
        super::aloud::waits_for("a person", run, reason.name());
        self.asked.notify_one();
    }

    /// Quarantines a run; the rest goes on.
    pub(crate) async fn quarantine(&self, run: RunId, fence: Option<u64>, reason: Reason, cause: String) {
        // Kept from 0.1.0: alerts look for these words.
        tracing::error!(%run, reason = reason.name(), cause, "run set aside");
        let retry_in = if reason == Reason::CrashLoop { ASIDE * 120 } else { ASIDE };
        let aside = SetAside { run, fence, reason, cause: cut(&cause) };
        match self.store.quarantine(aside, retry_in).await {
            Ok(Ok(())) => self.asked_aside(run, reason),
            Ok(Err(refused)) => tracing::warn!(%run, %refused, "could not quarantine the run"),
            Err(error) => tracing::warn!(%run, %error, "could not quarantine the run"),
        }
    }
}
