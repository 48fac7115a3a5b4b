//! The invariants, and when each is checked.
//!
//! An invariant compares the journals with the world and with the simulator's own record. It is a function named
//! `check_*` that returns the message of a violation, or `None` if the rule holds or does not apply. An execution
//! reports only its first violation, so the tables list the rules in the order in which they are checked.
//!
//! # In every exploration
//!
//! | when | module | rule |
//! | --- | --- | --- |
//! | an attempt starts | `base::attempts` | its worker holds the run, it is in the journal, and it overtakes no request |
//! | | | no step is sent in an unwind, and only outstanding effects are undone, the latest first |
//! | | `declarations` | the effects that it `requires` exist, and no undo passes a pivot |
//! | | `backoff` | the backoff after the last failure has passed |
//! | | `keys` | the service has neither stored a refusal under its key nor forgotten that key |
//! | a step takes effect | `once` | a `once` key has one effect |
//! | a review opens | `violations` | the saga has not violated a declaration |
//! | a run is quarantined | `quarantines` | the cause is a crash loop or outdated code |
//! | the end, after a restore | `restores` | no effect is doubled, left behind or missing unless a person is told |
//! | | | a family that has ended, and is not listed, has exactly the effects that its journals record |
//! | the end | `base::end` | no run is quarantined, and a turn that has ended has a successor |
//! | | `inbox` | no item was consumed twice |
//! | | `base::effect_keys` | each call has a key of its own, and each effect has the key of a call |
//! | | `base::final_state` | no run is stuck, or has completed after a cancel |
//! | | `base::effects` | the world has exactly the effects that the journal records |
//! | | `base::children` | parents and children agree, and each detached run has started |
//! | | `base::unprovoked_reviews` | a fault explains each open review |
//! | | `long_waits` | no review about an exclusive key, a `once` claim or a breaker has outlasted its cause |
//! | | `crate::long_steps` | a fault explains each missed heartbeat |
//! | | `compounds` | a failed part or branch has left no effect in a completed run |
//! | | `declarations` | a completed run has left no provisional effect |
//! | | `once` | a `once` key has one effect |
//! | | `crate::scheduled_start` | a cron schedule has started the runs that its overlap policy requires |
//!
//! A restore can leave runs that wait for a person. The rules after `restores` are then skipped.
//!
//! # With [`Explore::everything`](super::Explore::everything)
//!
//! | when | module | rule |
//! | --- | --- | --- |
//! | an attempt starts | `limits` | its rate and concurrency limits have capacity |
//! | a commit is accepted | `pivots` | no step relies on an undone effect, and no pivot on a missing one |
//! | | `pauses` | a paused run or saga sends no step |
//! | | `exclusive` | an exclusive key has one holder, and passes to the oldest run without delay |
//! | | `limits` | no step waits while its limit has capacity |
//! | | `breakers` | nothing is sent during maintenance, and an open breaker keeps probing |
//! | | `takeovers` | no review asks about a request that may still arrive |
//! | | `timers` | waits, timers and steps are on time |
//! | | `rewinds` | a rewind passes over no detached start |
//! | | `versions` | an old worker completes no run that has calls of the new version |
//! | | `turns` | a turn is stored with its labels |
//! | | `decisions` | a decision does more than open the same review again |
//! | | `states` | the typed state agrees with the journal, the diagram and the lists |
//! | one person rewinds or abandons | `approvals` | no affected effect needs two people |
//! | the workers are idle | `reviews` | each discrepancy and awaited answer has a review, and none is spurious |
//! | | `timers` | a late answer has not won against its timer |
//! | | `rewinds` | a rewind has followed its preview, and has reset the published state |
//! | | `accepted` | each request that can no longer be answered has a result |
//! | no timer is left | `pauses` | a cancel or a deadline has ended the pause |
//! | the end | `liveness` | each open run can make progress |
//! | | `rewinds` | no undone branch has left a detached run |
//! | | `versions` | a continued run has the deadline of its new version |
//! | | `states` | a handle has acted only on its own state, and has reported that truthfully |
//! | | `accepted` | each accepted action was processed |

