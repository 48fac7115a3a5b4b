//! Frees the key of a child that has completed on a worker without that key.
//!
//! A deploy adds `exclusive` to a child. A new worker gives the child its key, and an old one then completes it. Nothing
//! has marked the hold as retained, and no worker loads the child again before its parent ends. Its sibling would wait
//! for good.

use super::holders::{Hold, Holder, Holders};
use crate::runtime::shared::Shared;
use crate::storage::codec::{self, LoadError};
use saga_model::decide::State;
use saga_model::run::RunId;
use saga_store::StoreError;

/// Marks the holds of the children that have completed as retained. `me` is known not to be one of them.
///
/// A worker that claims such a child for an undo changes the register first. A compare-and-swap of `holders` therefore
/// cannot take the key from it.
pub(super) async fn retain_completed(
    shared: &Shared,
    holders: &mut Holders,
    me: Option<RunId>,
) -> Result<(), StoreError> {
    let is_active_child = |holder: &&Holder| holder.hold == Hold::Active && !holder.member.ancestors.is_empty();
    let children = Vec::from_iter(holders.iter().filter(is_active_child).map(|holder| holder.member.clone()));
    for child in children {
        if Some(child.run) != me && has_completed(shared, child.run).await? {
            holders.set(&child, Hold::Retained);
        }
    }
    Ok(())
}

/// Returns whether a child waits for its parent, and no worker has it.
async fn has_completed(shared: &Shared, child: RunId) -> Result<bool, StoreError> {
    let Some(row) = shared.store.run(child).await? else { return Ok(false) };
    // The row of a completed child says that it can no longer be cancelled.
    let may_have_completed = row.state == State::Waiting && row.past_pivot && row.worker.is_none();
    if !may_have_completed {
        return Ok(false);
    }
    match codec::load(&*shared.store, &shared.encoding, child).await {
        Ok(run) => Ok(run.length == row.length && run.waits_for_parent().is_some()),
        Err(LoadError::Store(error)) => Err(error),
        Err(_) => Ok(false),
    }
}
