//! The parts of an attempt's context that a client library needs, independent of the environment's type.

use saga_model::key::{KeyForm, KeyTarget};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

/// What is known about the requests of one attempt.
#[derive(Debug, Default)]
pub(crate) struct Requests {
    /// Whether the attempt is a check or a `read_only` step.
    pub(crate) is_lookup: bool,
    /// The number of requests that are in flight or may have taken effect.
    possible_effects: AtomicU32,
}

/// A view of the context of a step, a check or an undo.
#[derive(Debug)]
pub struct AttemptView<'a> {
    pub(crate) key: &'a str,
    pub(crate) target: KeyTarget,
    pub(crate) time_left: Duration,
    pub(crate) requests: &'a Requests,
}

impl AttemptView<'_> {
    /// Returns the idempotency key of this attempt. An undo has its own.
    pub fn key_in(&self, form: KeyForm) -> String {
        self.target.key_in(self.key, form)
    }

    /// Returns the time that the attempt had left when this view was created.
    pub fn time_left(&self) -> Duration {
        self.time_left
    }

    /// Returns whether the attempt is a check or a `read_only` step.
    pub fn is_lookup(&self) -> bool {
        self.requests.is_lookup
    }

    /// Records a request that can have an effect, before it is sent.
    pub fn add_possible_effect(&self) {
        self.requests.possible_effects.fetch_add(1, Ordering::Relaxed);
    }

    /// Records that such a request has failed without an effect.
    pub fn remove_possible_effect(&self) {
        self.requests.possible_effects.fetch_sub(1, Ordering::Relaxed);
    }

    /// Returns whether any request of the attempt may have had an effect.
    pub fn has_possible_effect(&self) -> bool {
        self.requests.possible_effects.load(Ordering::Relaxed) > 0
    }
}
