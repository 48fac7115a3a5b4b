//! Who waits for which run to end, within this process: each end is told to those who wait for it and to nobody else.
//!
//! Decides when those who wait look into the store, for runs on which nobody works here: one of them asks for all, and the next takes over when it has
//! its answer.

use super::polling::{FIRST_INTERVAL, LONGEST_WITHOUT_UPDATES, StorePoller};
use saga_model::journal::End;
use saga_model::run::RunId;
use saga_store::{Heard, Store, StoreError};
use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

/// The longest time between two looks where the runtime skips every wait, as in tests: each look takes longer than the time that it waits for.
const SELDOM: Duration = Duration::from_secs(600);

/// How a run ended.
#[derive(Debug, Clone)]
pub struct Completion {
    pub(crate) end: End,
    /// Why, in the words of its head.
    pub(crate) error: Option<String>,
}

/// The ends that somebody waits for.
#[derive(Debug, Default)]
pub(crate) struct CompletionWaiters {
    awaited: Mutex<Awaited>,
    /// Who has this asks for all. It keeps the hints that come while nobody does.
    turn: tokio::sync::Mutex<Option<StorePoller>>,
    /// Somebody more waits.
    came: Notify,
}

#[derive(Debug, Default)]
struct Awaited {
    runs: HashMap<RunId, Waited>,
    /// How many there were after those whose waiters have gone were dropped.
    kept: usize,
    /// Whether time is skipped here.
    skips: bool,
}

#[derive(Debug)]
struct Waited {
    told: watch::Sender<Option<Completion>>,
    pause: Duration,
    next: Instant,
}

impl Waited {
    fn new() -> Waited {
        Waited { told: watch::Sender::default(), pause: FIRST_INTERVAL, next: Instant::now() + FIRST_INTERVAL }
    }
}

impl Awaited {
    fn drop_those_who_left(&mut self) {
        self.runs.retain(|_, waited| waited.told.receiver_count() > 0);
        self.kept = self.runs.len();
    }

    /// Makes the runs due that a hint is about.
    fn hear(&mut self, heard: &Heard, now: Instant) {
        match heard.runs() {
            None => self.runs.values_mut().for_each(|waited| waited.next = now),
            Some(runs) => {
                runs.iter().for_each(|run| self.runs.get_mut(run).into_iter().for_each(|waited| waited.next = now))
            }
        }
    }

    /// The runs to be looked for now, or when that is. Those that are soon to be looked for are taken along.
    fn due(&mut self, now: Instant, longest: Duration) -> Result<Vec<RunId>, Option<Instant>> {
        let next = self.runs.values().map(|waited| waited.next).min();
        if next.is_none_or(|next| next > now) {
            return Err(next);
        }
        self.drop_those_who_left();
        let longest = if self.skips { SELDOM } else { longest };
        let due = self.runs.iter_mut().filter(|(_, waited)| waited.next <= now + waited.pause / 2);
        let look = |(run, waited): (&RunId, &mut Waited)| {
            waited.pause = (waited.pause * 2).min(longest);
            waited.next = now + waited.pause;
            *run
        };
        Ok(due.map(look).collect())
    }
}

impl CompletionWaiters {
    fn with<T>(&self, act: impl FnOnce(&mut Awaited) -> T) -> T {
        act(&mut self.awaited.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Waits for the end of a run, from now on: whoever asks must look once more whether it is over. `None` says that it is, and no more.
    pub(crate) fn subscribe(&self, run: RunId) -> impl Future<Output = Option<Completion>> + Send + use<> {
        let mut told = self.with(|awaited| {
            // Those whose waiters have gone are dropped when there may be many of them, and not for each that comes.
            if awaited.runs.len() >= 1_024.max(2 * awaited.kept) {
                awaited.drop_those_who_left();
            }
            awaited.runs.entry(run).or_insert_with(Waited::new).told.subscribe()
        });
        self.came.notify_one();
        async move { told.wait_for(Option::is_some).await.ok()?.clone() }
    }

    /// The run has ended; how, if that is known here.
    pub(crate) fn ended(&self, run: RunId, over: Option<Completion>) {
        if let Some(waited) = self.with(|awaited| awaited.runs.remove(&run)) {
            waited.told.send_replace(over);
        }
    }

    /// Looks for the ends of all runs that somebody waits for, unless somebody else does, until whoever calls this has what it waits for.
    /// `is_here`: somebody works on the run in this process, and will tell.
    ///
    /// # Errors
    /// When the store fails. It never ends otherwise.
    pub(crate) async fn poll_store(&self, store: &dyn Store, is_here: impl Fn(RunId) -> bool) -> StoreError {
        let mut turn = self.turn.lock().await;
        let looks = turn.get_or_insert_with(|| StorePoller::new(store));
        loop {
            let mut runs = match self.with(|awaited| awaited.due(Instant::now(), looks.longest_pause())) {
                Ok(runs) => runs,
                Err(next) => {
                    let (began, really) = (Instant::now(), std::time::Instant::now());
                    tokio::select! {
                        () = self.came.notified() => {}
                        heard = looks.next_update() => self.with(|awaited| awaited.hear(&heard, Instant::now())),
                        () = sleep_until(next) => {}
                    }
                    if began.elapsed() > really.elapsed() + LONGEST_WITHOUT_UPDATES / 4 {
                        self.with(|awaited| awaited.skips = true);
                    }
                    continue;
                }
            };
            runs.retain(|run| !is_here(*run));
            if runs.is_empty() {
                continue;
            }
            match store.ended(runs).await {
                Ok(ended) => ended.into_iter().for_each(|run| self.ended(run, None)),
                Err(error) => return error,
            }
        }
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

    #[tokio::test(start_paused = true)]
    async fn those_who_wait_long_are_looked_for_together() {
        let (ends, mut looks) = (CompletionWaiters::default(), 0);
        let mut waiting = Vec::new();
        for _ in 0..300 {
            waiting.push(ends.subscribe(RunId::fresh()));
            tokio::time::advance(Duration::from_millis(7)).await;
        }
        let end = Instant::now() + Duration::from_secs(10);
        while Instant::now() < end {
            match ends.with(|awaited| awaited.due(Instant::now(), LONGEST_WITHOUT_UPDATES)) {
                Ok(runs) => looks += usize::from(!runs.is_empty()),
                Err(next) => tokio::time::sleep_until(next.unwrap()).await,
            }
        }
        assert!((35..150).contains(&looks), "{looks} looks in 10 seconds");
        drop(waiting);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert!(
            ends.with(|awaited| awaited.due(Instant::now(), LONGEST_WITHOUT_UPDATES)).unwrap().is_empty(),
            "nobody waits any more"
        );
    }
}
