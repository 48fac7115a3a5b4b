//! Waits for a run that ends, or that a person has to help.
//!
//! Decides when that is so, also where the run itself only waits for a child.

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

/// What a run came to: its end, or a review.
#[must_use = "a run that needs a person does not go on by itself"]
#[derive(Debug, Clone, PartialEq)]
pub enum OutcomeOrReview<T, E> {
    /// The run has ended.
    Outcome(RunOutcome<T, E>),
    /// A person has to decide: about the run with this status, which is this one or a child that it waits for. [`Client::reviews`] lists the
    /// decision, and [`Status::why`] says who has to make it.
    Review(Status),
}

impl<S: SagaType> Handle<S> {
    /// Waits until the run has ended **or** needs a person, for as long as neither is so. [`Handle::outcome`] goes on waiting while a review is open.
    ///
    /// # Errors
    /// When the store does not answer, or the result cannot be read.
    pub async fn outcome_or_review(&self) -> Result<OutcomeOrReview<S::Output, S::Error>, ClientError> {
        Ok(match self.untyped.completion_or_review().await? {
            Ok(completion) => OutcomeOrReview::Outcome(completion.read()?),
            Err(review) => OutcomeOrReview::Review(review),
        })
    }
}

impl UntypedHandle {
    /// Waits until the run has ended, or else returns the status of the run that needs a person.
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
        let (definition, mut poller) = (self.saga, StorePoller::new(&*self.client.store));
        // The review may be of a child.
        let has_children = definition.children().next().is_some();
        loop {
            let row = self.row().await?;
            let run = row.run;
            if let Some(row) = self.client.needs_a_person(row, definition).await? {
                return Status::of(&*self.client.store, row).await;
            }
            poller.wait(|heard| has_children || heard.concerns(run)).await;
        }
    }
}

impl Client {
    /// The run, or a child that it waits for, if a person has to decide about it.
    fn needs_a_person(&self, row: RunRow, definition: &'static Definition) -> ClientFuture<'_, Option<RunRow>> {
        Box::pin(async move {
            // A run in review is due where a decision has arrived.
            if row.quarantined.is_some() || (row.state == State::Review && row.due.is_none()) {
                return Ok(Some(row));
            }
            let has_children = definition.children().next().is_some();
            if !has_children || row.state.is_terminal() {
                return Ok(None);
            }
            let folded = self.inspect(row.run).await?;
            let children = folded.steps().filter_map(|(_, step)| Some((step.child?, definition.child(&step.step)?)));
            for (child, definition) in children.filter(|(child, _)| !child.gone) {
                // Earlier releases removed the ended children of open runs.
                let Some(row) = self.store.run(child.run).await? else { continue };
                if let Some(row) = self.needs_a_person(row, definition).await? {
                    return Ok(Some(row));
                }
            }
            Ok(None)
        })
    }
}
