//! Only a crash loop or outdated code may quarantine a run: all journals are readable, and all sagas are registered.

use crate::record::{Generation, Rollout};
use saga_model::journal::Reason;
use saga_store::QuarantineRequest;

/// The engine's words for a value that a worker cannot read in full.
const UNREADABLE: [&str; 3] = ["this code cannot read", "cannot be read by this code", "invalid input:"];

/// The starts of the engine's advice to an operator, which does not apply to a test.
const DIVERGENCE_ADVICE: &str = ": run the code that fits";
const INPUT_ADVICE: &str = ". The run has done nothing";

/// Checks a new quarantine by a worker of this generation.
pub(crate) fn check(request: &QuarantineRequest, generation: Generation, rollout: Rollout) -> Option<String> {
    let cause = request.cause.as_str();
    if request.reason == Reason::CrashLoop || rollout == Rollout::RolledBack && generation == Generation::Old {
        return None;
    }
    if rollout != Rollout::None && UNREADABLE.iter().any(|words| cause.contains(words)) {
        let split = cause.split_once(DIVERGENCE_ADVICE).or_else(|| cause.split_once(INPUT_ADVICE));
        let problem = split.map_or(cause, |(problem, _)| problem);
        return Some(match generation {
            Generation::Old => {
                format!("the run was quarantined during the deploy, although new workers are on their way: {problem}")
            }
            Generation::New => format!(
                "the run was quarantined, because the new release cannot read it: {problem}. Give a new field a \
                 default, keep an old name with `#[serde(alias)]`, and keep a field that you no longer set until no open \
                 run has a value"
            ),
        });
    }
    let other_cause = match (rollout, generation) {
        (Rollout::None | Rollout::Before, _) => "",
        // A new worker may have made calls that the old body does not make.
        (_, Generation::Old) => return None,
        (_, Generation::New) => "; or the deploy has changed a call or a type that open runs depend on",
    };
    Some(match cause.split_once(DIVERGENCE_ADVICE) {
        Some((difference, _)) => format!(
            "the run was quarantined, because its body behaved differently on replay: {difference}. The body reads \
             something that changes, like a counter or a setting: read that in a step{other_cause}"
        ),
        None => format!("the run was quarantined: {cause}"),
    })
}
