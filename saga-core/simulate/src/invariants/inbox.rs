//! No inbox item is consumed twice.

use crate::context::Context;
use crate::runs::Runs;
use saga_model::journal::Entry;
use saga_store::limits::LONGEST_BATCH;

pub(crate) async fn check(context: &Context, runs: &Runs) -> Option<String> {
    for run in runs.iter() {
        // A cancel also settles the review of a `once` conflict, and a signal that of a recovery.
        let mut settling = Vec::new();
        if context.sagas.has_once() && run.cancel.is_some() && !context.has_events || context.restores() > 0 {
            for after in (0..run.length).step_by(LONGEST_BATCH as usize) {
                settling.extend(context.entries(run.id, after).await.into_iter().filter_map(|entry| match entry {
                    Entry::ReviewSettled { request, .. } => Some(request),
                    _ => None,
                }));
            }
        }
        // An operator action or a report can lead to several entries.
        let is_signal = |item| context.record().messages.iter().any(|sent| (sent.run, sent.item) == (run.id, item));
        let may_share = |item| settling.contains(&item) || context.has_events && !is_signal(item);
        let mut taken = run.inbox_taken.clone();
        taken.dedup_by(|item, before| item == before && may_share(*item));
        taken.sort_unstable();
        if taken.windows(2).any(|pair| pair[0] == pair[1]) {
            return Some("a message was consumed twice".to_owned());
        }
    }
    None
}
