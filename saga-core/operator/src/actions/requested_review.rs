//! Taking over a retrying run, which asks its worker to open a review. `decide` checks the calls again.

use super::execution::{ActionResult, Execution, refuse};
use crate::{Operator, Refusal};
use saga_engine::ClientError;
use saga_model::decide::directive::Directive;
use saga_model::decide::retrying_calls;
use saga_model::journal::Run;
use saga_model::run::RunId;
use saga_store::Change;
use serde::Serialize;
use std::time::Duration;
use tokio::time::Instant;

/// The most calls that a request names, so that it fits into an inbox item.
const MAX_CALLS: usize = 2_000;

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The state of a run after an accepted [`TakeOver`](crate::OperatorAction::TakeOver).
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case", tag = "stopped")]
#[non_exhaustive]
pub enum Stopped {
    /// The run has stopped.
    Yes {
        /// The number of its open review.
        review: u32,
    },
    /// A worker has dismissed the request, and the run continues or has ended.
    No {
        /// The explanation for the operator.
        why: String,
    },
    /// The request is in the inbox. An attempt may still start, be in flight, or take effect late.
    NotYet,
}

impl Operator {
    pub(super) async fn request_review(&self, execution: &Execution<'_>, id: RunId) -> ActionResult {
        if self.require_open(id).await?.quarantined.is_some() {
            return refuse(Refusal::InvalidState("the run is quarantined, and has a review already".to_owned()));
        }
        let run = self.engine().inspect(id).await?;
        if run.open_review().is_some() {
            return refuse(Refusal::InvalidState("the run is stopped already, and waits for a decision".to_owned()));
        }
        let mut calls = retrying_calls(&run);
        if calls.is_empty() {
            return refuse(Refusal::InvalidState(match self.retrying_descendant(&run).await? {
                Some(child) => format!("only a child of the run is retrying: take over run {child}"),
                None => "the run is not retrying: to stop it, pause it".to_owned(),
            }));
        }
        calls.truncate(MAX_CALLS);
        let request = Directive::OpenReview { by: self.id(), calls };
        self.finish(execution, Change::Post(self.directive_post(id, &request, &execution.record)?)).await
    }

    async fn retrying_descendant(&self, run: &Run) -> Result<Option<RunId>, ClientError> {
        for (_, member) in self.client.active_descendants(run).await?.members {
            let is_active = member.run.ended().is_none() && member.run.open_review().is_none();
            if is_active && !retrying_calls(&member.run).is_empty() {
                return Ok(Some(member.run.id));
            }
        }
        Ok(None)
    }

    /// Waits up to `timeout` until a worker has answered a request to take over the run.
    #[doc(hidden)]
    pub async fn wait_until_stopped(&self, id: RunId, timeout: Duration) -> Result<Stopped, ClientError> {
        let deadline = Instant::now() + timeout;
        loop {
            let stopped = self.stopped(id).await?;
            if stopped != Stopped::NotYet || Instant::now() >= deadline {
                return Ok(stopped);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    async fn stopped(&self, id: RunId) -> Result<Stopped, ClientError> {
        // Read the inbox first, so that a request that is consumed in between does not seem to be dismissed.
        let directives = self.engine().directives(id).await?;
        let run = self.engine().inspect(id).await?;
        let is_pending = directives
            .iter()
            .any(|(item, directive)| matches!(directive, Directive::OpenReview { .. }) && !run.has_taken(*item));
        let why = match run.open_review() {
            Some(review) => return Ok(Stopped::Yes { review: review.number }),
            None if run.ended().is_some() => "the run has ended meanwhile",
            None if is_pending => return Ok(Stopped::NotYet),
            None => "the run has moved on, or its worker is too old for this request: its journal says which",
        };
        Ok(Stopped::No { why: why.to_owned() })
    }
}
