//! Responses about runs, sagas and the caller.

use super::scalars::{Cursor, Id, Json, State, Time};
use saga_core::Status;
use saga_core::journal::{Amount, FailingCall};
use saga_operator::text::stall_reason;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::value::RawValue;

/// An input, a result or an answer, which the caller may not be allowed to read.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Payload {
    /// Whether `value` holds the value.
    visible: bool,
    /// The value with its stored digits. In the input of a run, a redacted parameter is the text `[redacted]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<Json>,
    /// The placeholder of a hidden value: `[not shown]` if the token may not read payloads, or `[redacted]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    placeholder: Option<String>,
}

impl Payload {
    /// Converts the text of an operator view, which is JSON unless it is a placeholder.
    pub(crate) fn of(text: String) -> Payload {
        match RawValue::from_string(text.clone()) {
            Ok(value) => Payload { visible: true, value: Some(Json(value)), placeholder: None },
            Err(_) => Payload { visible: false, value: None, placeholder: Some(text) },
        }
    }
}

/// An amount of money.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Money {
    /// The amount in the currency's smallest unit, such as cents.
    units: u64,
    /// The code of the currency.
    currency: String,
}

impl From<&Amount> for Money {
    fn from(amount: &Amount) -> Money {
        Money { units: amount.units, currency: amount.currency.clone() }
    }
}

/// A call that has failed, and that its run retries by itself.
#[derive(Serialize, JsonSchema)]
struct RetriedCall {
    step: String,
    /// The operation that fails: `forward`, `check` or `undo`.
    phase: &'static str,
    /// The code of the latest error.
    code: Option<String>,
    /// The time of the first of its consecutive failures.
    since: Time,
}

impl From<FailingCall> for RetriedCall {
    fn from(FailingCall { step, phase, code, since, .. }: FailingCall) -> RetriedCall {
        RetriedCall { step: step.unwrap_or_default(), phase: phase.name(), code, since: Time(since) }
    }
}

/// The summary of a run.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Run {
    run: Id,
    /// The tenant, or an empty text if the run has none.
    tenant: String,
    /// The key, which is unique within the tenant.
    key: String,
    saga: String,
    version: u32,
    state: State,
    /// Whether the state is final.
    ended: bool,
    /// The current step.
    step: Option<String>,
    /// The reason why the run is not progressing.
    waits_because: Option<String>,
    /// The most recent error.
    error: Option<String>,
    /// The calls that the run is retrying.
    retrying: Vec<RetriedCall>,
    cancel_requested: bool,
    /// In a list of runs: the run that has replaced this one, if it was restarted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) restarted_as: Option<Id>,
    created: Time,
    updated: Time,
}

impl From<Status> for Run {
    fn from(status: Status) -> Run {
        Run {
            run: status.run.into(),
            restarted_as: None,
            state: State(status.listed_state()),
            ended: status.state.is_terminal(),
            waits_because: stall_reason(&status),
            tenant: status.tenant,
            key: status.key,
            saga: status.saga,
            version: status.version,
            step: status.step,
            error: status.error,
            retrying: status.retrying.into_iter().map(RetriedCall::from).collect(),
            cancel_requested: status.cancel_requested,
            created: Time(status.created),
            updated: Time(status.updated),
        }
    }
}

/// A page of runs, newest first.
#[derive(Serialize, JsonSchema)]
pub(crate) struct RunList {
    pub(crate) runs: Vec<Run>,
    /// The cursor of the next page, or `null` on the last page.
    pub(crate) next: Option<Cursor>,
}

/// The best matches of a search.
#[derive(Serialize, JsonSchema)]
pub(crate) struct SearchResult {
    /// At most 50 runs.
    pub(crate) runs: Vec<Run>,
    /// If set, older runs may have been searched only by ID, key and label.
    pub(crate) text_searched_since: Option<Time>,
}

/// A run with its steps and reviews.
#[derive(Serialize, JsonSchema)]
pub(crate) struct RunDetails {
    #[serde(flatten)]
    pub(crate) summary: Run,
    /// The default owner of the run's reviews.
    pub(crate) owner: String,
    /// The parent, if the run is a child.
    pub(crate) parent: Option<Id>,
    /// The next turn, if the run is an ended turn of an endless saga.
    pub(crate) next_turn: Option<Id>,
    /// The labels, each as `name = value`.
    pub(crate) labels: Vec<String>,
    pub(crate) input: Option<Payload>,
    /// The context of the start, as an object of texts.
    pub(crate) context: Option<Payload>,
    /// The state that the saga published last.
    pub(crate) published_state: Option<Payload>,
    /// The output of a completed run, or the error of a refused one. For a saga `order`, a visible result is
    /// an `OrderOutput` or an `OrderError`.
    pub(crate) result: Option<Payload>,
    pub(crate) steps: Vec<Step>,
    /// The numbers of the open reviews.
    pub(crate) open_reviews: Vec<u32>,
    /// The signals from people that the saga could not read and has discarded.
    pub(crate) discarded_signals: Vec<String>,
    /// The signals from programs that the saga cannot read, until a person closes their reviews.
    pub(crate) unreadable_signals: Vec<String>,
    /// The error, if the journal cannot be read.
    pub(crate) journal_error: Option<String>,
}

/// One call of a step or a child.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Step {
    pub(crate) call: u32,
    pub(crate) step: String,
    /// The run of the child, if the call started one.
    pub(crate) child: Option<Id>,
    /// A description of the state of its effect.
    pub(crate) state: String,
    /// The idempotency key under which the step was sent.
    pub(crate) key: String,
    pub(crate) amount: Option<Money>,
    pub(crate) output: Option<Payload>,
    /// The latest progress of the running attempt, or of an unfinished step with a checkpoint.
    pub(crate) progress: Option<String>,
}

/// The outcome of a run, if `ended` is true. For an endless saga, it describes the latest turn.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Outcome {
    #[serde(flatten)]
    pub(crate) summary: Run,
    /// The output of a completed run, or the error of a refused one. For a saga `order`, a visible result is
    /// an `OrderOutput` or an `OrderError`.
    pub(crate) result: Option<Payload>,
}

/// The registered sagas.
#[derive(Serialize, JsonSchema)]
pub(crate) struct SagaList {
    pub(crate) sagas: Vec<Saga>,
}

/// One definition of a saga.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Saga {
    pub(crate) saga: String,
    pub(crate) version: u32,
    /// The number of open runs that the caller can see.
    pub(crate) open_runs: u64,
    /// The signals and requests that it can wait for.
    pub(crate) signals: Vec<String>,
}

/// The caller.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Caller {
    /// The ID in audit records.
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) role: &'static str,
    /// Whether the caller may read inputs and results.
    pub(crate) payloads: bool,
    /// The tenants that the caller is limited to, or `null` for all.
    pub(crate) tenants: Option<Vec<String>>,
    /// The owners that the caller is limited to, or `null` for all.
    pub(crate) owners: Option<Vec<String>>,
}
