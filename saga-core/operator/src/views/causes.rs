//! The failures of open runs, grouped by cause.

use crate::Operator;
use saga_engine::ClientError;
use saga_model::decide::State;
use saga_model::exchange::Code;
use saga_model::journal::{Action, Amount, FailingCall, Phase, Reason, ReviewKind};
use saga_model::run::{RunId, Timestamp};
use saga_store::{ListedReview, ListedState, RunFailures, RunFilter, RunQuery};
use serde::Serialize;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Shorter failures are what retries are for, so they do not fail a health check.
const LASTING: Duration = Duration::from_secs(60);

/// The open runs of one saga that fail at the same step with the same error code, and that are all retrying or all in
/// review for the same reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct FailureCause {
    /// The saga's name.
    pub saga: String,
    /// The step, or `None` for reviews of runs as a whole.
    pub step: Option<String>,
    /// The error code, if the errors have one.
    pub code: Option<String>,
    /// The reason of the runs' reviews, or `None` if they are retrying.
    pub review: Option<Reason>,
    /// Whether the step itself, its check or its undo fails. `None` if that differs between the runs.
    pub phase: Option<Phase>,
    /// The number of runs. A run with several failing branches can count for several causes.
    pub runs: u64,
    /// The time of the earliest failure that is still unresolved.
    #[serde(serialize_with = "saga_model::run::as_text")]
    pub since: Timestamp,
    /// The latest error message of the call that has failed for longest. For calls that wait at a circuit breaker, it
    /// is the service's error, if one of the scanned runs has received it.
    pub message: String,
    /// The total of the failing calls in each currency. If the step declares no amount, it is the total of the runs'
    /// other effects.
    pub amounts: Vec<Amount>,
    /// The decisions that at least one of the reviews offers.
    pub actions: Vec<Action>,
    /// The number of runs whose review has a proposal that awaits approval.
    #[serde(skip)]
    pub proposals: u64,
    /// The circuit breaker at which any of the calls waits. A retry does not pass it.
    #[serde(skip)]
    pub breaker: Option<String>,
    /// The start of the failures of the call that `message` is from, or `None` while that only describes a breaker.
    #[serde(skip)]
    message_since: Option<Timestamp>,
}

impl FailureCause {
    /// Returns the state of the runs: retrying, or in review.
    pub fn state(&self) -> ListedState {
        if self.review.is_some() { State::Review.into() } else { ListedState::Retrying }
    }

    /// Returns the query for the runs of this cause, in all tenants.
    pub fn query(&self) -> RunQuery {
        let saga = Some(self.saga.clone());
        let step = self.step.clone();
        let mut query = RunQuery::from(RunFilter { saga, step, reason: self.review, ..RunFilter::default() });
        query.code = Some(self.code.clone().unwrap_or_default());
        query.in_states([self.state()])
    }

    /// Returns whether runs have been retrying for a minute or longer, which a health check reports. A maintenance
    /// window does not count: if its service stays down, the probes fail with a code of their own.
    pub fn is_lasting(&self, now: Timestamp) -> bool {
        let is_planned = self.breaker.is_some() && self.code.as_deref() == Some(Code::Maintenance.name());
        !is_planned && self.review.is_none() && now.since(self.since) >= LASTING
    }

    fn new(saga: &str, call: &FailingCall) -> FailureCause {
        FailureCause {
            saga: saga.to_owned(),
            step: call.step.clone(),
            code: call.code.clone(),
            review: call.review,
            phase: Some(call.phase),
            runs: 0,
            since: call.since,
            message: call.message.clone(),
            amounts: Vec::new(),
            actions: Vec::new(),
            proposals: 0,
            breaker: None,
            message_since: None,
        }
    }

    /// Adds a run, of whose failing calls `calls` have this cause.
    fn add(&mut self, run: &RunFailures, calls: &[&FailingCall]) {
        self.runs += 1;
        for call in calls {
            if self.phase != Some(call.phase) {
                self.phase = None;
            }
            if self.breaker.is_none() {
                self.breaker.clone_from(&call.breaker);
            }
            self.since = self.since.min(call.since);
            if let Some(error) = call.attempt_error()
                && self.message_since.is_none_or(|since| call.since < since)
            {
                self.message_since = Some(call.since);
                error.clone_into(&mut self.message);
            }
        }
        for action in &run.actions {
            if !self.actions.contains(action) {
                self.actions.push(*action);
            }
        }
        self.add_amounts(run, calls);
    }

