//! The lifetime of deduplication IDs, and the lookup of messages by them.

use super::{InboxItem, StoreFuture};
use saga_model::run::RunId;

/// A store that can look up a message by its deduplication ID: see
/// [`Store::deduplication`](super::Store::deduplication).
///
/// Such a store keeps an ID ([`InboxPost::once`](super::InboxPost::once)) for exactly as long as its message is
/// relevant:
///
/// - An ID applies to all turns of an endless saga. If an ended turn is purged while a later turn is open, the open
///   turn takes over the inbox items that have an ID.
/// - Purging the last turn, which holds the key, frees the IDs of all turns. A new run under that key inherits none.
/// - Committing a rewind (a `went_back` entry) frees the IDs of the signals received at call `to` or later.
pub trait DeduplicationStore: Send + Sync {
    /// Returns the item that has this ID for `run`, consumed or not, and the turn whose inbox holds it.
    fn sent_once(&self, run: RunId, once: &str) -> StoreFuture<'_, Option<(RunId, InboxItem)>>;
}
