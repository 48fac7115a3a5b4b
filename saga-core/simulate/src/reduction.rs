//! Search-space reduction: omits redundant choices, so that combinations of a fault and an event stay affordable.
//!
//! Random schedules and replays keep all choices. Except for disconnects, kills and secondary faults, the search omits
//! faults only after a schedule's first event.
//!
//! A *secondary* fault is one that the search tries after all other schedules (`Choice::is_secondary`). A saga is
//! *contested* if its runs can compete for a limit or for an `exclusive` or `once` key.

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

/// Removes redundant attempt faults. A worker that dies just before or after an attempt leaves the same journal and
/// effects as one that dies at the adjacent commit. A blob store failure differs from a lost reply only in the number
/// of retries.
pub(crate) fn filter_attempt_faults(context: &Context, options: &mut Vec<Choice>) {
    if !is_after_an_event(context) {
        return;
    }
    options.retain(|option| match option {
        Choice::BlobStoreFails => false,
        // If a worker may hold an `exclusive` key or a share of a limit, the exact moment of its death matters.
        Choice::DieBefore | Choice::DieAfter => context.sagas.is_contested(),
        _ => true,
    });
}

/// Limits the search to one secondary fault per schedule, in a call's first attempt or first retry. Only a request in
/// progress also follows an event, because it can outlast the `exclusive` key that a competitor waits for.
pub(crate) fn filter_secondary_faults(context: &Context, attempt: u32, options: &mut Vec<Choice>) {
    if !context.chooser.is_searching() {
        return;
    }
    let is_allowed = attempt <= 2 && !context.chooser.has_taken(Choice::is_secondary);
    let has_had_event = context.chooser.has_had_event();
    let has_competitors = !context.record().competitors.is_empty();
    options.retain(|option| {
        if !option.is_secondary() {
            return true;
        }
        let may_follow_event = has_competitors && *option == Choice::InProgress;
        if has_had_event && !may_follow_event {
            return false;
        }
        is_allowed
    });
}

/// Whether to offer a disconnect. A disconnected worker differs from a dead one only in that it keeps its memory, so
/// the search injects a disconnect only during an attempt that must not be repeated.
pub(crate) fn may_disconnect(context: &Context, must_not_repeat: bool) -> bool {
    if !context.has_events {
        return false;
    }
    must_not_repeat || !context.chooser.is_searching()
}

/// Whether to offer an early takeover. The search injects it only as a schedule's first deviation, because it differs
/// from another death only in what happens afterwards.
pub(crate) fn may_kill(context: &Context) -> bool {
    if !context.has_events {
        return false;
    }
    context.chooser.is_happy_path() || !context.chooser.is_searching()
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
        // To other workers, a freeze looks like a death, unless the worker holds an `exclusive` key or a share of a
        // limit.
        Choice::Freeze => context.sagas.is_contested(),
        // An unwind reads no signals. Outside an unwind, one early signal is enough, as each wait tries every signal.
        Choice::Post(_) => !is_undoing && Some(*option) == first_post,
        _ => true,
    });
}

/// Whether the search skips the events before this commit. It does if the workers are idle afterwards, because the same
/// events are offered then.
pub(crate) fn skips_events_before(context: &Context, append: &Append) -> bool {
    let becomes_idle = append.then != LeaseAction::Keep && !append.head.state.is_terminal();
    becomes_idle && append.relatives.is_empty() && context.chooser.is_searching()
}

/// Whether the search skips events, because a lost worker still has a lease. The next worker's commits offer them.
pub(crate) fn skips_events_when_idle(context: &Context, runs: &Runs) -> bool {
    context.chooser.is_searching()
        && runs.iter().any(|run| run.row.worker.is_some() && !context.has_healthy_worker(&run.row))
}

/// Keeps the events that can race with a commit. The others are offered when the workers are next idle.
pub(crate) fn filter_commit_events(context: &Context, runs: &Runs, events: &mut Vec<Event>) {
    if !context.chooser.is_searching() {
        return;
    }
    events.retain(|event| {
        let run = runs.get(usize::from(event.run));
        let is_unsettled = run.and_then(|run| run.step(event.call())).is_some_and(|step| {
            let is_under_way = step.status == StepStatus::Open || step.undo.started > 0;
            is_under_way && step.undone.is_none()
        });
        match event.kind {
            Kind::ReportApplied | Kind::ReportFailed | Kind::ReportFailedUntimed => is_unsettled,
            Kind::Rewind => run.is_some_and(|run| !run.past_pivot() && run.open_review().is_none()),
            // Its review multiplies the schedules, so the search tries it only while the run waits.
            Kind::RequestReview => false,
            // Without a limit, a saga pause does not affect a leased run.
            Kind::PauseSaga => context.sagas.limits().next().is_some(),
            _ => true,
        }
    });
}

/// In a schedule that has had a fault, removes the events whose result does not depend on the run's history.
/// `ReportMissing` stays, so that lost effects are still covered.
pub(crate) fn filter_idle_events(context: &Context, events: &mut Vec<Event>) {
    if context.chooser.is_searching() && !context.chooser.is_happy_path() && !context.chooser.has_had_event() {
        events.retain(|event| match event.kind {
            Kind::Dispute | Kind::DisputeAndReport | Kind::ReportOtherOutput | Kind::UnreadableFromProgram => false,
            Kind::PauseSaga => context.sagas.limits().next().is_some(),
            _ => true,
        });
    }
}