    /// Adds the amounts of the failing `calls`. If they have none, adds those of the run's other calls.
    fn add_amounts(&mut self, run: &RunFailures, calls: &[&FailingCall]) {
        let is_failing = |call| calls.binary_search_by_key(&Some(call), |failing| failing.call).is_ok();
        let (of_failing, of_others): (Vec<_>, Vec<_>) = run.amounts.iter().partition(|(call, _)| is_failing(*call));
        let amounts = if of_failing.is_empty() { of_others } else { of_failing };
        for (_, amount) in amounts {
            match self.amounts.binary_search_by(|sum| sum.currency.cmp(&amount.currency)) {
                Ok(index) => self.amounts[index].units = self.amounts[index].units.saturating_add(amount.units),
                Err(index) => self.amounts.insert(index, amount.clone()),
            }
        }
    }
}

/// The result of one scan of the failing runs.
#[derive(Debug)]
#[non_exhaustive]
pub struct FailingRuns {
    /// See [`Operator::causes`].
    pub causes: Vec<FailureCause>,
    /// The retrying runs.
    pub retrying: BTreeSet<RunId>,
}

impl Operator {
    /// Groups the runs that are retrying or in review by their cause, largest first. `saga` and `tenant` narrow them.
    ///
    /// This reads the journal of each such run, unless the client has read it since the run last changed.
    ///
    #[doc = include_str!("../docs/causes.md")]
    pub async fn causes(&self, saga: Option<String>, tenant: Option<String>) -> Result<Vec<FailureCause>, ClientError> {
        Ok(self.failing_runs(saga, tenant).await?.causes)
    }

    /// Like [`Operator::causes`], but also returns the retrying runs.
    #[doc(hidden)]
    pub async fn failing_runs(&self, saga: Option<String>, tenant: Option<String>) -> Result<FailingRuns, ClientError> {
        let query = RunQuery::from(RunFilter { saga, tenant, ..RunFilter::default() });
        let mut scan = self.client.failures.scan(query.in_states([ListedState::Retrying, State::Review.into()]));
        let mut causes = BTreeMap::new();
        let mut retrying = BTreeSet::new();
        let mut reviews = None;
        while let Some((row, run)) = scan.next(&*self.client.store).await? {
            if row.state != State::Review {
                retrying.insert(row.run);
            }
            let saga = &row.definition.saga;
            let mut groups = BTreeMap::<_, Vec<_>>::new();
            for call in &run.calls {
                let key = (saga.clone(), call.step.clone(), call.code.clone(), call.review.map(Reason::name));
                groups.entry(key).or_default().push(call);
            }
            // The open reviews are read once, and only if a run is in review.
            if row.state == State::Review && reviews.is_none() {
                reviews = Some(self.open_reviews_by_run().await?);
            }
            let open = reviews.as_ref().and_then(|reviews| reviews.get(&row.run));
            let is_proposed = open.is_some_and(|reviews| reviews.iter().any(is_blocking_with_proposal));
            for (key, calls) in groups {
                let cause = causes.entry(key).or_insert_with(|| FailureCause::new(saga, calls[0]));
                cause.add(&run, &calls);
                cause.proposals += u64::from(is_proposed);
            }
        }
        let mut causes = Vec::from_iter(causes.into_values());
        causes.sort_by_key(|cause| Reverse(cause.runs));
        explain_unsent_calls(&mut causes);
        Ok(FailingRuns { causes, retrying })
    }
}

/// Failed authorizations have opened a breaker, for example, and no capture has been sent since. The cause of the
/// captures then gets the error of the authorizations. The breaker stores no message, because all tenants share it.
fn explain_unsent_calls(causes: &mut [FailureCause]) {
    let mut errors = BTreeMap::new();
    for cause in causes.iter().filter(|cause| cause.breaker.is_some() && cause.message_since.is_some()) {
        errors.entry((cause.breaker.clone(), cause.code.clone())).or_insert_with(|| cause.message.clone());
    }
    for cause in causes.iter_mut().filter(|cause| cause.message_since.is_none()) {
        if let Some(error) = errors.get(&(cause.breaker.clone(), cause.code.clone())) {
            cause.message.clone_from(error);
        }
    }
}

fn is_blocking_with_proposal(listed: &ListedReview) -> bool {
    listed.proposal.is_some() && !ReviewKind::of(listed.review.review).is_non_blocking()
}
