//! Searches for a cycle of waits for keys.
//!
//! For example, a transfer holds the account A, and its child needs B. An opposite transfer holds B, and its child
//! needs A. The search goes from a waiting run to the holder of its key, and from there to the descendants that keep
//! the holder from ending. It only informs a review, so it may miss a cycle: it skips the runs that this worker cannot
//! read, and has a budget.

use super::holders::{Hold, Member};
use super::key::ExclusiveKey;
use super::scan::register_name;
use crate::runtime::shared::Shared;
use crate::storage::codec::{self, LoadError};
use saga_model::decide::KeyWait;
use saga_model::journal::Run;
use saga_store::registers::families::EXCLUSIVE_KEY;
use saga_store::{RunRow, StoreError};
use std::collections::{BTreeSet, VecDeque};

/// The most journal entries that one search reads. A transfer and its child have about ten.
const BUDGET: u64 = 1_000;

/// Describes the wait of `waiter` for `holder`.
pub(super) fn wait_at(key: &ExclusiveKey<'_>, name: &'static str, waiter: &Member, holder: &Member) -> KeyWait {
    let digest = key.name.trim_start_matches(EXCLUSIVE_KEY.prefix).to_owned();
    KeyWait { run: waiter.run, name, digest, holder: holder.run }
}

/// Returns the waits that lead from `blocker` back to `me`, or none if it finds no cycle.
pub(super) async fn find(key: &ExclusiveKey<'_>, me: &Member, blocker: &Member) -> Result<Vec<KeyWait>, StoreError> {
    let ExclusiveKey { shared, registers, .. } = *key;
    // Each item is a run that has to finish before `me` can continue, with the waits that lead to it.
    let mut queue = VecDeque::from([(must_finish(me, blocker), Vec::new())]);
    let mut seen = BTreeSet::new();
    let mut budget = BUDGET;
    while let Some((member, waits)) = queue.pop_front() {
        if member.run == me.run {
            return Ok(waits);
        }
        if !seen.insert(member.run) {
            continue;
        }
        let Some(row) = shared.store.run(member.run).await? else { continue };
        let Some(left) = budget.checked_sub(row.length) else { break };
        budget = left;
        let Some(run) = load_open(shared, &row).await? else { continue };

        let ancestors = Vec::from_iter(member.lineage());
        for (_, child) in run.live_children() {
            queue.push_back((Member { run: child, ancestors: ancestors.clone() }, waits.clone()));
        }

        let Some(exclusive) = shared.registry.exclusive_of(&row.definition) else { continue };
        let Some(name) = register_name(exclusive, &run.tenant, run.id, &run.inputs) else { continue };
        let key = ExclusiveKey { shared, registers, name: &name };
        let holders = key.holders().await?;
        let needs_key = matches!(holders.hold_of(run.id), None | Some(Hold::Pending));
        if needs_key && let Some(holder) = holders.blocker(&member) {
            let mut waits = waits;
            waits.push(wait_at(&key, exclusive.0, &member, holder));
            queue.push_back((must_finish(&member, holder), waits));
        }
    }
    Ok(Vec::new())
}

/// Returns the run that has to finish before `waiter` gets the key. Another family keeps it until its root ends.
fn must_finish(waiter: &Member, holder: &Member) -> Member {
    if holder.family() == waiter.family() { holder.clone() } else { Member::root(holder.family()) }
}

async fn load_open(shared: &Shared, row: &RunRow) -> Result<Option<Run>, StoreError> {
    if row.state.is_terminal() {
        return Ok(None);
    }
    match codec::load(&*shared.store, &shared.encoding, row.run).await {
        Ok(run) => Ok(Some(run)),
        Err(LoadError::Store(error)) => Err(error),
        Err(_) => Ok(None),
    }
}
