//! The reviews of a run that recovers after its store has lost commits.
//!
//! Each message is shown after "the store lost commits after 12:00:", with the start of the lost period. Words such as
//! "since" and "then" refer to that time, and to what the run may have done in that period without a record.

use super::Precondition;
use crate::contract::Defaults;
use crate::decide::{Next, Situation};
use crate::journal::{CatchUp, Reason, RunPhase};
use crate::recovery::{Concern, LostPeriod};
use crate::run::CallNumber;

/// The most steps that one message names.
const MAX_NAMES: usize = 8;

/// The most reviews of one run's path under [`Defaults::V0`]. A polling loop would otherwise open one for each iteration.
const MAX_PATH_REVIEWS: u32 = 3;

/// Asks a person about these steps or sagas. Passes if there are none, or if a person has answered the concern.
pub(super) fn about<'a>(
    at: &Situation<'_>,
    state: &CatchUp,
    concern: Concern,
    steps: impl IntoIterator<Item = &'a str>,
) -> Precondition {
    if is_answered(at, state, concern) {
        return Ok(());
    }
    let mut names = Vec::new();
    for name in steps {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    if names.is_empty() { Ok(()) } else { Err(open(at, state.lost, concern, None, &names)) }
}

/// Returns whether a person compares the whole run with the services only once. Under earlier defaults, the answer
/// about a path covers only the results so far, and not the question whether the run was undone.
fn compares_once(at: &Situation<'_>) -> bool {
    at.retries.version() >= Defaults::V1
}

fn is_answered(at: &Situation<'_>, state: &CatchUp, concern: Concern) -> bool {
    match concern {
        Concern::Path | Concern::Undo if compares_once(at) => {
            state.has_dismissed(Concern::Path) || state.has_dismissed(Concern::Undo)
        }
        Concern::Path => {
            let covers_all_results = state.has_dismissed(Concern::Path) && at.run.untrusted_results().is_empty();
            covers_all_results || state.path_reviews >= MAX_PATH_REVIEWS
        }
        _ => state.has_dismissed(concern),
    }
}

/// Returns whether a review of the path that opens now also covers all later results.
fn is_last_path_review(at: &Situation<'_>) -> bool {
    compares_once(at) || at.run.active_recovery().is_some_and(|state| state.path_reviews + 1 >= MAX_PATH_REVIEWS)
}

/// Opens a review of the whole run or of one undo, once no attempt is in flight.
pub(super) fn open(
    at: &Situation<'_>,
    mut lost: LostPeriod,
    concern: Concern,
    undo: Option<CallNumber>,
    steps: &[&str],
) -> Next {
    if at.run.is_attempting() {
        return Next::Suspend { until: None };
    }
    // A run's own lost period begins no earlier than the run. But the first of two payments may be another run's, so
    // the person has to search the store's whole period.
    if concern == Concern::Twice
        && let Some(recovery) = at.recovery
    {
        lost.since = lost.since.min(recovery.lost.since);
    }
    let is_about_undos = undo.is_some() || at.run.phase != RunPhase::Forward;
    let reason = if is_about_undos { Reason::UndoFailed } else { Reason::UnknownOutcome };
    at.review(undo, reason, concern.report(lost, &message(at, concern, steps)))
}

/// Tells the person what may have happened, and how to decide.
fn message(at: &Situation<'_>, concern: Concern, steps: &[&str]) -> String {
    let more = if steps.len() > MAX_NAMES { " or others" } else { "" };
    let steps = format!("`{}`{more}", steps[..steps.len().min(MAX_NAMES)].join("` or `"));
    // A run cannot be undone once it may have sent an irreversible step.
    let otherwise = if at.run.past_pivot() { "settle it by hand and abandon it" } else { "compensate" };
    let is_unwinding = at.run.phase != RunPhase::Forward;
    match concern {
        Concern::Stop if at.run.cancel.is_some() => format!(
            "the run is cancelled, but {steps} may have happened since. If not, retry to undo the run. Otherwise settle \
             it by hand and abandon it"
        ),
        Concern::Stop => format!(
            "a time limit has passed, but {steps} may have happened in time. Send any lost signal again, and the run \
             continues. If there was none, retry to apply the limit"
        ),
        Concern::Path if is_unwinding => format!(
            "the run is being undone, but it may have gone further then, with {steps}. Retry to continue the undos if it \
             was undone then too, or if the services agree with its journal. Otherwise settle it by hand and abandon it"
        ),
        Concern::Path if is_last_path_review(at) => format!(
            "the run may have taken another path, on which {steps} happened. It will not ask again. Retry if the \
             services agree with the run. Otherwise settle it by hand and abandon it"
        ),
        Concern::Path | Concern::Step => format!(
            "the run may have taken another path, on which {steps} happened. Retry if it got the same results, \
             signals and inputs then as its journal shows now, or if the services agree with the run"
        ),
        Concern::Undo => format!(
            "the run may have been undone since, and no check can rule that out for {steps}. Retry if the services \
             agree with the run. Otherwise {otherwise}"
        ),
        Concern::Missing => format!(
            "the check of {steps} no longer finds its effect, so the run was probably undone. Retry to continue \
             without that effect, or {otherwise}"
        ),
        Concern::UndoKey => format!(
            "the undo of {steps} may have been sent since, so the service could apply it twice or ignore it. Look up \
             the effect: retry if it stands, and mark it undone if not"
        ),
        Concern::Twice => format!(
            "the run sent {steps}, or its undo, without knowing of that, and may have repeated a lost request. Look for \
             a second effect, also under the same `once` or `exclusive` key. Correct it by hand, and then retry to continue"
        ),
        Concern::Claim => format!(
            "another run may have sent {steps} with the same `once` key since. Retry if the service has no effect for \
             the `once` key of any open step. Otherwise {otherwise}"
        ),
    }
}
