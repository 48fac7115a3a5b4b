//! The part of a journal that counts against its limit, and the operators' extensions of that limit.

use super::Run;

/// The counts that decide whether a journal has reached its limit.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct LimitState {
    /// The number of entries that do not count against the limit, such as those of retries.
    pub(crate) uncounted_entries: u64,
    /// See [`Run::limit_extensions`].
    pub(crate) extensions: u64,
}

impl Run {
    /// Returns the number of entries, without those of failed attempts, retries and queues.
    #[doc(hidden)]
    pub fn counted_length(&self) -> u64 {
        self.length.saturating_sub(self.optional().limit.uncounted_entries)
    }

    /// Returns how often an operator has answered a review about the limit with `retry`.
    pub(crate) fn limit_extensions(&self) -> u64 {
        self.optional().limit.extensions
    }
}
