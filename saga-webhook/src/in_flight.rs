//! Tracks in-flight requests that raise an alert, so that the request that closes the alert cannot overtake them.

use std::sync::{Arc, Mutex, PoisonError, Weak};

/// The alert keys of the requests in flight, shared by all clones of a webhook. A request can outlive its caller.
#[derive(Debug, Default)]
pub(crate) struct InFlight(Mutex<Vec<Weak<str>>>);

impl InFlight {
    /// Marks a request as in flight until the returned guard is dropped.
    pub(crate) fn begin(&self, key: &str) -> Arc<str> {
        let guard = Arc::from(key);
        let mut keys = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        keys.retain(|key| key.strong_count() > 0);
        keys.push(Arc::downgrade(&guard));
        guard
    }

    pub(crate) fn contains(&self, key: &str) -> bool {
        let keys = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        keys.iter().filter_map(Weak::upgrade).any(|known| *known == *key)
    }
}