mod accepted;
pub(super) mod approvals;
pub(super) mod backoff;
pub(super) mod base;
mod breakers;
mod commit;
pub(super) mod compounds;
mod decisions;
pub(super) mod declarations;
mod exclusive;
pub(super) mod inbox;
pub(super) mod keys;
pub(super) mod limits;
mod liveness;
pub(super) mod long_waits;
pub(super) mod once;
pub(super) mod pauses;
mod pivots;
pub(super) mod quarantines;
pub(super) mod restores;
mod reviews;
mod rewinds;
mod states;
mod takeovers;
mod timers;
mod turns;
mod versions;
pub(super) mod violations;

pub(super) use commit::Commit;

use super::context::Context;
use super::record::Generation;
use super::runs::Runs;
use commit::AfterCommit;
use saga_store::Append;

/// Checks an accepted append in any exploration, and updates the record.
pub(super) async fn after_append(context: &Context, append: &Append, generation: Generation) -> Option<String> {
    if context.has_events && context.sagas.has_once() {
        context.with_run(append.run, |run| once::note_append(context, run, append, generation)).await.ok()?;
    }
    let opens_a_review = append.entries.iter().any(|entry| entry.kind == "review_opened");
    if !opens_a_review {
        return None;
    }
    let runs = context.runs().await;
    violations::check_review(context, &runs, runs.by_id(append.run)?)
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

/// The invariants of a commit, except the last two, which read the store.
const COMMIT_INVARIANTS: &[fn(&AfterCommit<'_>) -> Option<String>] = &[
    pivots::check_sent_steps,
    pauses::check_paused_run,
    pauses::check_paused_saga,
    exclusive::check_call,
    exclusive::check_delay,
    limits::check_delay,
    breakers::check_maintenance_window,
    breakers::check_probes,
    takeovers::check_review_after_kill,
    takeovers::check_requested_review,
    timers::check_delay,
    rewinds::check_detached_starts,
    versions::check_completion_by_old_worker,
    turns::check_labels,
];

async fn check_commit(context: &Context, runs: &Runs, commit: &Commit) -> Option<String> {
    let run = runs.by_id(commit.run)?;
    let at = AfterCommit { context, runs, run, commit };
    let violation = COMMIT_INVARIANTS.iter().find_map(|check| check(&at));
    let violation = violation.or(decisions::check_changes_something(context, run, commit).await);
    violation.or(states::check_position(context, run).await)
}

/// Checks a state in which the workers are idle and have consumed all input, and updates the record.
pub(super) async fn when_settled(context: &Context, runs: &Runs) -> Option<String> {
    pauses::note_settled(context, runs);
    if !context.chooser.is_past_schedule() {
        // An earlier execution has already checked this state.
        let mut record = context.record();
        record.needs_review.clear();
        record.late_answers.clear();
        record.second_answers.clear();
        return None;
    }
    if let Some(violation) = reviews::check(context, runs).await {
        return Some(violation);
    }
    if let Some(violation) = timers::check_late_answers(context, runs).await {
        return Some(violation);
    }
    if let Some(violation) = accepted::check_second_answers(context, runs).await {
        return Some(violation);
    }
    if let Some(violation) = rewinds::check_finished_rewinds(context, runs).await {
        return Some(violation);
    }
    accepted::check_requests(context, runs).await
}

/// Checks the end of a schedule with events.
pub(super) async fn at_end(context: &Context, runs: &Runs) -> Option<String> {
    let reviews = context.open_reviews().await;
    if let Some(violation) = liveness::check_progress(context, runs, &reviews) {
        return Some(violation);
    }
    if let Some(violation) = rewinds::check_undone_branches(runs) {
        return Some(violation);
    }
    if let Some(violation) = versions::check_deadlines(context, runs) {
        return Some(violation);
    }
    if let Some(violation) = accepted::check_unreadable_signals(context, runs) {
        return Some(violation);
    }
    if let Some(violation) = states::check_handles(context, runs).await {
        return Some(violation);
    }
    accepted::check_actions(context, runs).await
}
