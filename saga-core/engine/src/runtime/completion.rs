//! Wakes the tasks in this process that wait for a run to end.
//!
//! A local driver announces the end of its run. For all other runs, one waiter polls the store on behalf of all
//! waiters. When that waiter's own run ends, another waiter takes over the polling.

use super::polling::{FIRST_INTERVAL, StorePoller, WakeupPacer};
use crate::sync::Mutex;
use saga_model::journal::End;
use saga_model::run::{RunId, RunMap};
use saga_store::{Heard, Store, StoreError, StoredEntry, is_time_paused};
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

/// The poll interval may grow at least to this when tokio's time is paused. Sleeps are then free, but polls are not.
const MAX_INTERVAL_WHEN_PAUSED: Duration = Duration::from_secs(600);

/// After an update that names no runs, all of them are polled. The next such poll waits this long for each run.
const PAUSE_PER_RUN: Duration = Duration::from_micros(10);

/// How long a new waiter relies on the shared poll for its first check, before it reads its run's row itself.
const CHECK_TIMEOUT: Duration = Duration::from_millis(100);

/// The serialized result of a run.
#[derive(Debug, Clone)]
pub struct Completion {
    pub(crate) end: End,
    /// The error message from the run summary.
    pub(crate) error: Option<String>,
}

/// What is known about a run that has ended.
#[derive(Debug, Clone)]
pub(crate) enum Ending {
    /// A local driver ended it.
    Local(Completion),
    /// Its last journal entry, and the error message from its summary.
    Stored(StoredEntry, Option<String>),
}

/// The runs whose end a task is waiting for.
#[derive(Debug, Default)]
pub(crate) struct CompletionWaiters {
    awaited: Mutex<Awaited>,
    /// The holder of this lock polls for all waiters. While the lock is free, the store's updates queue in the poller.
    poller: tokio::sync::Mutex<Option<StorePoller>>,
    subscribed: Notify,
}

#[derive(Debug, Default)]
struct Awaited {
    runs: RunMap<Subscription>,
    /// The number of runs after the last pruning.
    pruned_len: usize,
    wakeups: WakeupPacer,
    /// The time of the last poll.
    polled: Option<Instant>,
}

#[derive(Debug)]
struct Subscription {
    result: watch::Sender<Option<Ending>>,
    interval: Duration,
    next: Instant,
    /// Whether a requested [check](CompletionWaiters::check) has no answer yet.
    awaits_check: bool,
    /// Whether an update has named the run since its last poll. The run has then most likely ended.
    is_announced: bool,
}

impl Subscription {
    fn new() -> Subscription {
        let next = Instant::now() + FIRST_INTERVAL;
        let result = watch::Sender::default();
        Subscription { result, interval: FIRST_INTERVAL, next, awaits_check: false, is_announced: false }
    }
}

impl Awaited {
    fn prune(&mut self) {
        self.runs.retain(|_, subscription| subscription.result.receiver_count() > 0);
        self.pruned_len = self.runs.len();
    }

    /// Schedules a poll for each run that the updates concern.
    fn apply_updates(&mut self, updates: &Heard, now: Instant) {
        let Some(runs) = updates.runs() else { return self.poll_all_soon(now) };
        for run in runs {
            if let Some(subscription) = self.runs.get_mut(run) {
                subscription.next = now;
                subscription.is_announced = true;
            }
        }
    }

    /// Schedules a poll of every run, after an update that does not say which runs it concerns. The poll waits for
    /// [`PAUSE_PER_RUN`], and for the pause that follows useless wakeups.
    fn poll_all_soon(&mut self, now: Instant) {
        let mut at = now;
        let pause = PAUSE_PER_RUN.saturating_mul(u32::try_from(self.runs.len()).unwrap_or(u32::MAX));
        // A timer would round a shorter pause up to a millisecond.
        if pause >= Duration::from_millis(1)
            && let Some(polled) = self.polled
        {
            at = at.max(polled + pause);
        }
        if let Some(not_before) = self.wakeups.not_before() {
            at = at.max(not_before);
        }
        for subscription in self.runs.values_mut() {
            subscription.next = subscription.next.min(at);
        }
    }

