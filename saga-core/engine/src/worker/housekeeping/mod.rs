//! The periodic jobs of a worker: [`JOBS`] lists them with their intervals, and each has its own file.
//!
//! A permanent worker gives each job its own task, so a slow job never delays another, such as the sweep. A process that
//! calls `run_due` would end before the first pause does, so it runs single passes of the same jobs instead. So does the
//! simulator, in which a timer that always fires would keep the virtual time from skipping ahead.

mod amounts;
mod blobs;
mod continued;
mod failing_steps;
mod figures;
mod limit_gauge;
mod limit_settings;
mod open_reviews;
mod open_runs;
mod recovery;
mod scheduler;
#[cfg(feature = "schedules")]
pub(crate) mod schedules;
mod sweep;

pub(crate) use self::scheduler::{Context, warn_if_failed};

use self::scheduler::{Delay, OnStop, Spawner, Timing};
use super::notifier::poll_interval;
use std::pin::Pin;
use std::time::Duration;
use tokio::task::JoinHandle;

/// All jobs. The passes of one [`Stage`] run in this order.
const JOBS: &[Job] = &[
    Job {
        task: "limits",
        start: limit_settings::start,
        timing: Timing::every(|_| Duration::from_secs(5)),
        in_invocation: Role::Loops,
        in_simulation: Role::None,
    },
    Job {
        task: "limits",
        start: limit_gauge::start,
        timing: Timing::every(|_| figures::MIN_PAUSE),
        in_invocation: Role::None,
        in_simulation: Role::None,
    },
    Job {
        task: "recovery",
        start: recovery::start,
        timing: Timing::every(recovery::interval).on_stop(OnStop::Cancel),
        in_invocation: Role::Passes(&[
            Pass { stage: Stage::Start, run: |cx| Box::pin(recovery::check_once(cx)) },
            Pass { stage: Stage::AfterStop, run: |cx| Box::pin(recovery::verify_once(cx)) },
        ]),
        in_simulation: Role::None,
    },
    Job {
        task: "open_reviews",
        start: open_reviews::start,
        timing: Timing::every(|_| figures::MIN_PAUSE),
        in_invocation: Role::Passes(&[Pass {
            stage: Stage::Start,
            run: |cx| Box::pin(open_reviews::reassign_all(cx)),
        }]),
        in_simulation: Role::None,
    },
    Job {
        task: "open_runs",
        start: open_runs::start,
        // The first count is early, so that a deployment that lacks a saga is reported soon.
        timing: Timing::every(|_| figures::MIN_PAUSE).first_delay(Delay::Of(Duration::from_secs(1))),
        in_invocation: Role::None,
        in_simulation: Role::None,
    },
    Job {
        task: "amounts",
        start: amounts::start,
        timing: Timing::every(|_| figures::MIN_PAUSE).first_delay(Delay::None),
        in_invocation: Role::None,
        in_simulation: Role::None,
    },
    Job {
        task: "blobs",
        start: blobs::start,
        timing: Timing::every(|_| blobs::INTERVAL).first_delay(Delay::None).on_stop(OnStop::Cancel).even_if_idle(),
        in_invocation: Role::Passes(&[Pass { stage: Stage::End, run: |cx| Box::pin(blobs::clean_if_due(cx)) }]),
        in_simulation: Role::None,
    },
    Job {
        task: "continued",
        start: continued::start,
        // It ends with its first pass that succeeds.
        timing: Timing::every(|_| Duration::from_secs(10)).first_delay(Delay::None).even_if_idle(),
        in_invocation: Role::Passes(&[Pass { stage: Stage::Start, run: |cx| Box::pin(continued::wake_once(cx)) }]),
        in_simulation: Role::Loops,
    },
    // An invocation and the simulator start the due runs themselves, because they must know whether there were any.
    #[cfg(feature = "schedules")]
    Job {
        task: "schedules",
        start: schedules::start,
        timing: Timing::every(|shared| shared.settings.poll).on_stop(OnStop::FinishPass),
        in_invocation: Role::Passes(&[Pass { stage: Stage::Start, run: |cx| Box::pin(schedules::prepare_once(cx)) }]),
        in_simulation: Role::None,
    },
    Job {
        task: "notify",
        start: failing_steps::start,
        timing: Timing::every(poll_interval).on_stop(OnStop::FinishPass),
        in_invocation: Role::Passes(&[Pass {
            stage: Stage::BeforeNotices,
            run: |cx| Box::pin(failing_steps::store(cx)),
        }]),
        in_simulation: Role::None,
    },
    Job {
        task: "sweep",
        start: sweep::start,
        timing: Timing::every(sweep::interval).on_stop(OnStop::FinishPass),
        in_invocation: Role::Passes(&[Pass {
            stage: Stage::Sweep,
            run: |cx| Box::pin(sweep::from_stored_cursors(cx)),
        }]),
        in_simulation: Role::Passes(&[Pass { stage: Stage::Sweep, run: |cx| Box::pin(sweep::from_first_pages(cx)) }]),
    },
];

struct Job {
    /// The name of its task in health reports.
    task: &'static str,
    /// Spawns its loops: none if the worker has no use for the job, and several if it has one for each limit or saga.
    start: fn(&mut Spawner<'_>),
    timing: Timing,
    in_invocation: Role,
    in_simulation: Role,
}

/// The way in which one kind of worker runs a job. A permanent worker runs all loops.
#[derive(Clone, Copy)]
enum Role {
    None,
    Loops,
    Passes(&'static [Pass]),
}

struct Pass {
    stage: Stage,
    run: for<'a> fn(&'a Context) -> Pin<Box<dyn Future<Output = ()> + Send + 'a>>,
}

/// A point at which an invocation runs single passes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    Start,
    /// At the start, and at intervals during a long invocation. In a simulation, it is an event.
    Sweep,
    BeforeNotices,
    /// The worker has stopped, and the last notices are still to be sent.
    AfterStop,
    End,
}

/// The lifetime of a worker.
#[derive(Clone, Copy)]
pub(crate) enum Lifetime {
    Permanent,
    /// One call of `run_due`.
    Invocation,
}

impl Job {
    fn role(&self, cx: &Context, lifetime: Lifetime) -> Role {
        match lifetime {
            Lifetime::Permanent if cx.shared.profile.schedules_housekeeping => Role::Loops,
            Lifetime::Permanent => self.in_simulation,
            Lifetime::Invocation => self.in_invocation,
        }
    }
}

/// Spawns the loops of the jobs that this worker runs at intervals.
pub(super) fn spawn(cx: &Context, lifetime: Lifetime) -> Vec<JoinHandle<()>> {
    let mut tasks = Vec::new();
    for job in JOBS {
        if matches!(job.role(cx, lifetime), Role::Loops) {
            (job.start)(&mut Spawner { cx, task: job.task, timing: job.timing, tasks: &mut tasks });
        }
    }
    tasks
}

/// Runs the passes of one stage, one after the other. Each logs its own errors.
pub(crate) async fn run_passes(cx: &Context, lifetime: Lifetime, stage: Stage) {
    for job in JOBS {
        let Role::Passes(passes) = job.role(cx, lifetime) else { continue };
        for pass in passes {
            if pass.stage == stage {
                (pass.run)(cx).await;
            }
        }
    }
}
