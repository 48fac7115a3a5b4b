//! An endless saga can always be found by its labels, even between turns.

use super::commit::Commit;
use crate::runs::{RunSnapshot, Runs};

pub(super) fn check(runs: &Runs, run: &RunSnapshot, commit: &Commit) -> Option<String> {
    let had_labels = !runs.by_id(run.previous_turn?)?.labels.is_empty();
    // Fail only if this commit adds all of the labels, because a new version may add more labels to an existing run.
    let has_only_these = run.labels.len() == commit.entries.iter().filter(|(kind, _)| *kind == "labelled").count();
    (had_labels && commit.has("labelled") && has_only_these).then(|| {
        format!("turn {} of `{}` was stored without its labels, and could not be found by them", run.turn, run.saga)
    })
}
