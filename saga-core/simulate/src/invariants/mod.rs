//! The invariants, and when each is checked.
//!
//! They compare the journals with the world and the simulator's own record, and return a message on a violation.
//! `base`, `backoff`, `compounds`, `declarations`, `once`, `quarantines` and `violations` apply to every exploration, and
//! the others need [`Explore::everything`](super::Explore::everything).

mod accepted;
pub(super) mod approvals;
pub(super) mod backoff;
pub(super) mod base;
mod breakers;
mod commit;
pub(super) mod compounds;
mod decisions;
pub(super) mod declarations;
pub(super) mod exclusive;
pub(super) mod inbox;
pub(super) mod keys;
pub(super) mod limits;
pub(super) mod liveness;
pub(super) mod once;
pub(super) mod pauses;
mod pivots;
pub(super) mod quarantines;
pub(super) mod restores;
mod reviews;
mod rewinds;
mod takeovers;
mod timers;
mod turns;
mod versions;
pub(super) mod violations;

pub(super) use commit::Commit;

use super::context::Context;
use super::record::Generation;
use super::runs::Runs;
use saga_store::Append;

/// Checks an accepted append in any exploration, and updates the record.
pub(super) async fn after_append(context: &Context, append: &Append, generation: Generation) -> Option<String> {
    if context.has_events && context.sagas.has_once() {
        context.with_run(append.run, |run| once::note_append(context, run, append, generation)).await.ok()?;
    }
    append.entries.iter().find(|entry| entry.kind == "review_opened")?;
    let runs = context.runs().await;
    violations::check(context, &runs, runs.by_id(append.run)?)
}

/// Checks a commit that the store has accepted, and updates the record.
pub(super) async fn after_commit(context: &Context, commit: &Commit) -> Option<String> {
    // An earlier execution has already checked the commits up to the schedule's last choice.
    let violation = if context.chooser.is_past_schedule() {
        check_commit(context, &context.runs().await, commit).await
    } else {
        None
    };
    if commit.makes_a_call() {
        context.record().active.insert(commit.run, commit.generation);
    }
    if commit.has("went_back") {
        accepted::note_dropped_messages(context, context.runs().await.by_id(commit.run)?).await;
    }
    violation
}

async fn check_commit(context: &Context, runs: &Runs, commit: &Commit) -> Option<String> {
    let run = runs.by_id(commit.run)?;
    pivots::check(context, runs, run, commit)
        .or_else(|| pauses::check(context, runs, run, commit))
        .or_else(|| exclusive::check(context, runs, run, commit))
        .or_else(|| exclusive::check_delay(context, runs, run, commit))
        .or_else(|| limits::check_delay(context, run, commit))
        .or_else(|| breakers::check(context, run, commit))
        .or_else(|| takeovers::check(context, run))
        .or_else(|| takeovers::check_requested_review(context, run, commit))
        .or_else(|| timers::check(context, run, commit))
        .or_else(|| rewinds::check_starts(runs, run, commit))
        .or_else(|| versions::check(context, run, commit))
        .or_else(|| turns::check(runs, run, commit))
        .or(decisions::check(context, run, commit).await)
}

pub(super) async fn when_settled(context: &Context, runs: &Runs) -> Option<String> {
    pauses::note_settled(context, runs);
    if !context.chooser.is_past_schedule() {
        // An earlier execution has already checked this state.
        let mut record = context.record();
        record.needs_review.clear();
        record.late_answers.clear();
        return None;
    }
    if let Some(violation) = reviews::check(context, runs).await {
        return Some(violation);
    }
    if let Some(violation) = timers::check_late_answers(context, runs).await {
        return Some(violation);
    }
    if let Some(violation) = rewinds::check(context, runs).await {
        return Some(violation);
    }
    accepted::check_requests(context, runs).await
}

pub(super) async fn at_end(context: &Context, runs: &Runs) -> Option<String> {
    let reviews = context.open_reviews().await;
    let violation = liveness::check(context, runs, &reviews)
        .or_else(|| rewinds::check_races(runs))
        .or_else(|| versions::check_deadlines(context, runs));
    match violation {
        None => accepted::check_inboxes(context, runs).await,
        violation => violation,
    }
}
