//! The IDs of the messages that one transaction publishes.

use saga_model::identity;
use saga_model::run::RunId;
use std::collections::BTreeMap;
use std::sync::Arc;
use uuid::Uuid;

/// Generates the IDs of one transaction's messages, for the outbox of a store.
///
/// A step that is repeated after a restore gets the same IDs, so that consumers can deduplicate its messages. The
/// default, for a transaction outside a step, generates random IDs.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct MessageIds {
    /// The run, and the long key of its step or undo.
    request: Option<(RunId, Arc<str>)>,
    /// The number of messages for each topic and key. The order among keys may vary, as that of a query's rows does.
    counts: BTreeMap<(String, String), u64>,
}

impl MessageIds {
    #[doc(hidden)]
    pub fn of_request(run: RunId, key: Arc<str>) -> MessageIds {
        MessageIds { request: Some((run, key)), counts: BTreeMap::new() }
    }

    /// Returns the ID of the next message with this topic and key.
    pub fn generate(&mut self, topic: &str, key: &str) -> Uuid {
        let Some((run, request)) = &self.request else { return Uuid::now_v7() };
        let count = self.counts.entry((topic.to_owned(), key.to_owned())).or_default();
        *count += 1;
        identity::message(*run, request, topic, key, *count - 1)
    }
}
