//! Steps that block their thread: nothing else can run on it, and no time limit ends them.
//!
//! Decides when that is told. A thread of its own watches, because the runtime's may all be blocked.

use saga_model::run::RunId;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, Instant};

/// A step that answers without a pause for so long blocks its thread.
const BLOCKED: Duration = Duration::from_secs(1);

/// The steps whose code runs at this moment.
#[derive(Debug, Default)]
pub(crate) struct StepPolls(Mutex<Running>);

#[derive(Debug, Default)]
struct Running {
    next: u64,
    polls: BTreeMap<u64, Poll>,
}

#[derive(Debug)]
struct Poll {
    run: RunId,
    step: &'static str,
    since: Instant,
    is_reported: bool,
}

impl StepPolls {
    fn with<T>(&self, act: impl FnOnce(&mut Running) -> T) -> T {
        act(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Calls the code of a step.
    pub(crate) fn track<T>(&self, run: RunId, step: &'static str, call: impl FnOnce() -> T) -> T {
        let number = self.with(|running| {
            running.next += 1;
            running.polls.insert(running.next, Poll { run, step, since: Instant::now(), is_reported: false });
            running.next
        });
        let answer = call();
        self.with(|running| running.polls.remove(&number));
        answer
    }

    /// Why a run is not moving, if one of its steps blocks its thread.
    pub(crate) fn blocked_by(&self, run: RunId) -> Option<String> {
        self.with(|running| {
            let of_run = running.polls.values().find(|poll| poll.run == run && poll.since.elapsed() >= BLOCKED)?;
            Some(message(of_run))
        })
    }

    fn warn_of_blocked(&self) {
        self.with(|running| {
            for poll in running.polls.values_mut().filter(|poll| !poll.is_reported && poll.since.elapsed() >= BLOCKED) {
                poll.is_reported = true;
                metrics::counter!("saga_threads_blocked_total", "step" => poll.step).increment(1);
                tracing::warn!(run = %poll.run, step = poll.step, "{}", message(poll));
            }
        });
    }

    /// Watches for as long as anybody else has them.
    pub(crate) fn watch(self: &Arc<Self>) {
        let polls: Weak<StepPolls> = Arc::downgrade(self);
        let watch = move || {
            while let Some(polls) = polls.upgrade() {
                polls.warn_of_blocked();
                drop(polls);
                std::thread::sleep(BLOCKED / 2);
            }
        };
        let watching = std::thread::Builder::new().name("saga-watch".to_owned()).spawn(watch);
        if let Err(error) = watching {
            tracing::warn!(%error, "could not begin to watch for steps that block their thread");
        }
    }
}

fn message(poll: &Poll) -> String {
    format!(
        "`{}` has blocked its thread for {} s: no time limit can end it, and nothing else runs there. Put what blocks into `tokio::task::spawn_blocking`",
        poll.step,
        poll.since.elapsed().as_secs()
    )
}