    /// Returns whether an update has named the run since the last call.
    fn take_announcement(&mut self, run: RunId) -> bool {
        self.runs.get_mut(&run).is_some_and(|subscription| std::mem::take(&mut subscription.is_announced))
    }

    /// Returns the runs to poll now, or else the time of the next poll. Runs that are due soon join the batch.
    fn due(&mut self, now: Instant, max_interval: Duration) -> Result<Vec<RunId>, Option<Instant>> {
        let next = self.runs.values().map(|subscription| subscription.next).min();
        if next.is_none_or(|next| next > now) {
            return Err(next);
        }
        self.prune();
        self.polled = Some(now);
        let mut due = Vec::new();
        for (run, subscription) in self.runs.iter_mut() {
            if subscription.next <= now + subscription.interval / 2 {
                subscription.interval = (subscription.interval * 2).min(max_interval);
                subscription.next = now + subscription.interval;
                due.push(*run);
            }
        }
        Ok(due)
    }
}

impl CompletionWaiters {
    fn with<T>(&self, f: impl FnOnce(&mut Awaited) -> T) -> T {
        f(&mut self.awaited.lock())
    }

    /// Returns a future for the run's end. The run may already have ended, so check the store after subscribing.
    ///
    /// The future yields `None` if the run has ended but its result has to be read from the store.
    pub(crate) fn subscribe(&self, run: RunId) -> impl Future<Output = Option<Ending>> + Send + use<> {
        let mut result = self.with(|awaited| {
            // Prune only when the map has doubled, to amortize the cost.
            if awaited.runs.len() >= 1_024.max(2 * awaited.pruned_len) {
                awaited.prune();
            }
            awaited.runs.entry(run).or_insert_with(Subscription::new).result.subscribe()
        });
        self.subscribed.notify_one();
        async move { result.wait_for(Option::is_some).await.ok()?.clone() }
    }

    /// Has a subscribed run polled at once, or as soon as it can be expected to have ended if it was only just
    /// `created`. Returns only if that does not succeed in time, because the store fails or the polling waiter's future
    /// is no longer polled.
    pub(crate) async fn check(&self, run: RunId, created: Option<Instant>) {
        let at = created.map_or_else(Instant::now, |created| created + FIRST_INTERVAL);
        self.with(|awaited| {
            if let Some(subscription) = awaited.runs.get_mut(&run) {
                subscription.next = subscription.next.min(at);
                subscription.awaits_check = true;
            }
        });
        self.subscribed.notify_one();
        tokio::time::sleep(CHECK_TIMEOUT).await;
        let is_unanswered =
            self.with(|awaited| awaited.runs.get(&run).is_some_and(|subscription| subscription.awaits_check));
        if !is_unanswered {
            std::future::pending().await
        }
    }

    /// Wakes the waiters of a run, with its result if that is known.
    pub(crate) fn ended(&self, run: RunId, ending: Option<Ending>) {
        if let Some(subscription) = self.with(|awaited| awaited.runs.remove(&run)) {
            subscription.result.send_replace(ending);
        }
    }

