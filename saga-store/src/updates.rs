//! Notifications that wake clients who wait for a run. They are hints, and affect only latency.

use super::writes::{Append, InboxKind, Write};
use saga_model::run::RunId;
use std::sync::Arc;
use tokio::sync::broadcast;

/// The number of notifications buffered per listener. After an overflow, a listener treats every run as changed.
const CAPACITY: usize = 64;

/// A channel on which a store announces that runs have ended, answered a request or opened a review. Clones share the
/// channel.
#[derive(Debug, Clone)]
pub struct RunUpdates(broadcast::Sender<Heard>);

/// A notification that some runs may have changed.
#[derive(Debug, Clone)]
pub struct Heard(Option<Arc<[RunId]>>);

/// A subscription that receives the notifications sent after its creation.
#[derive(Debug)]
pub struct Listener(broadcast::Receiver<Heard>);

impl Default for RunUpdates {
    fn default() -> RunUpdates {
        RunUpdates(broadcast::Sender::new(CAPACITY))
    }
}

impl RunUpdates {
    /// Announces that these runs have changed. Call it after the commit.
    pub fn tell(&self, runs: &[RunId]) {
        if !runs.is_empty() && self.0.receiver_count() > 0 {
            // Sending fails only if no listener is left.
            let _ = self.0.send(Heard(Some(runs.into())));
        }
    }

    /// Announces that any run may have changed.
    pub fn tell_of_all(&self) {
        let _ = self.0.send(Heard(None));
    }

    /// Subscribes to the channel.
    pub fn listen(&self) -> Listener {
        Listener(self.0.subscribe())
    }

    /// Returns the runs to announce after committing these writes.
    pub fn among(writes: &[Write]) -> Vec<RunId> {
        let updated = |write: &Write| match write {
            Write::Append(append) => wakes_clients(append).then_some(append.run),
            Write::Post(post) => matches!(post.kind, InboxKind::Aside(_)).then_some(post.run),
            Write::Create(_) => None,
        };
        writes.iter().filter_map(updated).collect()
    }
}

fn wakes_clients(append: &Append) -> bool {
    let settles_a_request =
        |kind: &str| matches!(kind, "request_answered" | "branches_lost" | "unwind_started" | "went_back" | "held");
    append.head.state.is_terminal()
        || !append.reviews.is_empty()
        || append.entries.iter().any(|entry| settles_a_request(entry.kind))
}

impl Listener {
    /// Waits for the next notification. Never completes once the store has been dropped.
    pub async fn next(&mut self) -> Heard {
        match self.0.recv().await {
            Ok(update) => update,
            Err(broadcast::error::RecvError::Lagged(_)) => Heard(None),
            Err(broadcast::error::RecvError::Closed) => std::future::pending().await,
        }
    }
}

impl Heard {
    /// Returns the affected runs, or `None` if any run may be affected.
    pub fn runs(&self) -> Option<&[RunId]> {
        self.0.as_deref()
    }

    /// Returns whether this run may be affected.
    pub fn concerns(&self, run: RunId) -> bool {
        self.runs().is_none_or(|runs| runs.contains(&run))
    }
}
