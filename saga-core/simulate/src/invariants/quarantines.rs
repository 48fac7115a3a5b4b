//! The causes of a quarantine.
//!
//! A store receives a cause only as text, in the released type [`QuarantineRequest`], and its `reason` is the same for
//! an unreadable value and for a body that diverges. So the constants here repeat parts of the engine's messages.

use crate::record::{Generation, Rollout};
use saga_model::journal::Reason;
use saga_store::QuarantineRequest;

/// The engine's phrases for a value that a worker cannot read in full.
const UNREADABLE: [&str; 3] = ["this code cannot read", "cannot be read by this code", "invalid input:"];

/// The starts of the engine's advice to an operator, which does not apply to a test.
const DIVERGENCE_ADVICE: &str = ": run the code that fits";
const INPUT_ADVICE: &str = ". The run has done nothing";

/// Only a crash loop or outdated code may quarantine a run: all journals are readable, and all sagas are registered.
///
/// `generation` is that of the worker which has quarantined the run.
pub(crate) fn check(request: &QuarantineRequest, generation: Generation, rollout: Rollout) -> Option<String> {
    // The simulator itself has killed the run's workers.
    if request.reason == Reason::CrashLoop {
        return None;
    }
    // A deploy is rolled back, and an old worker meets what the new release has written.
    if rollout == Rollout::RolledBack && generation == Generation::Old {
        return None;
    }
    let cause = request.cause.as_str();
    let is_unreadable = UNREADABLE.iter().any(|phrase| cause.contains(phrase));
    if rollout != Rollout::None && is_unreadable {
        return Some(describe_unreadable_value(cause, generation));
    }
    let has_deployed = !matches!(rollout, Rollout::None | Rollout::Before);
    // A new worker has made calls that the old body does not make, and an old worker then takes the run.
    if has_deployed && generation == Generation::Old {
        return None;
    }
    Some(describe_other_cause(cause, has_deployed))
}

fn describe_unreadable_value(cause: &str, generation: Generation) -> String {
    let split = cause.split_once(DIVERGENCE_ADVICE).or_else(|| cause.split_once(INPUT_ADVICE));
    let problem = split.map_or(cause, |(problem, _)| problem);
    match generation {
        Generation::Old => {
            format!("the run was quarantined during the deploy, although new workers are on their way: {problem}")
        }
        Generation::New => format!(
            "the run was quarantined, because the new release cannot read it: {problem}. Give a new field a \
             default, keep an old name with `#[serde(alias)]`, and keep a field that you no longer set until no open \
             run has a value"
        ),
    }
}

fn describe_other_cause(cause: &str, has_deployed: bool) -> String {
    let Some((difference, _)) = cause.split_once(DIVERGENCE_ADVICE) else {
        return format!("the run was quarantined: {cause}");
    };
    let other_cause =
        if has_deployed { "; or the deploy has changed a call or a type that open runs depend on" } else { "" };
    format!(
        "the run was quarantined, because its body behaved differently on replay: {difference}. The body reads \
         something that changes, like a counter or a setting: read that in a step{other_cause}"
    )
}
