//! Tracks alert triggers that are in flight. A blocking request continues after the engine has stopped waiting for it.

use std::sync::{Arc, Mutex, PoisonError, Weak};

/// The alert keys of the triggers in flight, shared by all clones of a webhook.
#[derive(Debug, Default)]
pub(crate) struct InFlight(Mutex<Vec<Weak<str>>>);

impl InFlight {
    /// Marks a trigger as in flight until the returned guard is dropped.
    pub(crate) fn begin(&self, key: &str) -> Arc<str> {
        let (guard, mut keys) = (Arc::from(key), self.0.lock().unwrap_or_else(PoisonError::into_inner));
        keys.retain(|key| key.strong_count() > 0);
        keys.push(Arc::downgrade(&guard));
        guard
    }

    pub(crate) fn contains(&self, key: &str) -> bool {
        let keys = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        keys.iter().filter_map(Weak::upgrade).any(|known| *known == *key)
    }
}
