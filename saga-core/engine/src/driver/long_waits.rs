//! Closes the review of a wait whose cause has gone. `saga_model::decide::long_waits` has the rules.

use super::{RunDriver, Stop};
use crate::runtime::shared::Shared;
use crate::storage::codec;
use saga_model::decide::Command;
use saga_model::decide::long_waits::{self, Awaited};
use saga_model::journal::Reason;
use saga_model::run::Timestamp;
use saga_store::{InboxKind, Write, Written};
use std::time::Duration;

/// The name under which a run decides its own review.
const DECIDER: &str = "the run";

/// A look that is due within this time keeps its time, which may be the run's deadline.
const MIN_SPREAD: Duration = Duration::from_secs(60);

impl RunDriver {
    /// Brings the next look at a breaker forward by a random time. Returns the end of any other wait unchanged.
    ///
    /// The runs of a batch open their reviews together. If they also looked together, all would leave them to probe.
    pub(super) fn spread_look(&self, shared: &Shared, until: Option<Timestamp>) -> Option<Timestamp> {
        let is_look = matches!(long_waits::under_review(&self.run), Some(Awaited::Service(_)));
        if !is_look || !shared.profile.spreads_queue_rechecks {
            return until;
        }
        let until = until?;
        let room = until.since(shared.clock.now()).saturating_sub(MIN_SPREAD);
        Some(until.minus(room.mul_f64(shared.random.jitter() / 2.0)))
    }

    /// Posts the run's decision about its open review. If a person has taken it, suspends the run until `until`.
    pub(super) async fn retry_own_review(&mut self, shared: &Shared, until: Option<Timestamp>) -> Result<(), Stop> {
        self.commit(shared).await?;
        let Some(review) = self.run.open_review().map(|review| review.number) else { return Ok(()) };
        // The person may be doing the run's work by hand.
        if shared.store.is_review_taken(self.id(), review).await? {
            return self.suspend(shared, until).await;
        }
        let note = "the cause of the review has gone".to_owned();
        let decision = long_waits::own_decision(&self.run);
        let command = Command::Decide { review, decision, by: DECIDER.to_owned(), note };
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
