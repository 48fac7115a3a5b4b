//! The consumption of inbox items.

use crate::context::Context;
use crate::runs::{RunSnapshot, Runs};
use saga_model::journal::Entry;
use saga_store::limits::LONGEST_BATCH;

/// No inbox item is consumed twice.
pub(crate) async fn check(context: &Context, runs: &Runs) -> Option<String> {
    for run in runs.iter() {
        let settling = items_that_also_settled_a_review(context, run).await;
        // `inbox_taken` has one number for each entry that names an item. Adjacent entries can come from one item.
        let may_have_several_entries = |item| settling.contains(&item) || is_action_or_report(context, run, item);
        let mut taken = run.inbox_taken.clone();
        taken.dedup_by(|item, before| item == before && may_have_several_entries(*item));
        taken.sort_unstable();
        if taken.windows(2).any(|pair| pair[0] == pair[1]) {
            return Some("a message was consumed twice".to_owned());
        }
    }
    None
}

/// A cancel arrives while a `once` conflict is under review, or a signal while a recovery's review is open. The item
/// settles that review, and is then consumed as usual.
async fn items_that_also_settled_a_review(context: &Context, run: &RunSnapshot) -> Vec<u64> {
    // With events, `is_action_or_report` already covers the cancel.
    let may_have_cancelled_a_conflict = context.sagas.has_once() && run.cancel.is_some() && !context.has_events;
    let mut items = Vec::new();
    if may_have_cancelled_a_conflict || context.restores() > 0 {
        for after in (0..run.length).step_by(LONGEST_BATCH as usize) {
            for entry in context.entries(run.id, after).await {
                if let Entry::ReviewSettled { request, .. } = entry {
                    items.push(request);
                }
            }
        }
    }
    items
}

/// An operator's action or a provider's report can lead to several entries. Only explorations with events have those.
fn is_action_or_report(context: &Context, run: &RunSnapshot, item: u64) -> bool {
    if !context.has_events {
        return false;
    }
    let is_signal = context.record().messages.iter().any(|sent| sent.run == run.id && sent.item == item);
    !is_signal
}
