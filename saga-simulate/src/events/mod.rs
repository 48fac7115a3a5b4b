//! When each event of [`Explore::everything`](super::Explore::everything) can occur, and how it is performed.
//!
//! Events use the same functions as real operators and programs. A refused event changes nothing, so its schedule is
//! pruned.

pub(super) mod adoption;
mod archive;
pub(super) mod competitors;
pub(super) mod deploys;
mod messages;
pub(super) mod pauses;
pub(super) mod reports;
mod reviews;
mod rewinds;

use super::choice::Choice;
use super::choice::event::{Event, Kind};
use super::record::Topic;
use super::reduction;
use super::runs::Runs;
use super::stage::Stage;
use saga_engine::ClientError;
use saga_model::run::RunId;
use saga_store::Append;

/// Whether faults and events apply to the run. Competing runs are exempt, because their schedules would multiply.
pub(super) fn is_explored(stage: &Stage, run: RunId) -> bool {
    !stage.record().competitors.contains(&run)
}

pub(super) fn before_start(stage: &Stage, adoptable: &adoption::Adoptable) -> Vec<Choice> {
    let mut events = Vec::from_iter(deploys::before_start(stage));
    if stage.director.allows_event() {
        events.extend(competitors::options(stage).into_iter().chain(adoptable.options()));
    }
    events.into_iter().map(Choice::Event).collect()
}

pub(super) async fn before_a_commit(stage: &Stage, append: &Append) -> Vec<Choice> {
    if !stage.director.allows_event() || reduction::skips_events_before(stage, append) {
        return Vec::new();
    }
    let runs = stage.runs().await;
    let mut events = at_any_time(stage, &runs);
    reduction::filter_commit_events(stage, &runs, &mut events);
    events.into_iter().map(Choice::Event).collect()
}

fn at_any_time(stage: &Stage, runs: &Runs) -> Vec<Event> {
    let mut events = Vec::from_iter(competitors::options(stage));
    for (position, run) in runs.iter().enumerate() {
        if is_explored(stage, run.id) && !stage.is_past_last_turn(run) {
            events.extend(reports::options(stage, runs, position, run));
            events.extend(pauses::options(stage, runs, position, run));
            events.extend(rewinds::options(position, run));
        }
    }
    events
}

pub(super) async fn when_idle(stage: &Stage, runs: &Runs) -> Vec<Choice> {
    let mut events = Vec::from_iter(deploys::next_step(stage, runs));
    if stage.director.allows_event() && !reduction::skips_events_when_idle(stage, runs) {
        events.extend(at_any_time(stage, runs));
        events.extend(deploys::options(stage, runs));
        events.extend(archive::options(stage, runs));
        let reviews = stage.open_reviews().await;
        for (position, run) in runs.iter().enumerate().filter(|(_, run)| is_explored(stage, run.id)) {
            events.extend(reports::discrepancies(stage, runs, position, run));
            events.extend(messages::options(stage, runs, position, run, &reviews));
        }
        reduction::filter_idle_events(stage, &mut events);
    }
    events.into_iter().map(Choice::Event).collect()
}

/// Chooses a response to the first wait, review or pause that has none. Returns whether there was one.
pub(super) async fn respond(stage: &Stage, runs: &Runs) -> bool {
    let reviews = stage.open_reviews().await;
    let prompt = messages::prompt(stage, runs, &reviews)
        .or_else(|| reviews::prompt(stage, runs, &reviews))
        .or_else(|| pauses::prompt(stage, runs));
    let Some((run, label, options)) = prompt else { return false };
    match stage.choose(Some(run), label, options).await {
        Some(Choice::Receive(message)) => {
            report_failure(stage, "a signal", messages::send(stage, run, message).await);
        }
        Some(Choice::Event(event)) => perform(stage, event).await,
        _ => {}
    }
    true
}

/// Forgets the responses to closed waits and reviews, so that they do not affect the state hash.
pub(super) async fn forget_closed_topics(stage: &Stage, runs: &Runs) {
    if stage.record().handled.is_empty() {
        return;
    }
    let reviews = stage.open_reviews().await;
    stage.record().handled.retain(|(id, topic)| match topic {
        Topic::Wait(call) => {
            runs.by_id(*id).is_some_and(|run| run.is_forward() && run.open_waits().any(|(open, _)| open == *call))
        }
        Topic::Review(number) => reviews.iter().any(|review| (review.run, review.review) == (*id, *number)),
    });
}

/// Finishes a deploy or ends the pauses, once nothing else can happen. Returns whether that changed anything.
pub(super) async fn release(stage: &Stage, runs: &Runs) -> bool {
    let released = match deploys::finish(stage, runs) {
        true => Ok(true),
        false => pauses::resume_all(stage, runs).await,
    };
    report_failure(stage, "a resume", released).unwrap_or(false)
}

pub(super) async fn perform(stage: &Stage, event: Event) {
    let runs = stage.runs().await;
    let before = match runs.get(usize::from(event.run)) {
        Some(run) => (run.id, run.row.inbox_last),
        None => (RunId(uuid::Uuid::nil()), 0),
    };
    report_failure(stage, event.name(), Box::pin(dispatch(stage, &runs, event)).await);
    let (run, last) = (before.0, stage.inbox_last(before.0).await);
    if event.kind != Kind::Resend {
        stage.record().accepted.extend((before.1 + 1..=last).map(|item| (run, item, event.name())));
    }
    stage.change();
    stage.director.happened.notify_one();
}

async fn dispatch(stage: &Stage, runs: &Runs, event: Event) -> Result<(), ClientError> {
    match event.kind {
        Kind::Compete => return competitors::start(stage).await,
        Kind::StartOld | Kind::Deploy | Kind::Overlap | Kind::Rollback | Kind::Restart => {
            return deploys::perform(stage, runs, event.kind).await;
        }
        _ => {}
    }
    let Some(run) = runs.get(usize::from(event.run)) else { return Ok(()) };
    match event.kind {
        Kind::Pause | Kind::Resume | Kind::Cancel | Kind::PauseSaga => pauses::perform(stage, run, event.kind).await,
        Kind::Rewind => rewinds::perform(stage, runs, run, event.call()).await,
        Kind::Mark | Kind::Retry | Kind::Verify | Kind::Compensate | Kind::Abandon => {
            reviews::decide(stage, runs, run, event.kind).await
        }
        Kind::Correct => reviews::correct(stage, runs, run, event.call()).await,
        Kind::Answer | Kind::AnswerLate => messages::answer(stage, run, event).await,
        Kind::Resend => messages::resend(stage, run).await,
        Kind::Archive => archive::perform(stage, runs).await,
        _ => reports::perform(stage, run, event).await,
    }
}

/// Reports an error as a violation. No store fault is injected into events, so the engine cannot read its own data.
fn report_failure<T>(stage: &Stage, action: &str, result: Result<T, ClientError>) -> Option<T> {
    result.map_err(|error| stage.director.fault(format!("`{action}` fails: {error}"))).ok()
}
