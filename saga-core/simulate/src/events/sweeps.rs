//! One pass of a worker's real sweeps, which repeat lost wakeups and remove leftover registers.
//!
//! A real worker sweeps every half minute. A simulated one sweeps only as an event, because a timer that always fires
//! would keep the virtual time from skipping ahead.

use crate::choice::event::{Event, Kind};
use crate::context::Context;
use crate::runs::Runs;
use saga_engine::{ClientError, Engine};
use saga_store::registers::Family;
use saga_store::registers::families::{ATTEMPT_PROGRESS, EXCLUSIVE_KEY, FIRST_WRITES};
use std::sync::Arc;

/// The registers that only an open run needs.
const OF_OPEN_RUNS: [Family; 3] = [EXCLUSIVE_KEY, FIRST_WRITES, ATTEMPT_PROGRESS];

pub(super) fn option(context: &Context, runs: &Runs) -> Option<Event> {
    let record = context.record();
    if !record.has_sweeps {
        return None;
    }
    // During a deploy or a pause of the saga, the simulator keeps some due runs from all workers. A simulated worker has
    // next to no `missing_after`, so its sweep would quarantine them at once.
    let holds_back_a_run = runs.iter().any(|run| run.is_open() && !record.can_be_claimed(&run.row));
    if holds_back_a_run { None } else { Some(Kind::Sweep.event()) }
}

/// Starts a sweep on the newest healthy worker.
pub(super) async fn perform(context: &Context, runs: &Runs) -> Result<(), ClientError> {
    let mut workers = healthy_workers(context);
    // An idle simulated worker does not renew by itself, so the sweep would take it for lost.
    for worker in &workers {
        context.store.renew(worker.worker(), context.lease).await?;
    }
    let Some(worker) = workers.pop() else { return Ok(()) };
    // The simulator delays the reads of registers while nothing changes.
    context.change();
    let have_all_ended = runs.iter().all(|run| !run.is_open());
    let store = context.store.clone();
    let chooser = context.chooser.clone();
    // It needs its own task, because a fault can make the worker die or freeze in the middle of the sweep.
    tokio::spawn(async move {
        worker.sweep_now().await;
        if have_all_ended && let Some(family) = first_leftover(&*store).await {
            let prefix = family.prefix.trim_end();
            chooser.report_violation(format!("all runs have ended, but a sweep has left a register `{prefix} ..`"));
        }
        chooser.wake_driver.notify_one();
    });
    Ok(())
}

fn healthy_workers(context: &Context) -> Vec<Arc<Engine<()>>> {
    let mut healthy = Vec::new();
    for (number, worker) in (1..).zip(context.workers()) {
        if context.chooser.is_healthy(number) {
            healthy.push(worker);
        }
    }
    healthy
}

/// Returns whether all runs have ended, and have left a register for the sweep.
pub(crate) async fn has_leftovers(context: &Context, runs: &Runs) -> bool {
    let has_sweeps = context.record().has_sweeps;
    has_sweeps && runs.iter().all(|run| !run.is_open()) && first_leftover(&*context.store).await.is_some()
}

async fn first_leftover(store: &dyn saga_store::OperatorStore) -> Option<Family> {
    let registers = store.registers()?;
    for family in OF_OPEN_RUNS {
        if matches!(family.has_any(registers).await, Ok(true)) {
            return Some(family);
        }
    }
    None
}
