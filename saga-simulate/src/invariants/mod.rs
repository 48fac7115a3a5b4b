//! The invariants, and when each is checked.
//!
//! They compare the journals with the world and the simulator's own record, and return a message on a violation.
//! `base` and `compounds` apply to every exploration, and the others need
//! [`Explore::everything`](super::Explore::everything).

mod accepted;
pub(super) mod alone;
pub(super) mod approvals;
pub(super) mod base;
mod commit;
pub(super) mod compounds;
pub(super) mod limits;
pub(super) mod liveness;
mod pauses;
mod pivots;
mod reviews;
mod rewinds;
mod timers;
mod turns;
mod versions;

pub(super) use commit::Commit;

use super::runs::Runs;
use super::stage::Stage;

/// Checks a commit that the store has accepted, and updates the record.
pub(super) async fn after_commit(stage: &Stage, commit: &Commit) -> Option<String> {
    // An earlier schedule has checked the commits up to the last choice.
    let violation =
        if stage.director.is_past_schedule() { check_commit(stage, &stage.runs().await, commit) } else { None };
    if commit.makes_a_call() {
        stage.record().active.insert(commit.run, commit.generation);
    }
    if commit.has("went_back") {
        accepted::note_dropped_messages(stage, stage.runs().await.by_id(commit.run)?).await;
    }
    violation
}

fn check_commit(stage: &Stage, runs: &Runs, commit: &Commit) -> Option<String> {
    let run = runs.by_id(commit.run)?;
    pivots::check(stage, runs, run, commit)
        .or_else(|| pauses::check(stage, runs, run, commit))
        .or_else(|| alone::check(stage, runs, run, commit))
        .or_else(|| limits::check_delay(stage, run, commit))
        .or_else(|| timers::check(stage, run, commit))
        .or_else(|| rewinds::check_starts(runs, run, commit))
        .or_else(|| versions::check(stage, run, commit))
        .or_else(|| turns::check(runs, run, commit))
}

/// Checks the invariants that hold once the workers have consumed all input.
pub(super) async fn when_settled(stage: &Stage, runs: &Runs) -> Option<String> {
    pauses::note_settled(stage, runs);
    if !stage.director.is_past_schedule() {
        // An earlier schedule has checked all this.
        let mut record = stage.record();
        record.needs_review.clear();
        record.late_answers.clear();
        return None;
    }
    if let Some(violation) = reviews::check(stage, runs).await {
        return Some(violation);
    }
    if let Some(violation) = timers::check_late_answers(stage, runs).await {
        return Some(violation);
    }
    if let Some(violation) = rewinds::check(stage, runs).await {
        return Some(violation);
    }
    accepted::check_requests(stage, runs).await
}

/// Checks the invariants that hold when no timer is left, before an operator ends the remaining pauses.
pub(super) fn before_release(stage: &Stage, runs: &Runs) -> Option<String> {
    pauses::check_ends(stage, runs)
}

pub(super) async fn at_end(stage: &Stage, runs: &Runs) -> Option<String> {
    let reviews = stage.open_reviews().await;
    let violation = liveness::check(stage, runs, &reviews)
        .or_else(|| rewinds::check_races(runs))
        .or_else(|| versions::check_deadlines(stage, runs));
    match violation {
        None => accepted::check_inboxes(stage, runs).await,
        violation => violation,
    }
}
