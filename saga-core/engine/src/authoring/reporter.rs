//! What a running attempt has reported: its progress, its checkpoint, and that it is alive.
//!
//! Reports replace each other in memory. A background task stores the latest one, so their rate does not matter.

use crate::key_forms::WrittenRegister;
use crate::sync::Mutex;
use saga_model::decide::AttemptStart;
use saga_model::payload::{Payload, PayloadError};
use saga_model::run::{RunId, Timestamp};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// The shortest time between a write and the next one that has only new progress.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// The shortest time between a write and the next one that has a new checkpoint, for which the step waits.
const CHECKPOINT_INTERVAL: Duration = Duration::from_millis(50);

/// The number of intervals in which the time of a heartbeat is measured.
const TICKS: u32 = 10;

/// The latest reports of one attempt. Its JSON is a stored format.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Report {
    /// The text of the progress, and its time.
    pub progress: Option<(String, Timestamp)>,
    /// The checkpoint, if this attempt has saved one.
    pub checkpoint: Option<Payload>,
}

/// Makes reports durable.
pub(crate) trait ReportStore: fmt::Debug + Send + Sync {
    /// Applies the codec.
    fn encode(&self, checkpoint: &mut Payload) -> Result<(), PayloadError>;

    /// Starts the task that stores each [`Reporter::next_due`].
    fn spawn_writer(&self, run: RunId, attempt: AttemptStart, reporter: Arc<Reporter>);
}

/// Where the reports of an attempt are stored.
#[derive(Debug)]
pub(crate) struct Destination {
    pub(crate) store: Arc<dyn ReportStore>,
    pub(crate) run: RunId,
    pub(crate) attempt: AttemptStart,
    /// The start of the attempt, on the store's clock and on this process's.
    pub(crate) started: (Timestamp, Instant),
}

/// The reports of one attempt. The default stores nothing, as in a unit test.
#[derive(Debug, Default)]
pub struct Reporter {
    /// The longest time for which the attempt may report nothing.
    pub heartbeat: Option<Duration>,
    /// Whether the step declares `checkpoint`.
    pub has_checkpoints: bool,
    /// The last checkpoint of earlier attempts.
    earlier: Option<Payload>,
    destination: Option<Destination>,
    /// Whether [`Reporter::save`] never returns, so that the simulator can drop the step there.
    stops_at_checkpoint: bool,
    state: Mutex<State>,
    /// Wakes the writer.
    changed: Notify,
    /// Notified when a checkpoint is durable, and when the attempt ends.
    saved: Notify,
}

#[derive(Debug, Default)]
struct State {
    report: Report,
    /// The number of reports so far.
    version: u64,
    /// The version of the latest checkpoint.
    checkpoint_version: u64,
    stored_version: u64,
    written: Option<WrittenRegister>,
    /// Whether the attempt has reported since the last tick of its heartbeat.
    has_reported: bool,
    is_ended: bool,
}

impl State {
    fn is_saving(&self) -> bool {
        self.checkpoint_version > self.stored_version
    }
}

impl Reporter {
    pub(crate) fn new(
        heartbeat: Option<Duration>,
        has_checkpoints: bool,
        earlier: Option<Payload>,
        destination: Option<Destination>,
    ) -> Reporter {
        Reporter { heartbeat, has_checkpoints, earlier, destination, ..Reporter::default() }
    }

    /// Returns a reporter that stores nothing, for an attempt that starts from this checkpoint.
    pub fn resuming(earlier: Option<Payload>) -> Reporter {
        Reporter { earlier, ..Reporter::default() }
    }

    /// Returns a reporter with which the simulator can run the attempt's function again.
    pub(super) fn detached(&self) -> Reporter {
        Reporter::resuming(self.earlier.clone())
    }

    /// Returns a reporter that stores nothing, for code that the simulator runs on another runtime. If it
    /// `stops_at_checkpoint`, the step gets no further than [`Reporter::next_checkpoint`].
    pub fn for_another_runtime(&self, stops_at_checkpoint: bool) -> Reporter {
        Reporter { stops_at_checkpoint, ..self.detached() }
    }

    /// Saves the last checkpoint of a reporter [for another runtime](Reporter::for_another_runtime), unless this attempt
    /// has ended.
    pub async fn save_checkpoint_of(self: &Arc<Self>, other: &Reporter) -> Result<(), PayloadError> {
        match other.take_results() {
            (Some(checkpoint), _) if !self.is_ended() => self.save(checkpoint).await,
            _ => Ok(()),
        }
    }

    /// Returns the last checkpoint of this attempt, or else of an earlier one.
    pub fn checkpoint(&self) -> Option<Payload> {
        self.state.lock().report.checkpoint.clone().or_else(|| self.earlier.clone())
    }

    /// Returns the text of the latest progress.
    pub fn progress(&self) -> Option<String> {
        self.state.lock().report.progress.as_ref().map(|(text, _)| text.clone())
    }