    /// Polls the store for all awaited runs, or waits while another task does. Skips the runs for which `is_local`
    /// holds, because their local drivers announce their end.
    ///
    /// Returns only if the store fails.
    pub(crate) async fn poll_store(
        self: &Arc<Self>,
        store: &Arc<dyn Store>,
        is_local: impl Fn(RunId) -> bool,
    ) -> StoreError {
        let mut guard = self.poller.lock().await;
        let poller = guard.get_or_insert_with(|| StorePoller::new(&**store));
        loop {
            let floor = if is_time_paused() { MAX_INTERVAL_WHEN_PAUSED } else { Duration::ZERO };
            let max_interval = poller.max_interval().max(floor);
            let mut runs = match self.with(|awaited| awaited.due(Instant::now(), max_interval)) {
                Ok(runs) => runs,
                Err(next) => {
                    tokio::select! {
                        () = self.subscribed.notified() => {}
                        updates = poller.next_update() => self.with(|awaited| awaited.apply_updates(&updates, Instant::now())),
                        () = sleep_until(next) => {}
                    }
                    continue;
                }
            };
            runs.retain(|run| !is_local(*run));
            if runs.is_empty() {
                continue;
            }
            // Spawned, because this waiter may leave during the poll, and the others still need its result.
            match tokio::spawn(self.clone().poll(store.clone(), runs)).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) => return error,
                Err(failure) => return StoreError::Unavailable(format!("the store's poll failed: {failure}")),
            }
        }
    }

    async fn poll(self: Arc<Self>, store: Arc<dyn Store>, mut runs: Vec<RunId>) -> Result<(), StoreError> {
        // An announced run has most likely ended, so its result is read without asking first.
        let mut announced = runs.clone();
        self.with(|awaited| announced.retain(|run| awaited.take_announcement(*run)));
        let announced_ends = self.deliver_results(&*store, announced).await;
        runs.retain(|run| !announced_ends.contains(run));
        let ended = if runs.is_empty() { Vec::new() } else { store.ended(runs.clone()).await? };
        self.with(|awaited| {
            awaited.wakeups.record(!ended.is_empty() || !announced_ends.is_empty());
            for run in runs {
                awaited.runs.entry(run).and_modify(|subscription| subscription.awaits_check = false);
            }
        });
        let delivered = self.deliver_results(&*store, ended.clone()).await;
        // The other waiters read their own results, and report their own errors.
        for run in ended.into_iter().filter(|run| !delivered.contains(run)) {
            self.ended(run, None);
        }
        Ok(())
    }

    /// Reads the last entries of the runs, and wakes the waiters of those that have ended. Returns these runs, or none
    /// if the read fails.
    async fn deliver_results(&self, store: &dyn Store, runs: Vec<RunId>) -> HashSet<RunId> {
        let mut ended = HashSet::new();
        if runs.is_empty() {
            return ended;
        }
        for (run, entry, error) in store.last_entries(runs).await.unwrap_or_default() {
            if entry.kind == "ended" {
                self.ended(run, Some(Ending::Stored(entry, error)));
                ended.insert(run);
            }
        }
        ended
    }
}

async fn sleep_until(next: Option<Instant>) {
    match next {
        Some(next) => tokio::time::sleep_until(next).await,
        None => std::future::pending().await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::polling::MAX_INTERVAL_WITHOUT_UPDATES;

    #[tokio::test(start_paused = true)]
    async fn long_waits_are_polled_in_batches() {
        let waiters = CompletionWaiters::default();
        let mut polls = 0;
        let mut waiting = Vec::new();
        for _ in 0..300 {
            waiting.push(waiters.subscribe(RunId::fresh()));
            tokio::time::advance(Duration::from_millis(7)).await;
        }
        let end = Instant::now() + Duration::from_secs(10);
        while Instant::now() < end {
            match waiters.with(|awaited| awaited.due(Instant::now(), MAX_INTERVAL_WITHOUT_UPDATES)) {
                Ok(runs) => polls += usize::from(!runs.is_empty()),
                Err(next) => tokio::time::sleep_until(next.unwrap()).await,
            }
        }
        assert!((35..150).contains(&polls), "{polls} polls in 10 seconds");
        drop(waiting);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert!(
            waiters.with(|awaited| awaited.due(Instant::now(), MAX_INTERVAL_WITHOUT_UPDATES)).unwrap().is_empty(),
            "nobody waits any more"
        );
    }
}
