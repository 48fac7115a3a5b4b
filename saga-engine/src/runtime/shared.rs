//! What all runs of one engine share: the store, the writer, the clock, the leases, and the wish to stop.

use super::completion::{Completion, CompletionWaiters};
use super::crash_throttle::CrashThrottle;
use super::key_scans::KeyScans;
use super::leases::{HeldLease, HeldLeases, StoreClock};
use super::limit_queue::{ParkedTickets, Queue};
use super::paused_time::PausedTime;
use super::random::Random;
use super::registry::Registry;
use super::settings::Settings;
use super::slots::Slots;
use super::unsent::Unsent;
use crate::storage::encoding::Encoding;
use crate::storage::writer::Writer;
use crate::telemetry::claim_stats::ClaimStats;
use saga_model::decide::RunSummary;
use saga_model::exchange::cut;
use saga_model::journal::{Reason, Run};
use saga_model::run::RunId;
use saga_store::{DefinitionRow, PausedRow, QuarantineRequest, Store, WorkerId};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::{Notify, SetOnce};
use tokio::time::Instant;

/// How long a run that cannot be read rests before it is tried again, in case it was repaired.
const QUARANTINE_RETRY: Duration = Duration::from_secs(30);

/// Set when a stop was asked for: until when attempts may take. Before that, to ask takes no lock.
pub(crate) type Stopping = SetOnce<Mutex<Instant>>;

/// The services of one worker. Each guards its own state; the state of a run is in its driver.
pub(crate) struct Shared {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) writer: Writer,
    pub(crate) registry: Registry,
    pub(crate) worker: WorkerId,
    pub(crate) settings: Settings,
    pub(crate) clock: StoreClock,
    pub(crate) leases: Arc<HeldLeases>,
    pub(crate) stopping: Stopping,
    /// Something may be due: a run was created, or an item arrived.
    pub(crate) due: Arc<Notify>,
    pub(crate) completions: Arc<CompletionWaiters>,
    /// Somebody is to be told of a review.
    pub(crate) review_opened: Notify,
    pub(crate) encoding: Encoding,
    pub(crate) random: Random,
    pub(crate) slots: Arc<Slots>,
    pub(crate) crash_throttle: CrashThrottle,
    pub(crate) unsent: Unsent,
    pub(crate) paused_time: PausedTime,
    /// Whether the last renewal of the leases was answered in time.
    pub(crate) renews: AtomicBool,
    pub(crate) paused: PausedSagas,
    pub(crate) claims: ClaimStats,
    /// By the name of the limit.
    pub(crate) limits: BTreeMap<&'static str, Arc<Queue>>,
    pub(crate) parked_tickets: Arc<ParkedTickets>,
    pub(crate) key_scans: KeyScans,
}

/// The sagas whose runs are not to be taken up, as the store had them a moment ago.
#[derive(Debug, Default)]
pub(crate) struct PausedSagas(Mutex<Vec<PausedRow>>);

impl PausedSagas {
    /// Says whether there are fewer than before.
    pub(crate) fn replace(&self, rows: Vec<PausedRow>) -> bool {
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

impl Shared {
    pub(crate) fn is_stopping(&self) -> bool {
        self.grace().is_some()
    }

    /// Whether this worker can renew leases. While it cannot, it takes no run: it would lose it again, and what it had sent would be sent once more.
    pub(crate) fn can_renew(&self) -> bool {
        self.renews.load(Ordering::Acquire)
    }

    /// Ends when a stop was asked for.
    pub(crate) async fn stop_requested(&self) {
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
        self.leases.wake_all();
    }

    /// A number between 0 and 1 for jitter.
    pub(crate) fn jitter(&self) -> f64 {
        self.random.jitter()
    }

    /// The end of a run is durable.
    pub(crate) fn ended(&self, run: &Run, lease: &HeldLease) {
        let RunSummary { state, error, .. } = RunSummary::of(run);
        metrics::counter!("saga_runs_ended_total", "saga" => run.saga.clone(), "state" => state.name()).increment(1);
        if run.next_turn.is_some() {
            metrics::counter!("saga_runs_started_total", "saga" => run.saga.clone()).increment(1);
        }
        tracing::info!(run = %run.id, saga = run.saga, state = state.name(), "run ended");
        // First: whoever asks from now on looks into the store, and does not wait for what was told already.
        self.leases.remove(run.id, lease);
        self.completions.ended(
            run.id,
            run.ended().filter(|_| run.next_turn.is_none()).map(|end| Completion { end: end.clone(), error }),
        );
    }

    /// The owner of a run that was quarantined is asked.
    pub(crate) fn report_quarantine(&self, run: RunId, reason: Reason) {
        metrics::counter!("saga_quarantined_total", "reason" => reason.name()).increment(1);
        tracing::warn!(%run, reason = reason.name(), "the run is quarantined: a person must decide");
        crate::telemetry::terminal::print_review("a person", run, reason.name());
        self.review_opened.notify_one();
    }

    /// Quarantines a run; the rest goes on.
    pub(crate) async fn quarantine(&self, run: RunId, fence: Option<u64>, reason: Reason, cause: String) {
        // Kept from 0.1.0: alerts look for these words.
        tracing::error!(%run, reason = reason.name(), cause, "run set aside");
        let retry_in = if reason == Reason::CrashLoop { QUARANTINE_RETRY * 120 } else { QUARANTINE_RETRY };
        let aside = QuarantineRequest { run, fence, reason, cause: cut(&cause) };
        match self.store.quarantine(aside, retry_in).await {
            Ok(Ok(())) => self.report_quarantine(run, reason),
            Ok(Err(refused)) => tracing::warn!(%run, %refused, "could not quarantine the run"),
            Err(error) => tracing::warn!(%run, %error, "could not quarantine the run"),
        }
    }
}
