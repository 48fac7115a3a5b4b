//! "Retry now", which ends the backoffs of a run and of its descendants. `decide` checks each backoff again.

use super::execution::{ActionResult, Execution, refuse};
use crate::{Operator, Refusal};
use saga_engine::ClientError;
use saga_model::decide::directive::Directive;
use saga_model::journal::{Backoff, Run};
use saga_model::run::{RunId, Timestamp};
use saga_store::Change;

/// The runs of a family that wait for a retry, each with its backoffs.
pub(super) type Backoffs = Vec<(RunId, Vec<Backoff>)>;

pub(super) const QUARANTINED: &str = "the run is quarantined, so no worker can retry it";

/// The most backoffs of one run that a request names, so that it fits into an inbox item.
const MAX_BACKOFFS: usize = 2_000;

impl Operator {
    pub(super) async fn retry_now(&self, execution: &Execution<'_>, run: RunId) -> ActionResult {
        if self.require_open(run).await?.quarantined.is_some() {
            return refuse(Refusal::InvalidState(QUARANTINED.to_owned()));
        }
        let found = self.family_backoffs(&self.engine().inspect(run).await?, self.client.now().await?).await?;
        let mut requests = Vec::new();
        for (member, backoffs) in found.map_err(Refusal::InvalidState)? {
            let request = |part: &[Backoff]| (member, Directive::RetryNow { by: self.id(), backoffs: part.to_vec() });
            requests.extend(backoffs.chunks(MAX_BACKOFFS).map(request));
        }
        // The first request, if it is for the run itself, is written with the audit record. The others follow it.
        let mut requests = requests.into_iter().peekable();
        let change = match requests.next_if(|(member, _)| *member == run) {
            Some((_, request)) => Change::Post(self.directive_post(run, &request, &execution.record)?),
            None => Change::Record,
        };
        let outcome = self.finish(execution, change).await?;
        for (member, request) in requests {
            // A refusal means that the run has ended meanwhile.
            self.propagate(member, &request).await?;
        }
        Ok(outcome)
    }

    /// Returns the backoffs of a run, followed by those of its descendants, or the reason why there are none.
    pub(super) async fn family_backoffs(
        &self,
        run: &Run,
        now: Timestamp,
    ) -> Result<Result<Backoffs, String>, ClientError> {
        let descendants = self.client.active_descendants(run).await?;
        let mut family = std::iter::once(run).chain(descendants.members.iter().map(|(_, member)| &member.run));
        let mut found = Vec::from_iter(family.clone().map(|run| (run.id, Vec::from_iter(run.backoffs(now)))));
        found.retain(|(_, backoffs)| !backoffs.is_empty());
        if !found.is_empty() {
            return Ok(Ok(found));
        }
        let breaker = if is_stopped(run) { None } else { family.find_map(awaited_breaker) };
        Ok(Err(match breaker {
            Some(name) => format!("the run waits at the circuit breaker `{name}`, and continues by itself"),
            None => reason_without_backoff(run).to_owned(),
        }))
    }
}

fn awaited_breaker(run: &Run) -> Option<&str> {
    let wait = run.breaker_waits().next()?;
    if is_stopped(run) { None } else { Some(wait.hold.breaker.as_str()) }
}

fn is_stopped(run: &Run) -> bool {
    run.open_review().is_some() || run.paused().is_some()
}

fn reason_without_backoff(run: &Run) -> &'static str {
    if run.open_review().is_some() {
        "the run waits for a decision, not for a retry"
    } else if run.paused().is_some() {
        "the run is paused"
    } else if run.is_attempting() {
        "an attempt is in progress"
    } else if run.open_steps().any(|(call, _)| run.is_in_doubt(call)) {
        "the run has an unanswered request, and its wait is not a backoff that could be ended"
    } else {
        "the run is not waiting for a retry"
    }
}
