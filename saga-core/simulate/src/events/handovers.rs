//! An old worker leaves a run whose values it cannot read, and a new worker takes it.
//!
//! A hand-over has no choice points, and no event occurs until it is over. So it adds no schedules, and the state hash
//! and the invariants of idle workers never see one.
//!
//! The test's signals have the types of the new code, so an old worker may be unable to read them. An *overlap* is the
//! stage of a deploy in which old and new workers both run.

use crate::choice::Choice;
use crate::choice::event::Kind;
use crate::context::Context;
use crate::record::{Generation, Rollout};
use crate::runs::Runs;
use saga_model::journal::{Entry, HandoverEvent};
use saga_store::{Append, NewEntry, StoreError};
use std::time::Duration;

/// The longest time for which an old worker keeps leaving a run, given the pace of its polls.
const LONGEST_HANDOVER: Duration = Duration::from_secs(2);

/// Returns how long a worker waits for another one that can read a run.
pub(crate) fn missing_after(generation: Generation) -> Duration {
    match generation {
        Generation::Old => Duration::from_millis(100),
        // Old workers go away, so nobody is worth waiting for.
        Generation::New => Duration::ZERO,
    }
}

pub(crate) fn leaves_run(append: &Append) -> bool {
    let is_left = |entry: &NewEntry| {
        entry.kind == "handover"
            && matches!(Entry::from_stored(&entry.body), Ok(Entry::Handover(HandoverEvent::Left { .. })))
    };
    append.entries.iter().any(is_left)
}

/// Records an accepted append, and gives the next claim to a new worker if the append leaves its run.
pub(crate) fn note_append(context: &Context, append: &Append) {
    if !leaves_run(append) {
        if !append.entries.is_empty() {
            context.record().handed_over.remove(&append.run);
        }
        return;
    }
    // The simulator also posts malformed signals on purpose. No worker can read those, so they imply no deploy.
    let is_unreadable_for_all = matches!(
        context.chooser.last_choice(),
        Some(Choice::Event(event)) if matches!(event.kind, Kind::UnreadableSignal | Kind::UnreadableFromProgram)
    );
    let mut record = context.record();
    record.handed_over.insert(append.run);
    record.allow_delays_until(context.now().plus(LONGEST_HANDOVER));
    // Only old workers run before the `deploy` event. If one of them leaves a run, say because a signal has a variant
    // that only the new code knows, then new code has sent that signal, so the deploy has in fact begun.
    let has_deploy_begun = record.rollout == Rollout::Before && !is_unreadable_for_all;
    // In that case, and in an overlap, an old worker would make the next claim. `Deployed` lets only new workers claim.
    if has_deploy_begun || record.rollout == Rollout::Overlap {
        record.rollout = Rollout::Deployed;
    }
}

/// Whether an old worker has left a run that is still waiting for its next claim.
pub(crate) fn is_under_way(context: &Context, runs: &Runs) -> bool {
    let record = context.record();
    let mut left = record.handed_over.iter().filter_map(|run| runs.by_id(*run));
    left.any(|run| run.row.due.is_some() && record.can_be_claimed(&run.row))
}

/// Shows an old worker that a new one is live during an overlap. An idle simulated worker does not renew by itself.
pub(crate) async fn announce_new_worker(context: &Context, claimant: Generation) -> Result<(), StoreError> {
    if claimant != Generation::Old || context.record().rollout != Rollout::Overlap {
        return Ok(());
    }
    let new_worker = context.record().new_worker.clone();
    if let Some(worker) = new_worker {
        context.store.renew(&worker, context.lease).await?;
    }
    Ok(())
}
