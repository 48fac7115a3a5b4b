//! Waits until a run ends, or until it or one of its children needs a person.

use super::Client;
use super::error::{ClientError, ClientFuture};
use super::handle::{Handle, RunOutcome};
use super::status::Status;
use super::untyped_handle::UntypedHandle;
use crate::authoring::SagaType;
use crate::runtime::completion::Completion;
use crate::runtime::polling::StorePoller;
use saga_model::decide::State;
use saga_model::definition::Definition;
use saga_store::RunRow;

/// The result of [`Handle::outcome_or_review`].
#[must_use = "a run that needs a person does not continue by itself"]
#[derive(Debug, Clone, PartialEq)]
#[allow(clippy::large_enum_variant, reason = "users match on the status, and each wait returns only one value")]
pub enum OutcomeOrReview<T, E> {
    /// The run has ended.
    Outcome(RunOutcome<T, E>),
    /// A review is open. The status is that of the run under review: either this run, or a child that it waits for.
    /// [`Client::reviews`] lists the review, and [`Status::why`] names its owner.
    Review(Status),
}

impl<S: SagaType> Handle<S> {
    /// Waits until the run ends **or** needs a person. [`Handle::outcome`] keeps waiting while a review is open.
    pub async fn outcome_or_review(&self) -> Result<OutcomeOrReview<S::Output, S::Error>, ClientError> {
        Ok(match self.untyped.completion_or_review().await? {
            Ok(completion) => OutcomeOrReview::Outcome(completion.read()?),
            Err(review) => OutcomeOrReview::Review(review),
        })
    }
}

impl UntypedHandle {
    /// Waits until the run ends. If it or a child needs a person first, returns the status of that run instead.
    pub fn completion_or_review(&self) -> ClientFuture<'_, Result<Completion, Status>> {
        Box::pin(async move {
            tokio::select! {
                biased;
                completion = self.completion() => completion.map(Ok),
                review = self.review() => review.map(Err),
            }
        })
    }

    async fn review(&self) -> Result<Status, ClientError> {
        let definition = self.saga;
        let mut poller = StorePoller::new(&*self.client.store);
        // The review may belong to a child, so an update of any run may matter.
        let has_children = definition.children().next().is_some();
        loop {
            let row = self.row().await?;
            let run = row.run;
            if let Some(row) = self.client.find_blocked_run(row, definition).await? {
                return Status::of(&*self.client.store, row).await;
            }
            poller.wait(|updates| has_children || updates.concerns(run)).await;
        }
    }
}

impl Client {
    /// A run in review becomes due at once when a decision arrives, and then no longer needs a person. One that is due
    /// later will only look whether the cause of its review has gone.
    async fn awaits_decision(&self, row: &RunRow) -> Result<bool, ClientError> {
        if row.state != State::Review {
            return Ok(false);
        }
        match row.due {
            Some(due) => Ok(row.worker.is_none() && due > self.store.now().await?),
            None => Ok(true),
        }
    }

    /// Returns the run if a review blocks it, or else an awaited descendant that a review blocks.
    fn find_blocked_run(&self, row: RunRow, definition: &'static Definition) -> ClientFuture<'_, Option<RunRow>> {
        Box::pin(async move {
            if row.quarantined.is_some() || self.awaits_decision(&row).await? {
                return Ok(Some(row));
            }
            let has_children = definition.children().next().is_some();
            if !has_children || row.state.is_terminal() {
                return Ok(None);
            }
            let folded = self.inspect(row.run).await?;
            let children = folded.steps().filter_map(|(_, step)| Some((step.child?, definition.child(&step.step)?)));
            for (child, definition) in children.filter(|(child, _)| !child.gone) {
                // Earlier releases purged the ended children of open runs.
                let Some(row) = self.store.run(child.run).await? else { continue };
                if let Some(row) = self.find_blocked_run(row, definition).await? {
                    return Ok(Some(row));
                }
            }
            Ok(None)
        })
    }
}
