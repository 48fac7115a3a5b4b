//! Leaves choices out of the exhaustive search that would only repeat another one, so that pairs of a fault and an
//! event stay affordable. Random schedules and replays have all choices, and so has the search until its first event.

use super::choice::Choice;
use super::event::{Event, Kind};
use super::runs::Runs;
use super::stage::Stage;
use saga_model::decide::State;
use saga_model::journal::StepStatus;
use saga_store::{Append, LeaseAction};

fn is_after_an_event(stage: &Stage) -> bool {
    stage.has_events && stage.director.is_searching() && stage.director.has_played_an_event()
}

/// Whether a worker may hold a share of a limit or a key, so that it matters how exactly it is lost.
fn is_contested(stage: &Stage) -> bool {
    stage.cast.declarations().iter().any(|saga| saga.alone.is_some() || !saga.limits.is_empty())
}

/// A death around an attempt leaves the same journal and effects as one at the commit before or after it. A failure of
/// the blob store differs from a lost reply only in how often the attempt is repeated.
pub(crate) fn faults_of_an_attempt(stage: &Stage, options: &mut Vec<Choice>) {
    if is_after_an_event(stage) {
        options.retain(|option| *option != Choice::BlobStoreFails);
    }
    if is_after_an_event(stage) && !is_contested(stage) {
        options.retain(|option| !matches!(option, Choice::DieBefore | Choice::DieAfter));
    }
}

/// A disconnect differs from a death only in what the worker remembers, so the search plays it only during an attempt
/// that must not be repeated.
pub(crate) fn may_disconnect(stage: &Stage, must_not_repeat: bool) -> bool {
    stage.has_events && (must_not_repeat || !stage.director.is_searching())
}

pub(crate) fn faults_of_a_commit(stage: &Stage, append: &Append, options: &mut Vec<Choice>) {
    if !is_after_an_event(stage) {
        return;
    }
    let is_undoing = matches!(append.head.state, State::Unwinding | State::Cancelled | State::Refused);
    let first_post = options.iter().copied().find(|option| matches!(option, Choice::Post(_)));
    options.retain(|option| match option {
        // The worker repeats the same commit.
        Choice::StoreFails => false,
        // The next worker finds what it would after a death.
        Choice::Freeze => is_contested(stage),
        // An unwind reads no signal. Otherwise one is enough to come too early: the waits get each of them.
        Choice::Post(_) => !is_undoing && Some(*option) == first_post,
        _ => true,
    });
}

/// Whether the search skips the events before this commit, because the workers are idle after it and they come then.
pub(crate) fn skips_events_before(stage: &Stage, append: &Append) -> bool {
    let rests = append.then != LeaseAction::Keep && !append.head.state.is_terminal();
    rests && append.relatives.is_empty() && stage.director.is_searching()
}

/// Whether the search skips the events while a lost worker's lease runs out. They come at the next worker's commits.
pub(crate) fn skips_events_when_idle(stage: &Stage, runs: &Runs) -> bool {
    stage.director.is_searching() && runs.iter().any(|run| run.row.worker.is_some() && !stage.is_at_work(&run.row))
}

/// Keeps the events that can race with a commit. The others are played when the workers are next idle.
pub(crate) fn events_of_a_commit(stage: &Stage, runs: &Runs, events: &mut Vec<Event>) {
    if !stage.director.is_searching() {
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
            // Without a limit, a worker goes on with the run that it has.
            Kind::PauseSaga => stage.limits().next().is_some(),
            _ => true,
        }
    });
}

/// Leaves out, after a fault, the events that do not depend on how the run came here. A missing effect still comes to
/// light there, by a report.
pub(crate) fn events_when_idle(stage: &Stage, events: &mut Vec<Event>) {
    if stage.director.is_searching() && !stage.director.is_good_day() && !stage.director.has_played_an_event() {
        events.retain(|event| match event.kind {
            Kind::Dispute | Kind::DisputeAndReport | Kind::ReportOtherOutput => false,
            Kind::PauseSaga => stage.limits().next().is_some(),
            _ => true,
        });
    }
}
