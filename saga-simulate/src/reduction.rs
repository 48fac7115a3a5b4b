//! Search-space reduction: omits redundant choices, so that combinations of a fault and an event stay affordable.
//!
//! Random schedules and replays keep all choices, and the search keeps all faults until its first event.

use super::choice::Choice;
use super::choice::event::{Event, Kind};
use super::context::Context;
use super::runs::Runs;
use saga_model::decide::State;
use saga_model::journal::StepStatus;
use saga_store::{Append, LeaseAction};

fn is_after_an_event(context: &Context) -> bool {
    context.has_events && context.chooser.is_searching() && context.chooser.has_had_event()
}

/// Removes redundant attempt faults. A death around an attempt leaves the same journal and effects as one at the
/// adjacent commit. A blob store failure differs from a lost reply only in the number of retries.
pub(crate) fn filter_attempt_faults(context: &Context, options: &mut Vec<Choice>) {
    if !is_after_an_event(context) {
        return;
    }
    options.retain(|option| match option {
        Choice::BlobStoreFails => false,
        // If a worker may hold a key or part of a limit, the exact way it is lost matters.
        Choice::DieBefore | Choice::DieAfter => context.sagas.is_contested(),
        _ => true,
    });
}

/// Whether to offer a disconnect. It differs from a death only in what the worker remembers, so the search injects it
/// only during an attempt that must not be repeated.
pub(crate) fn may_disconnect(context: &Context, must_not_repeat: bool) -> bool {
    context.has_events && (must_not_repeat || !context.chooser.is_searching())
}

pub(crate) fn filter_commit_faults(context: &Context, append: &Append, options: &mut Vec<Choice>) {
    if !is_after_an_event(context) {
        return;
    }
    let is_undoing = matches!(append.head.state, State::Unwinding | State::Cancelled | State::Refused);
    let first_post = options.iter().copied().find(|option| matches!(option, Choice::Post(_)));
    options.retain(|option| match option {
        // The worker retries the same commit.
        Choice::StoreFails => false,
        // The next worker sees the same state as after a death, unless this one holds a key or part of a limit.
        Choice::Freeze => context.sagas.is_contested(),
        // An unwind reads no signals. Otherwise one early signal is enough, because each wait tries them all.
        Choice::Post(_) => !is_undoing && Some(*option) == first_post,
        _ => true,
    });
}

/// Whether the search skips the events before this commit, because the workers are idle after it and get them then.
pub(crate) fn skips_events_before(context: &Context, append: &Append) -> bool {
    let becomes_idle = append.then != LeaseAction::Keep && !append.head.state.is_terminal();
    becomes_idle && append.relatives.is_empty() && context.chooser.is_searching()
}

/// Whether the search skips events while a lost worker's lease expires. They occur at the next worker's commits.
pub(crate) fn skips_events_when_idle(context: &Context, runs: &Runs) -> bool {
    context.chooser.is_searching()
        && runs.iter().any(|run| run.row.worker.is_some() && !context.has_healthy_worker(&run.row))
}

/// Keeps the events that can race with a commit. The others occur when the workers are next idle.
pub(crate) fn filter_commit_events(context: &Context, runs: &Runs, events: &mut Vec<Event>) {
    if !context.chooser.is_searching() {
        return;
    }
    events.retain(|event| {
        let run = runs.get(usize::from(event.run));
        let is_unsettled = run
            .and_then(|run| run.step(event.call()))
            .is_some_and(|step| step.undone.is_none() && (step.status == StepStatus::Open || step.undo.started > 0));
        match event.kind {
            Kind::ReportApplied | Kind::ReportFailed | Kind::ReportFailedUntimed => is_unsettled,
            Kind::Rewind => run.is_some_and(|run| !run.past_pivot() && run.open_review().is_none()),
            // Without a limit, a saga pause does not affect a leased run.
            Kind::PauseSaga => context.sagas.limits().next().is_some(),
            _ => true,
        }
    });
}

/// After a fault, removes the events that do not depend on the run's history. A report can still reveal a missing
/// effect.
pub(crate) fn filter_idle_events(context: &Context, events: &mut Vec<Event>) {
    if context.chooser.is_searching() && !context.chooser.is_happy_path() && !context.chooser.has_had_event() {
        events.retain(|event| match event.kind {
            Kind::Dispute | Kind::DisputeAndReport | Kind::ReportOtherOutput => false,
            Kind::PauseSaga => context.sagas.limits().next().is_some(),
            _ => true,
        });
    }
}
