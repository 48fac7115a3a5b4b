//! The events of [`Explore::everything`](super::Explore::everything): their preconditions and their execution.
//!
//! Events call the same APIs as real operators and programs. If the engine refuses an event, the state stays the same,
//! so the search prunes that schedule.

pub(super) mod adoption;
mod archive;
pub(super) mod competitors;
pub(super) mod crash_loops;
pub(super) mod deploys;
pub(super) mod handovers;
mod messages;
pub(super) mod outages;
pub(super) mod pauses;
pub(super) mod reports;
pub(super) mod restores;
mod retries;
mod reviews;
mod rewinds;
mod states;
pub(super) mod sweeps;

use super::choice::Choice;
use super::choice::event::{Event, Kind};
use super::context::Context;
use super::record::Topic;
use super::reduction;
use super::runs::Runs;
use saga_engine::ClientError;
use saga_model::exchange::Code;
use saga_model::run::RunId;
use saga_store::Append;

/// Whether faults and events apply to the run. Competing runs are exempt, to limit the number of schedules.
pub(super) fn is_explored(context: &Context, run: RunId) -> bool {
    !context.record().competitors.contains(&run)
}

/// Returns the events that can occur before the first worker starts.
pub(super) fn before_start(context: &Context, adoptable: &adoption::Adoptable) -> Vec<Choice> {
    let mut events = Vec::from_iter(deploys::before_start(context));
    if context.chooser.allows_event() {
        events.extend(competitors::options(context).into_iter().chain(adoptable.options()));
        events.extend(outages::options(context));
        let other_path = if context.record().has_direct_claims { Kind::SeparateClaims } else { Kind::DirectClaims };
        if context.sagas.can_use_direct_claims() {
            events.push(other_path.event());
        }
        events.extend(deploys::overlap_at_start(context));
    }
    events.into_iter().map(Choice::Event).collect()
}

/// Returns the events that can race with the commit of `append`.
pub(super) async fn before_commit(context: &Context, append: &Append) -> Vec<Choice> {
    if !context.chooser.allows_event() || reduction::skips_events_before(context, append) {
        return Vec::new();
    }
    let runs = context.runs().await;
    let mut events = at_any_time(context, &runs);
    events.extend(deploys::overlap_at_commit(context, &runs, append));
    reduction::filter_commit_events(context, &runs, &mut events);
    events.into_iter().map(Choice::Event).collect()
}

fn at_any_time(context: &Context, runs: &Runs) -> Vec<Event> {
    let mut events = Vec::from_iter(competitors::options(context));
    if runs.iter().any(|run| run.is_open()) {
        events.extend(outages::options(context));
    }
    for run in runs.iter().filter(|run| is_explored(context, run.id) && !context.is_past_last_turn(run)) {
        events.extend(reports::options(context, runs, run));
        events.extend(pauses::options(context, runs, run));
        events.extend(rewinds::options(run));
        events.extend(retries::option(context, run));
        events.extend(retries::review_option(run));
        events.extend(states::options(context, runs, run));
    }
    events
}

/// Returns the events that can occur while the workers are idle.
pub(super) async fn when_idle(context: &Context, runs: &Runs) -> Vec<Choice> {
    let mut events = Vec::from_iter(deploys::next_step(context, runs));
    if context.chooser.allows_event() && !reduction::skips_events_when_idle(context, runs) {
        events.extend(at_any_time(context, runs));
        events.extend(deploys::options(context, runs));
        events.extend(archive::options(context, runs));
        events.extend(sweeps::option(context, runs));
        let reviews = context.open_reviews().await;
        for run in runs.iter().filter(|run| is_explored(context, run.id)) {
            events.extend(reports::discrepancies(context, runs, run));
            events.extend(messages::options(context, runs, run, &reviews));
        }
        reduction::filter_idle_events(context, &mut events);
    }
    events.into_iter().map(Choice::Event).collect()
}

/// Chooses a response to the first wait, review or pause that has none. Returns `false` if all have a response.
pub(super) async fn respond(context: &Context, runs: &Runs) -> bool {
    let reviews = context.open_reviews().await;
    if let Some(review) = reviews.iter().find(|review| Code::of(&review.last) == Some(Code::UnreadableSignal))
        && context.record().handled.insert((review.run, Topic::Review(review.review)))
    {
        report_failure(context, "closing a review", messages::close_unreadable(context, review).await);
        return true;
    }
    let prompt = messages::prompt(context, runs, &reviews)
        .or_else(|| reviews::prompt(context, runs, &reviews))
        .or_else(|| pauses::prompt(context, runs));
    let Some((run, label, options)) = prompt else { return false };
    match context.choose(Some(run), label, options).await {
        Some(Choice::Receive(message)) => {
            report_failure(context, "a signal", messages::send(context, run, message).await);
        }
        Some(Choice::Event(event)) => perform(context, event).await,
        _ => {}
    }
    true
}

