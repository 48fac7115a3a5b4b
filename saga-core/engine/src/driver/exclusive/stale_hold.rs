//! Frees the key of a child that has completed on a worker without that key.
//!
//! A deploy adds `exclusive` to a child. A new worker gives the child its key, and an old one then completes it. Nothing
//! has marked the hold as retained, and no worker loads the child again before its parent ends. Its sibling would wait
//! for good.

use super::holders::{Hold, Holders, Member};
use super::key::ExclusiveKey;
use crate::storage::codec::{self, LoadError};
use saga_model::decide::State;
use saga_store::{RunRow, StoreError};

/// Marks the hold of `blocker` as retained if that run has completed and no worker has it. Returns whether it has.
///
/// `holders` must have been read before `row`. A worker that claims the child for an undo changes the holders first, so
/// the update cannot take the key from it.
pub(super) async fn retain(
    key: &ExclusiveKey<'_>,
    holders: &Holders,
    blocker: &Member,
    row: &RunRow,
) -> Result<bool, StoreError> {
    let is_active_child = !blocker.ancestors.is_empty() && holders.hold_of(blocker.run) == Some(Hold::Active);
    // The row of a completed child says that it can no longer be cancelled.
    let may_have_completed = row.state == State::Waiting && row.past_pivot && row.worker.is_none();
    if !is_active_child || !may_have_completed {
        return Ok(false);
    }
    let child = match codec::load(&*key.shared.store, &key.shared.encoding, blocker.run).await {
        Ok(child) => child,
        Err(LoadError::Store(error)) => return Err(error),
        Err(_) => return Ok(false),
    };
    if child.length != row.length || child.waits_for_parent().is_none() {
        return Ok(false);
    }
    let retain_if_unchanged = |current: &mut Holders| {
        if current == holders {
            current.set(blocker, Hold::Retained);
        }
    };
    let updated = key.update(None, retain_if_unchanged).await?;
    Ok(updated.hold_of(blocker.run) == Some(Hold::Retained))
}
