//! Closes the review of a wait whose cause has gone. `saga_model::decide::long_waits` has the rules.

use super::{RunDriver, Stop};
use crate::runtime::shared::Shared;
use crate::storage::codec;
use saga_model::decide::Command;
use saga_model::journal::{Decision, Reason};
use saga_model::run::Timestamp;
use saga_store::{InboxKind, Write, Written};

/// The name under which a run decides its own review.
const DECIDER: &str = "the run";

impl RunDriver {
    /// Posts `retry` for the run's open review. If a person has taken that review, suspends the run until `until`.
    pub(super) async fn retry_own_review(&mut self, shared: &Shared, until: Option<Timestamp>) -> Result<(), Stop> {
        self.commit(shared).await?;
        let Some(review) = self.run.open_review().map(|review| review.number) else { return Ok(()) };
        // The person may be doing the run's work by hand.
        if shared.store.is_review_taken(self.id(), review).await? {
            return self.suspend(shared, until).await;
        }
        let note = "the cause of the review has gone".to_owned();
        let command = Command::Decide { review, decision: Decision::Retry, by: DECIDER.to_owned(), note };
        let post = codec::inbox_post(self.id(), InboxKind::Decision { review }, command, DECIDER, &shared.encoding);
        let post = post.map_err(|error| Stop::Broken(Reason::JournalBroken, error.to_string()))?;
        if let Ok(Written::Posted { number, .. }) = shared.writer.commit(Write::Post(post), None).await?.result {
            shared.leases.notify_inbox(self.id(), number);
            return Ok(());
        }
        // A person has decided first. The store refuses to release the run until it has read that decision.
        self.suspend(shared, until).await
    }
}
