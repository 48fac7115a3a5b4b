//! Spawns the loops of a job, paces them, and ends them when the worker stops.
//!
//! A *pass* is one execution of a job. An *invocation* is a short-lived worker: one call of `run_due`.

use crate::client::Client;
use crate::runtime::shared::Shared;
use crate::worker::supervision;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinHandle;

/// The services that a job uses.
#[derive(Clone)]
pub(crate) struct Context {
    pub(crate) shared: Arc<Shared>,
    pub(crate) client: Client,
}

/// The pace of a job's loop.
#[derive(Clone, Copy)]
pub(super) struct Timing {
    /// Returns the pause between two passes. A job can replace the next one: see [`Ticker::reset_after`].
    interval: fn(&Shared) -> Duration,
    first_delay: Delay,
    on_stop: OnStop,
    /// Whether the pause goes on for as long as the worker is idle in paused time: see [`crate::runtime::paused_time`].
    waits_while_idle: bool,
}

/// The time before a pass.
#[derive(Clone, Copy)]
pub(super) enum Delay {
    None,
    Of(Duration),
    Interval,
}

/// The reaction of a job to a requested stop. The engine aborts all remaining tasks once it has handed over its runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OnStop {
    /// It goes on during the grace period.
    Continue,
    /// It finishes its current pass, and starts no other.
    FinishPass,
    /// It ends at once, even in the middle of a pass.
    Cancel,
}

impl Timing {
    /// Returns the timing of a job that pauses before each pass, and goes on during the grace period.
    pub(super) const fn every(interval: fn(&Shared) -> Duration) -> Timing {
        Timing { interval, first_delay: Delay::Interval, on_stop: OnStop::Continue, waits_while_idle: true }
    }

    pub(super) const fn first_delay(self, first_delay: Delay) -> Timing {
        Timing { first_delay, ..self }
    }

    pub(super) const fn on_stop(self, on_stop: OnStop) -> Timing {
        Timing { on_stop, ..self }
    }

    pub(super) const fn even_if_idle(self) -> Timing {
        Timing { waits_while_idle: false, ..self }
    }
}

/// Spawns the loops of one job.
pub(super) struct Spawner<'a> {
    pub(super) cx: &'a Context,
    pub(super) task: &'static str,
    pub(super) timing: Timing,
    pub(super) tasks: &'a mut Vec<JoinHandle<()>>,
}

impl Spawner<'_> {
    /// Gives a loop its own task. The loop does one pass for each tick.
    pub(super) fn spawn<F>(&mut self, job_loop: impl FnOnce(Context, Ticker) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let shared = self.cx.shared.clone();
        let timing = self.timing;
        let ticker = Ticker { shared: shared.clone(), timing, next_delay: timing.first_delay };
        let passes = job_loop(self.cx.clone(), ticker);
        let task = async move {
            tokio::select! {
                biased;
                () = shared.stop_requested(), if timing.on_stop == OnStop::Cancel => {}
                () = passes => {}
            }
        };
        self.tasks.push(supervision::spawn(&self.cx.shared, self.task, task));
    }
}

/// Tells a loop when to do its next pass.
#[derive(Clone)]
pub(super) struct Ticker {
    shared: Arc<Shared>,
    timing: Timing,
    next_delay: Delay,
}

impl Ticker {
    /// Waits until the next pass is due. Returns `false` if the loop has to end instead.
    pub(super) async fn tick(&mut self) -> bool {
        let pause = match std::mem::replace(&mut self.next_delay, Delay::Interval) {
            Delay::None => return true,
            Delay::Of(pause) => pause,
            Delay::Interval => (self.timing.interval)(&self.shared),
        };
        tokio::select! {
            biased;
            () = self.shared.stop_requested(), if self.timing.on_stop == OnStop::FinishPass => false,
            () = self.sleep(pause) => true,
        }
    }

    /// Replaces the next pause, for a job whose pace depends on its last pass.
    pub(super) fn reset_after(&mut self, pause: Duration) {
        self.next_delay = Delay::Of(pause);
    }

    async fn sleep(&self, pause: Duration) {
        if self.timing.waits_while_idle {
            self.shared.paused_time.sleep(pause).await;
        } else {
            tokio::time::sleep(pause).await;
        }
    }
}

/// Logs the failure of a pass in an invocation. It must not keep runs from executing.
pub(crate) fn warn_if_failed(task: &str, result: Result<(), impl std::fmt::Display>) {
    if let Err(error) = result {
        warn!(%error, "could not {task}; a later invocation tries again");
    }
}
