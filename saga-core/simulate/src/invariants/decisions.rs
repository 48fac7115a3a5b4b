//! Every action that a review offers changes something.

use super::commit::Commit;
use crate::context::Context;
use saga_model::journal::{Decision, Entry, Run};

/// Finds a decision whose only result is the same review again.
pub(super) async fn check(context: &Context, run: &Run, commit: &Commit) -> Option<String> {
    let [.., settled, opened] = &run.reviews[..] else { return None };
    let is_same = (settled.call, settled.reason, &settled.actions, &settled.last.code)
        == (opened.call, opened.reason, &opened.actions, &opened.last.code);
    // This retry does apply for the key again. The review tells the operator to end the key's holder first.
    let needs_key = opened.last.code.as_deref() == Some("key_held");
    if !is_same || needs_key || !commit.has("review_opened") {
        return None;
    }
    let entries = context.entries(run.id, run.length.saturating_sub(commit.entries.len() as u64 + 1)).await;
    entries.windows(2).find_map(|pair| match pair {
        // This retry is for use after a deploy has corrected the saga.
        [Entry::ReviewSettled { decision: Decision::Retry, .. }, _] if run.reviews_a_leftover() => None,
        [Entry::ReviewSettled { decision, .. }, Entry::ReviewOpened { .. }] => Some(format!(
            "a review of `{}` offers `{}`, which only opens the same review again: {}",
            run.saga,
            decision.action(),
            opened.last.message
        )),
        _ => None,
    })
}
