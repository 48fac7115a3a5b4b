//! Submits the decision of a review.

use super::Client;
use super::error::ClientError;
use super::quarantine;
use saga_model::decide::Command;
use saga_model::journal::{Decision, QUARANTINE_REVIEW};
use saga_model::run::RunId;
use saga_store::InboxKind;

impl Client {
    /// Decides a review. [`ReviewRow::actions`] lists the possible decisions.
    ///
    /// A worker applies the decision after this call returns. For a quarantined run (review [`QUARANTINE_REVIEW`]), the
    /// store applies it before the call returns, because there may be no worker that can.
    ///
    /// # Errors
    /// Fails with [`Refused::ReviewNotOpen`], or with [`Refused::AlreadyRequested`] if another decision is pending. For
    /// a quarantined run it can also fail with [`Refused::NotOffered`] and [`Refused::NoEvidence`].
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
