//! The actions that a review offers.

use super::commit::Commit;
use crate::context::Context;
use saga_model::exchange::Code;
use saga_model::journal::{Decision, Entry, Review, Run};

/// A decision does more than open the same review again.
pub(super) async fn check_changes_something(context: &Context, run: &Run, commit: &Commit) -> Option<String> {
    let [.., settled, opened] = &run.reviews[..] else { return None };
    if !commit.has("review_opened") || !is_same(settled, opened) {
        return None;
    }
    // The review says that another run holds the exclusive key, which has to end first. A retry does apply for the
    // exclusive key again, although it fails while the holder is open.
    if Code::of(&opened.last) == Some(Code::KeyHeld) {
        return None;
    }
    let entries = context.entries(run.id, run.length.saturating_sub(commit.entries.len() as u64 + 1)).await;
    for pair in entries.windows(2) {
        let [Entry::ReviewSettled { decision, .. }, Entry::ReviewOpened { .. }] = pair else { continue };
        // The body has left a provisional effect. That review offers a retry for use after a deploy has corrected the
        // saga.
        if matches!(decision, Decision::Retry) && run.reviews_a_leftover() {
            continue;
        }
        return Some(format!(
            "a review of `{}` offers `{}`, which only opens the same review again: {}",
            run.saga,
            decision.action(),
            opened.last.message
        ));
    }
    None
}

fn is_same(one: &Review, other: &Review) -> bool {
    one.call == other.call
        && one.reason == other.reason
        && one.actions == other.actions
        && one.last.code == other.last.code
}
