//! Deduplication IDs in the memory store: finds the item that has one.

use super::MemoryStore;
use super::state::{Item, Runs};
use crate::{DeduplicationStore, InboxItem, StoreFuture};
use saga_model::run::RunId;

impl DeduplicationStore for MemoryStore {
    fn sent_once(&self, run: RunId, once: &str) -> StoreFuture<'_, Option<(RunId, InboxItem)>> {
        self.with(|runs, _| runs.item_with_id(run, once).map(|(turn, item)| (turn, item.stored.clone())))
    }
}

impl Runs {
    /// The item that has this ID for `run`, and the turn that holds it.
    pub(super) fn item_with_id(&self, run: RunId, once: &str) -> Option<(RunId, &Item)> {
        let held = self.runs.get(&run)?;
        let earlier = self.sent_once.get(&(held.row.tenant.clone(), held.row.key.clone(), once.to_owned()));
        let holder = earlier.and_then(|turn| self.runs.get(turn)).unwrap_or(held);
        Some((holder.row.run, holder.inbox.iter().find(|item| item.once.as_deref() == Some(once))?))
    }
}
