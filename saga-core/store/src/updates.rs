//! Notifications that wake clients who wait for a run. They are hints, and affect only latency.

use super::writes::{Append, InboxKind, RelatedWrite, Write};
use saga_model::run::RunId;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{broadcast, watch};
use tokio::time::Instant;

/// The number of notifications buffered per listener. After an overflow, a listener treats every run as changed.
const CAPACITY: usize = 64;

/// A channel on which a store announces that runs have ended, answered a request or opened a review. Clones share the
/// channel.
#[derive(Debug, Clone)]
pub struct RunUpdates {
    sender: broadcast::Sender<Heard>,
    is_in_process: bool,
}

/// A notification that some runs may have changed.
#[derive(Debug, Clone)]
pub struct Heard(Option<Arc<[RunId]>>);

/// A subscription that receives the notifications sent after its creation.
#[derive(Debug)]
pub struct Listener(broadcast::Receiver<Heard>);

impl Default for RunUpdates {
    fn default() -> RunUpdates {
        RunUpdates { sender: broadcast::Sender::new(CAPACITY), is_in_process: false }
    }
}

impl RunUpdates {
    /// Creates a channel for a database that cannot notify other processes. Waiting clients hear at once of this
    /// process's commits, and poll for the others as often as they do without a channel.
    pub fn in_process() -> RunUpdates {
        RunUpdates { is_in_process: true, ..RunUpdates::default() }
    }

    /// Returns whether the channel announces only the commits of this process.
    #[doc(hidden)]
    pub fn is_in_process(&self) -> bool {
        self.is_in_process
    }

    /// Announces that these runs have changed. Call it after the commit.
    pub fn tell(&self, runs: &[RunId]) {
        if !runs.is_empty() && self.sender.receiver_count() > 0 {
            // Sending fails only if no listener is left.
            let _ = self.sender.send(Heard(Some(runs.into())));
        }
    }

    /// Announces that any run may have changed.
    pub fn tell_of_all(&self) {
        let _ = self.sender.send(Heard(None));
    }

    /// Subscribes to the channel.
    pub fn listen(&self) -> Listener {
        Listener(self.sender.subscribe())
    }

    /// Returns the runs to announce after committing these writes.
    pub fn among(writes: &[Write]) -> Vec<RunId> {
        writes.iter().filter_map(updated_run).collect()
    }
}

pub(crate) fn updated_run(write: &Write) -> Option<RunId> {
    match write {
        Write::Append(append) if wakes_clients(append) => Some(append.run),
        Write::Post(post) if matches!(post.kind, InboxKind::Aside(_)) => Some(post.run),
        Write::Append(_) | Write::Post(_) | Write::Create(_) => None,
    }
}

fn wakes_clients(append: &Append) -> bool {
    let settles_a_request =
        |kind: &str| matches!(kind, "request_answered" | "branches_lost" | "unwind_started" | "went_back" | "held");
    append.head.state.is_terminal()
        || !append.reviews.is_empty()
        || append.entries.iter().any(|entry| settles_a_request(entry.kind))
}

impl Listener {
    /// Waits for the next notification. Never completes once the store has been dropped.
    pub async fn next(&mut self) -> Heard {
        match self.0.recv().await {
            Ok(update) => update,
            Err(broadcast::error::RecvError::Lagged(_)) => Heard(None),
            Err(broadcast::error::RecvError::Closed) => std::future::pending().await,
        }
    }
}

impl Heard {
    /// Returns the affected runs, or `None` if any run may be affected.
    pub fn runs(&self) -> Option<&[RunId]> {
        self.0.as_deref()
    }

    /// Returns whether this run may be affected.
    pub fn concerns(&self, run: RunId) -> bool {
        self.runs().is_none_or(|runs| runs.contains(&run))
    }
}

/// Wakes this process's waiting clients and idle workers, and selects the updates that other processes should hear of.
///
/// If this process has just started a run and executes it too, its waiter is almost always here. Any other waiter polls
/// often at first. A worker with only such runs therefore sends no notifications.
#[derive(Debug, Default)]
pub struct Wakeups {
    /// The channel for waiting clients.
    pub updates: RunUpdates,
    due: watch::Sender<()>,
    /// The runs that this process has started within [`YOUNG`], oldest first.
    young: Mutex<VecDeque<(Instant, RunId)>>,
}

/// The age up to which a run is young.
const YOUNG: Duration = Duration::from_millis(100);

impl Wakeups {
    /// Wakes this process's idle workers.
    pub fn notify_due(&self) {
        self.due.send_replace(());
    }

    /// Resolves at the first notification of due runs after this call.
    pub fn wait_for_due(&self) -> impl Future<Output = ()> + Send + '_ {
        let mut signal = self.due.subscribe();
        async move {
            // The sender lives in `self`: this cannot fail.
            let _ = signal.changed().await;
        }
    }

    /// Records the runs that this write starts, including children.
    pub(crate) fn record_starts(&self, write: &Write) {
        match write {
            Write::Create(new) => self.record_start(new.run),
            Write::Append(append) => {
                for related in &append.relatives {
                    if let RelatedWrite::Begin(new) = related {
                        self.record_start(new.run);
                    }
                }
            }
            Write::Post(_) => {}
        }
    }

    fn record_start(&self, run: RunId) {
        let now = Instant::now();
        self.young_runs(now).push_back((now, run));
    }

    /// Announces updated runs in this process, and returns those that another process may be waiting for.
    pub fn notify_updated(&self, runs: &[RunId]) -> Vec<RunId> {
        self.updates.tell(runs);
        let young = self.young_runs(Instant::now());
        let is_young = |run: &RunId| young.iter().rev().any(|(_, started)| started == run);
        runs.iter().copied().filter(|run| !is_young(run)).collect()
    }

    fn young_runs(&self, now: Instant) -> MutexGuard<'_, VecDeque<(Instant, RunId)>> {
        let mut young = self.young.lock().unwrap_or_else(PoisonError::into_inner);
        while young.pop_front_if(|(started, _)| *started + YOUNG <= now).is_some() {}
        young
    }
}
