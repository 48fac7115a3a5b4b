//! Waiting for the end of a run, for its answer to a request, and for a worker to carry out a decision.

use super::history::PayloadFilter;
use crate::{CarriedOut, Operator};
use saga_engine::{ClientError, Status};
use saga_model::definition::SignalNotes;
use saga_model::run::RunId;
use saga_store::{DefinitionRow, Refused};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;
use uuid::Uuid;

/// The state of a request that [`OperatorAction::Ask`](crate::OperatorAction::Ask) sent.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum RequestState {
    /// The run has not answered yet.
    Pending,
    /// The answer as JSON text, masked as needed.
    Answered(String),
    /// The run will never answer, for this reason.
    Unanswered(String),
}

/// Returns the deduplication ID under which a request is stored in the inbox.
pub(crate) fn request_id(request: Uuid) -> String {
    format!("request {request}")
}

impl Operator {
    /// Like [`Operator::carried_out`], but waits up to `timeout` for a worker.
    pub async fn wait_until_carried_out(
        &self,
        run: RunId,
        review: u32,
        seen: u64,
        timeout: Duration,
    ) -> Result<CarriedOut, ClientError> {
        let deadline = Instant::now() + timeout;
        let mut interval = Duration::from_millis(10);
        loop {
            let carried_out = self.carried_out(run, review, seen).await?;
            if carried_out != CarriedOut::NotYet || Instant::now() >= deadline {
                return Ok(carried_out);
            }
            tokio::time::sleep(interval).await;
            interval = (interval * 2).min(Duration::from_millis(200));
        }
    }

    /// Returns what the signals of a saga declare, by name.
    #[doc(hidden)]
    pub async fn signal_notes(&self, definition: &DefinitionRow) -> Result<BTreeMap<String, SignalNotes>, ClientError> {
        Ok(self.client.values(definition).await?.unwrap_or_default().signal_notes)
    }

    /// Returns the newest turn of the endless saga that `run` is a turn of. Any other run is returned as it is.
    pub async fn latest_turn(&self, run: RunId) -> Result<RunId, ClientError> {
        Ok(self.client.latest_turn(run).await?.map_or(run, |row| row.run))
    }

    /// Waits up to `timeout` for a run to end, and returns its status, whether it has ended or not. For an endless
    /// saga, it follows the turns.
    ///
    /// # Errors
    /// Fails if the run does not exist or the store is unavailable.
    pub async fn wait_for_end(&self, mut run: RunId, timeout: Duration) -> Result<Status, ClientError> {
        let deadline = Instant::now() + timeout;
        loop {
            // Check the access before waiting on the whole store.
            let row = self.client.store.run(run).await?.ok_or(Refused::NoSuchRun(run))?;
            if row.state.is_terminal() {
                // If the latest turn is outside the access, the next pass fails. This turn's end is not the outcome.
                match self.client.unrestricted().latest_turn(run).await? {
                    Some(latest) if latest.run != run => run = latest.run,
                    _ => return Status::of(&*self.client.store, row).await,
                }
            } else if !self.client.unrestricted().client.ends_before(run, deadline).await? {
                return Status::of(&*self.client.store, self.client.store.run(run).await?.unwrap_or(row)).await;
            }
        }
    }

    /// Waits up to `timeout` for the answer to a request. Returns `None` if the run has no such request.
    ///
    /// # Errors
    /// Fails if the run does not exist or the store is unavailable.
    pub async fn wait_for_answer(
        &self,
        run: RunId,
        request: Uuid,
        timeout: Duration,
    ) -> Result<Option<RequestState>, ClientError> {
        let deadline = Instant::now() + timeout;
        let whole = self.client.unrestricted();
        let definition = self.client.definition(&self.client.definition_row(run).await?).await?;
        let Some((turn, item)) = self.find_request(run, request).await? else { return Ok(None) };
        let definition = definition.as_deref();
        let payloads = self.principal.payloads;
        Ok(Some(match whole.client.answer_before(turn, item, deadline).await? {
            None => RequestState::Pending,
            Some(Err(reason)) => RequestState::Unanswered(reason.to_owned()),
            Some(Ok(answer)) => {
                // During the wait, the request may have moved to a later turn, which has its own secrets.
                let turn = self.find_request(turn, request).await?.map_or(turn, |(answering, _)| answering);
                let disclosure = self.disclosure(turn, definition).await?;
                let text = disclosure.text(disclosure.revealed.answers, &answer);
                RequestState::Answered(PayloadFilter { definition, payloads, max_bytes: usize::MAX }.text(text))
            }
        }))
    }

    /// Returns the turn whose inbox has a request, and the request's number there.
    async fn find_request(&self, mut current: RunId, request: Uuid) -> Result<Option<(RunId, u64)>, ClientError> {
        let whole = self.client.unrestricted();
        let Some(sent) = whole.store.deduplication() else { return Ok(None) };
        loop {
            if let Some((turn, item)) = sent.sent_once(current, &request_id(request)).await? {
                return Ok(Some((turn, item.number)));
            }
            // Only the latest turn sees the requests of all turns, and `current` may have ended meanwhile.
            match whole.latest_turn(current).await? {
                Some(latest) if latest.run != current => current = latest.run,
                _ => return Ok(None),
            }
        }
    }
}
