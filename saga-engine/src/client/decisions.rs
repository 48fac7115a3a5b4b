//! Decides a review: through the run's worker, or, for a quarantined run, in the store.

use super::Client;
use super::error::ClientError;
use super::quarantine;
use saga_model::decide::Command;
use saga_model::journal::{Decision, QUARANTINE_REVIEW};
use saga_model::run::RunId;
use saga_store::InboxKind;

impl Client {
    /// Decides a review. [`ReviewRow::actions`] has the possible decisions. A worker carries the decision out after this returns. For a
    /// quarantined run (review [`QUARANTINE_REVIEW`]) the store carries it out before this returns, because there may be no worker that can.
    ///
    /// # Errors
    /// [`Refused::ReviewNotOpen`]; [`Refused::AlreadyRequested`] when a worker is about to carry out another decision; for a quarantined
    /// run also [`Refused::NotOffered`] and [`Refused::NoEvidence`].
    ///
    /// [`ReviewRow::actions`]: saga_store::ReviewRow::actions
    /// [`Refused::ReviewNotOpen`]: saga_store::Refused::ReviewNotOpen
    /// [`Refused::AlreadyRequested`]: saga_store::Refused::AlreadyRequested
    /// [`Refused::NotOffered`]: saga_store::Refused::NotOffered
    /// [`Refused::NoEvidence`]: saga_store::Refused::NoEvidence
    pub async fn decide(
        &self,
        run: RunId,
        review: u32,
        decision: Decision,
        by: &str,
        note: &str,
    ) -> Result<(), ClientError> {
        if review == QUARANTINE_REVIEW {
            return quarantine::decide(self, run, decision, by, note).await;
        }
        let command = Command::Decide { review, decision, by: by.to_owned(), note: note.to_owned() };
        self.post(self.item(run, InboxKind::Decision { review }, command, by, note)?).await.map(drop)
    }
}
