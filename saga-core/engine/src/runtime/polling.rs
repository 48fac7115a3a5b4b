//! Paces the polls of a task that waits for a run: immediately after an update, and otherwise with exponential backoff.

use saga_store::{Heard, Listener, Store, is_time_paused};
use std::time::Duration;
use tokio::time::Instant;

/// The first interval. Each further one is twice as long.
pub(crate) const FIRST_INTERVAL: Duration = Duration::from_millis(10);

/// The maximum interval for a store that publishes no updates of other processes.
pub(crate) const MAX_INTERVAL_WITHOUT_UPDATES: Duration = Duration::from_millis(250);

/// The maximum interval for a store that publishes updates, which can be lost.
const MAX_INTERVAL_WITH_UPDATES: Duration = Duration::from_secs(4);

#[derive(Debug)]
pub(crate) struct StorePoller {
    listener: Option<Listener>,
    hears_all_processes: bool,
    interval: Duration,
    created: Instant,
    wakeups: WakeupPacer,
}

impl StorePoller {
    /// Subscribes to the store's updates. Call it before the first poll, so that none is missed.
    pub(crate) fn new(store: &dyn Store) -> StorePoller {
        let updates = store.news();
        StorePoller {
            hears_all_processes: updates.as_ref().is_some_and(|updates| !updates.is_in_process()),
            listener: updates.map(|updates| updates.listen()),
            interval: FIRST_INTERVAL,
            created: Instant::now(),
            wakeups: WakeupPacer::default(),
        }
    }

    pub(crate) fn max_interval(&self) -> Duration {
        match self.hears_all_processes {
            // In paused time, sleeps are free but polls are not. The interval therefore grows with the wait.
            true if is_time_paused() => MAX_INTERVAL_WITH_UPDATES.max(self.created.elapsed() / 4),
            true => MAX_INTERVAL_WITH_UPDATES,
            false => MAX_INTERVAL_WITHOUT_UPDATES,
        }
    }

    pub(crate) async fn next_update(&mut self) -> Heard {
        match &mut self.listener {
            Some(listener) => listener.next().await,
            None => std::future::pending().await,
        }
    }

    /// Waits until the next poll is due, or a relevant update arrives.
    pub(crate) async fn wait(&mut self, is_relevant: impl Fn(&Heard) -> bool) {
        let interval = self.interval;
        self.interval = (interval * 2).min(self.max_interval());
        let wakeups = self.wakeups;
        let update = wakeups.pace(async { while !is_relevant(&self.next_update().await) {} });
        // A timeout and an update both mean that it is time to poll. The caller stops waiting once a poll succeeds, so
        // the wakeup can be recorded as useless in advance.
        if tokio::time::timeout(interval, update).await.is_ok() {
            self.wakeups.record(false);
        }
    }
}

/// The number of useless wakeups in a row that cause no pause.
const FREE_MISSES: u32 = 3;

/// The longest pause. A task that others keep waking in vain polls at most 20 times a second.
const MAX_PAUSE: Duration = Duration::from_millis(50);

/// Delays wakeups while they turn out to be useless, as when another worker claims every run first.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct WakeupPacer {
    /// The number of useless wakeups in a row, and the time of the last one.
    misses: Option<(u32, Instant)>,
}

impl WakeupPacer {
    /// Records whether the poll after a wakeup found anything.
    pub(crate) fn record(&mut self, was_useful: bool) {
        let recent = match self.misses {
            Some((count, last)) if last.elapsed() < 2 * MAX_PAUSE => count,
            _ => 0,
        };
        self.misses = if was_useful { None } else { Some((recent.saturating_add(1), Instant::now())) };
    }

    /// Returns the earliest time for the next poll, if there is a pause.
    pub(crate) fn not_before(&self) -> Option<Instant> {
        let (count, last) = self.misses?;
        let doublings = count.checked_sub(FREE_MISSES + 1)?;
        // The first pause is 2 ms, and each further useless wakeup doubles it.
        let pause = Duration::from_millis(2 << doublings.min(8)).min(MAX_PAUSE);
        Some(last + pause)
    }

    /// Waits for `wakeup`, and then for the end of the pause.
    pub(crate) async fn pace(self, wakeup: impl Future<Output = ()>) {
        wakeup.await;
        if let Some(at) = self.not_before().filter(|at| *at > Instant::now()) {
            tokio::time::sleep_until(at).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn wakeups_in_a_second(pacer: &mut WakeupPacer, are_useful: bool) -> u32 {
        let end = Instant::now() + Duration::from_secs(1);
        let mut count = 0;
        while Instant::now() < end {
            pacer.pace(tokio::time::sleep(Duration::from_millis(1))).await;
            pacer.record(are_useful);
            count += 1;
        }
        count
    }

    #[tokio::test(start_paused = true)]
    async fn only_useless_wakeups_are_delayed() {
        let mut pacer = WakeupPacer::default();
        assert!(wakeups_in_a_second(&mut pacer, false).await < 30);
        assert!(wakeups_in_a_second(&mut pacer, true).await > 900);
    }

    #[tokio::test(start_paused = true)]
    async fn a_quiet_period_ends_the_pauses() {
        let mut pacer = WakeupPacer::default();
        wakeups_in_a_second(&mut pacer, false).await;
        tokio::time::sleep(2 * MAX_PAUSE).await;
        pacer.record(false);
        assert_eq!(pacer.not_before(), None);
    }
}