    pub(super) fn report_progress(self: &Arc<Self>, text: String) {
        let now = match &self.destination {
            Some(Destination { started: (store_time, local_time), .. }) => store_time.plus(local_time.elapsed()),
            None => Timestamp(0),
        };
        self.update(|state| state.report.progress = Some((text, now)));
    }

    /// Returns once the checkpoint is durable.
    pub(super) async fn save(self: &Arc<Self>, mut checkpoint: Payload) -> Result<(), PayloadError> {
        let Some(destination) = &self.destination else {
            self.state.lock().report.checkpoint = Some(checkpoint);
            return if self.stops_at_checkpoint { self.stop().await } else { Ok(()) };
        };
        if self.is_ended() {
            // The simulator delivers a late request by running the step again. It stops the step at this point.
            return self.stop().await;
        }
        destination.store.encode(&mut checkpoint)?;
        self.update(|state| {
            state.report.checkpoint = Some(checkpoint);
            state.checkpoint_version = state.version;
        });
        loop {
            // Register before checking the state, so that a notification in between is not missed.
            let saved = self.saved.notified();
            if !self.state.lock().is_saving() || self.is_ended() {
                return Ok(());
            }
            saved.await;
        }
    }

    /// Completes [`Reporter::next_checkpoint`], and waits to be dropped.
    async fn stop<T>(&self) -> T {
        self.saved.notify_waiters();
        std::future::pending().await
    }

    fn update(self: &Arc<Self>, change: impl FnOnce(&mut State)) {
        let mut state = self.state.lock();
        let is_first = state.version == 0;
        let was_stored = state.version == state.stored_version;
        state.version += 1;
        state.has_reported = true;
        change(&mut state);
        // A writer that already waits to store earlier progress picks this report up too. Wake it only if it is idle,
        // or if a checkpoint shortens its wait.
        if was_stored || state.is_saving() {
            self.changed.notify_one();
        }
        drop(state);
        if is_first && let Some(Destination { store, run, attempt, .. }) = &self.destination {
            store.spawn_writer(*run, *attempt, self.clone());
        }
    }

    /// Waits until a report has to be stored, and returns it with its version. Returns `None` once the attempt has ended.
    pub(crate) async fn next_due(&self, last_write: Option<Instant>) -> Option<(Report, u64)> {
        loop {
            let wake_at = {
                let state = self.state.lock();
                if state.is_ended {
                    return None;
                }
                let interval = if state.is_saving() { CHECKPOINT_INTERVAL } else { PROGRESS_INTERVAL };
                let is_outdated = state.version > state.stored_version;
                match last_write.map(|last_write| last_write + interval) {
                    _ if !is_outdated => None,
                    Some(earliest_write) if earliest_write > Instant::now() => Some(earliest_write),
                    _ => return Some((state.report.clone(), state.version)),
                }
            };
            match wake_at {
                Some(wake_at) => drop(tokio::time::timeout_at(wake_at, self.changed.notified()).await),
                None => self.changed.notified().await,
            }
        }
    }

    /// Records that the report with this version is durable.
    pub(crate) fn note_stored(&self, version: u64, written: Option<WrittenRegister>) {
        let mut state = self.state.lock();
        let was_saving = state.is_saving();
        state.stored_version = version;
        state.written = written;
        if was_saving && !state.is_saving() {
            state.has_reported = true;
            self.saved.notify_waiters();
        }
    }

    /// Completes when the attempt has reported nothing for the time of its heartbeat.
    ///
    /// An outage of the store must not time a step out, so the time in which a checkpoint is being stored does not
    /// count. An attempt is also not polled while its run commits the outcome of another branch. This therefore counts
    /// ticks, which stop during such a pause, instead of elapsed time.
    pub(crate) async fn silence(&self, heartbeat: Duration) {
        let mut silent_ticks = 0;
        while silent_ticks < TICKS {
            tokio::time::sleep(heartbeat / TICKS).await;
            let mut state = self.state.lock();
            let is_alive = std::mem::take(&mut state.has_reported) || state.is_saving();
            silent_ticks = if is_alive { 0 } else { silent_ticks + 1 };
        }
    }

    /// Completes when the next checkpoint is durable, before the step continues.
    pub async fn next_checkpoint(&self) {
        self.saved.notified().await;
    }

    /// Returns whether the engine has recorded or dropped the attempt.
    pub fn is_ended(&self) -> bool {
        self.state.lock().is_ended
    }

    /// Returns the checkpoint that this attempt has saved, and the register to remove once the journal has it.
    pub(crate) fn take_results(&self) -> (Option<Payload>, Option<WrittenRegister>) {
        let mut state = self.state.lock();
        (state.report.checkpoint.clone(), state.written.take())
    }
}

/// The driver's reference to a reporter. Dropping it ends the attempt's reports.
#[derive(Debug, Default)]
pub(crate) struct ReporterGuard(pub(crate) Arc<Reporter>);

impl Drop for ReporterGuard {
    fn drop(&mut self) {
        self.0.state.lock().is_ended = true;
        self.0.changed.notify_one();
        self.0.saved.notify_waiters();
    }
}