/// Forgets the responses to closed waits and reviews, so that they do not affect the state hash.
pub(super) async fn forget_closed_topics(context: &Context, runs: &Runs) {
    if context.record().handled.is_empty() {
        return;
    }
    let reviews = context.open_reviews().await;
    context.record().handled.retain(|(id, topic)| match topic {
        Topic::Wait(call) => {
            runs.by_id(*id).is_some_and(|run| run.is_forward() && run.open_waits().any(|(open, _)| open == *call))
        }
        Topic::Review(number) => reviews.iter().any(|review| (review.run, review.review) == (*id, *number)),
    });
}

/// Finishes a deploy or ends the pauses, once nothing else can happen. Returns whether that changed anything.
pub(super) async fn release(context: &Context, runs: &Runs) -> bool {
    let released = if deploys::finish(context, runs) { Ok(true) } else { pauses::resume_all(context, runs).await };
    report_failure(context, "a resume", released).unwrap_or(false)
}

/// Performs an event, and wakes the driver. Records the items that the event has added to its run's inbox, so that the
/// invariants can check what becomes of them.
pub(super) async fn perform(context: &Context, event: Event) {
    let runs = context.runs().await;
    let (run, last_item_before) = match runs.get(usize::from(event.run)) {
        Some(target) => (target.id, target.row.inbox_last),
        None => (RunId(uuid::Uuid::nil()), 0),
    };
    let result = Box::pin(dispatch(context, &runs, event)).await;
    report_failure(context, event.name(), result);
    let last_item = context.inbox_last(run).await;
    if event.kind != Kind::Resend {
        let new_items = last_item_before + 1..=last_item;
        context.record().accepted.extend(new_items.map(|item| (run, item, event.name())));
    }
    context.change();
    context.chooser.wake_driver.notify_one();
}

async fn dispatch(context: &Context, runs: &Runs, event: Event) -> Result<(), ClientError> {
    // These events concern no single run.
    match event.kind {
        Kind::Restore => return restores::perform(context, event).await,
        Kind::Sweep => return sweeps::perform(context, runs).await,
        Kind::Compete => return competitors::start(context).await,
        Kind::Outage | Kind::LongOutage | Kind::LostReplies | Kind::Maintenance => {
            return outages::perform(context, event).await;
        }
        Kind::DirectClaims | Kind::SeparateClaims => {
            context.record().has_direct_claims = event.kind == Kind::DirectClaims;
            return Ok(());
        }
        Kind::StartOld | Kind::Deploy | Kind::Overlap | Kind::Rollback | Kind::Restart => {
            return deploys::perform(context, runs, event.kind).await;
        }
        _ => {}
    }
    let Some(run) = runs.get(usize::from(event.run)) else { return Ok(()) };
    match event.kind {
        Kind::Pause | Kind::Resume | Kind::Cancel | Kind::PauseSaga => pauses::perform(context, run, event.kind).await,
        Kind::Rewind => rewinds::perform(context, runs, run, event.call()).await,
        Kind::RetryNow => retries::perform(context, run).await,
        Kind::RequestReview => retries::request_review(context, run).await,
        Kind::Mark
        | Kind::Retry
        | Kind::Verify
        | Kind::Compensate
        | Kind::Abandon
        | Kind::Keep
        | Kind::ReleaseClaim => reviews::decide(context, runs, run, event.kind).await,
        Kind::Skip => reviews::skip(context, run).await,
        Kind::Correct => reviews::correct(context, runs, run, event.call()).await,
        Kind::Answer | Kind::AnswerLate | Kind::AnswerSecond => messages::answer(context, run, event).await,
        Kind::Resend => messages::resend(context, run).await,
        Kind::UnreadableSignal | Kind::UnreadableFromProgram => messages::send_unreadable(context, run, event).await,
        Kind::StateSend | Kind::StateCancel | Kind::StaleCancel => states::use_handle(context, runs, run, event).await,
        Kind::StaleSend => states::post_stale(context, runs, run, event).await,
        Kind::Archive => archive::perform(context, runs).await,
        _ => reports::perform(context, run, event).await,
    }
}

/// Reports an error as a violation. Events get no store faults, so an error means the engine cannot read its own data.
fn report_failure<T>(context: &Context, action: &str, result: Result<T, ClientError>) -> Option<T> {
    match result {
        Ok(value) => Some(value),
        Err(error) => {
            context.chooser.report_violation(format!("`{action}` fails: {error}"));
            None
        }
    }
}
