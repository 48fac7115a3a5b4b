//! Finds out whether a wait for a key is due for its review.
//!
//! A queue that stands still is one problem, so only the run at its front reports it. The runs of a deadlock report it
//! from any place in the queue, because only a decision about one of them ends it.

use super::deadlock;
use super::holders::{Holders, Member};
use super::key::ExclusiveKey;
use crate::runtime::shared::Shared;
use saga_model::decide::{KeyStall, State, key_review_time, long_waits};
use saga_model::journal::Run;
use saga_model::run::{RunId, Timestamp};
use saga_store::{RunRow, StoreError};

/// The number of entries at the start of a holder's journal that are searched for its first call.
const FIRST_ENTRIES: u32 = 32;

pub(super) enum Verdict {
    /// The run has nothing to report.
    Wait,
    /// The run reports its wait at this time, unless the queue moves.
    LookAgain(Timestamp),
    Review(Box<KeyStall>),
}

/// Examines the wait of a run that has just failed to get its key.
pub(super) async fn examine(
    key: &ExclusiveKey<'_>,
    name: &'static str,
    me: &Member,
    run: &Run,
) -> Result<Verdict, StoreError> {
    let shared = key.shared;
    let now = shared.clock.now();
    let has_made_calls = !run.calls.is_empty();
    // Most waits are short, and read nothing more.
    let is_short = run.open_review().is_none() && now < long_waits::review_time(run.updated, run.updated);
    if is_short && !has_made_calls {
        return Ok(Verdict::Wait);
    }
    let holders = key.holders().await?;
    let Some(blocker) = holders.blocker(me) else { return Ok(Verdict::Wait) };
    let Some(row) = shared.store.run(blocker.run).await? else { return Ok(Verdict::Wait) };
    let mut stall = KeyStall {
        wait: deadlock::wait_at(key, name, me, blocker),
        held_since: held_since(shared, oldest_rival(&holders, me, blocker)).await?,
        is_endless: is_endless(shared, &row).await?,
        cycle: Vec::new(),
    };
    let review_time = key_review_time(run, &stall);
    let is_at_front = key.front(&holders).await? == Some(me.run);
    if now < review_time {
        return Ok(if is_at_front { Verdict::LookAgain(review_time) } else { Verdict::Wait });
    }
    // A root that waits holds nothing, so it cannot be part of a deadlock.
    if !me.ancestors.is_empty() {
        stall.cycle = deadlock::find(key, me, blocker).await?;
    }
    // The owner of a holder in review has been told already.
    let reports_queue = is_at_front && row.state != State::Review;
    // A run whose effects stay half done needs a decision of its own.
    let is_stranded = has_made_calls && stall.is_endless;
    if reports_queue || is_stranded || !stall.cycle.is_empty() {
        return Ok(Verdict::Review(Box::new(stall)));
    }
    Ok(Verdict::Wait)
}

/// Returns the holder whose time counts for `me`. The key can pass among siblings for days while an outsider waits.
fn oldest_rival(holders: &Holders, me: &Member, blocker: &Member) -> RunId {
    match holders.iter().next() {
        Some(first) if first.member.family() != me.family() => first.member.run,
        _ => blocker.run,
    }
}

/// Returns the time of a holder's first call. Returns `None` for a later turn, which may have inherited the key.
async fn held_since(shared: &Shared, holder: RunId) -> Result<Option<Timestamp>, StoreError> {
    let entries = shared.store.journal(holder, 0, FIRST_ENTRIES).await?;
    if entries.iter().any(|entry| entry.kind == "turn_began") {
        return Ok(None);
    }
    let first_call = entries.iter().find(|entry| entry.call.is_some());
    // A holder without a call has only just got the key, or is about to.
    Ok(first_call.or(entries.last()).map(|entry| entry.at))
}

/// Returns whether the holder is a turn of an endless saga that is not about to end. If this worker has not registered
/// the saga, it looks for a `turn_began` entry, which the first turn does not have.
async fn is_endless(shared: &Shared, row: &RunRow) -> Result<bool, StoreError> {
    let is_about_to_end = row.cancel_requested || row.state == State::Unwinding || row.state.is_terminal();
    if is_about_to_end {
        return Ok(false);
    }
    Ok(match shared.registry.get(&row.definition) {
        Some(saga) => saga.definition.is_endless(),
        None => shared.store.journal(row.run, 1, 1).await?.iter().any(|second| second.kind == "turn_began"),
    })
}
