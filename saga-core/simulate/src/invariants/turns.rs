//! An endless saga can always be found by its labels, even between turns.

use super::commit::AfterCommit;

/// If a turn had labels, the next one is stored with labels, and does not get them only in a later commit.
pub(super) fn check_labels(&AfterCommit { runs, run, commit, .. }: &AfterCommit<'_>) -> Option<String> {
    let previous = runs.by_id(run.previous_turn?)?;
    if previous.labels.is_empty() || !commit.has("labelled") {
        return None;
    }
    // A new version may add more labels to a run that already has some.
    let added = commit.entries.iter().filter(|(kind, _)| *kind == "labelled").count();
    if run.labels.len() != added {
        return None;
    }
    Some(format!("turn {} of `{}` was stored without its labels, and could not be found by them", run.turn, run.saga))
}
