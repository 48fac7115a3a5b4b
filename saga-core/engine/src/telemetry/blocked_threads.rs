//! Detects steps that block their thread, which stalls other tasks and defeats timeouts.
//!
//! The watchdog has its own thread, because all of the runtime's threads may be blocked.

use crate::sync::Mutex;
use saga_model::run::RunId;
use saga_store::metrics;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

/// A single poll of a step that takes this long counts as blocking.
const BLOCKED: Duration = Duration::from_secs(1);

/// The steps that are being polled right now.
#[derive(Debug, Default)]
pub(crate) struct StepPolls(Mutex<Running>);

#[derive(Debug, Default)]
struct Running {
    next: u64,
    /// At most one per thread of the runtime.
    polls: Vec<Poll>,
}

#[derive(Debug)]
struct Poll {
    number: u64,
    run: RunId,
    step: &'static str,
    since: Instant,
    is_reported: bool,
}

impl StepPolls {
    /// Tracks one poll of a step for the duration of `call`.
    pub(crate) fn track<T>(&self, run: RunId, step: &'static str, call: impl FnOnce() -> T) -> T {
        let number = {
            let Running { next, polls } = &mut *self.0.lock();
            *next += 1;
            polls.push(Poll { number: *next, run, step, since: Instant::now(), is_reported: false });
            *next
        };
        let result = call();
        self.0.lock().polls.retain(|poll| poll.number != number);
        result
    }

    /// Returns a status message if one of the run's steps is blocking its thread.
    pub(crate) fn blocked_by(&self, run: RunId) -> Option<String> {
        self.0.lock().polls.iter().find(|poll| poll.run == run && poll.since.elapsed() >= BLOCKED).map(message)
    }

    fn warn_of_blocked(&self) {
        let mut running = self.0.lock();
        for poll in running.polls.iter_mut().filter(|poll| !poll.is_reported && poll.since.elapsed() >= BLOCKED) {
            poll.is_reported = true;
            metrics::counter!("saga_threads_blocked_total", "step" => poll.step).increment(1);
            warn!(run = %poll.run, step = poll.step, "{}", message(poll));
        }
    }

    /// Spawns the watchdog thread, which exits when the last `Arc` is dropped.
    pub(crate) fn watch(self: &Arc<Self>) {
        let polls: Weak<StepPolls> = Arc::downgrade(self);
        let watch = move || {
            while let Some(polls) = polls.upgrade() {
                polls.warn_of_blocked();
                drop(polls);
                std::thread::sleep(BLOCKED / 2);
            }
        };
        if let Err(error) = std::thread::Builder::new().name("saga-watch".to_owned()).spawn(watch) {
            warn!(%error, "could not start the watchdog for steps that block their thread");
        }
    }
}

fn message(poll: &Poll) -> String {
    format!(
        "`{}` has blocked its thread for {} s: no timeout can interrupt it, and no other task can run on that thread. \
         Move the blocking code into `tokio::task::spawn_blocking`",
        poll.step,
        poll.since.elapsed().as_secs()
    )
}
