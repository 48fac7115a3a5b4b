//! The bodies of actions, and their common response.

use super::runs::{Money, Payload};
use super::scalars::{Context, Explanation, Id, Json, Name, PriorityName, ReviewNumber, Time, Wait};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

/// The fields that every action has.
#[derive(Clone)]
pub(crate) struct Common {
    pub(crate) reason: String,
    pub(crate) dry_run: bool,
    pub(crate) plan: Option<String>,
}

/// The reason of a routine action whose caller gave none.
const DEFAULT_REASON: &str = "through the HTTP API";

/// Defines a body with the [`Common`] fields. `#[serde(flatten)]` would lose the exact digits of numbers, and cannot
/// refuse unknown fields.
macro_rules! action {
    ($name:ident, reason: $reason:ty, $($(#[$attribute:meta])* $field:ident: $type:ty,)*) => {
        #[derive(Deserialize, JsonSchema)]
        #[serde(deny_unknown_fields)]
        pub(crate) struct $name {
            $($(#[$attribute])* pub(crate) $field: $type,)*
            /// The reason, for the audit log.
            reason: $reason,
            /// Returns the plan, or the error that the action would get, and changes nothing.
            #[serde(default)]
            dry_run: bool,
            /// The `token` of a plan from a dry run. Nothing is done if that plan has changed.
            plan: Option<String>,
        }

        impl $name {
            pub(crate) fn common(&self) -> Common {
                let reason: Option<Explanation> = self.reason.clone().into();
                let reason = reason.map_or_else(|| DEFAULT_REASON.to_owned(), |reason| reason.0);
                Common { reason, dry_run: self.dry_run, plan: self.plan.clone() }
            }
        }
    };
}

action! {
    Start, reason: Option<Explanation>,
    /// The saga's parameters, by name.
    input: Json,
    /// The tenant of the run. The default is the caller's only tenant, or else none.
    tenant: Option<Name>,
    /// The key of the run, such as an order number. A key starts at most one run. The default is the run's ID.
    key: Option<Name>,
    /// The priority of the run. The default is the one that the saga declares.
    priority: Option<PriorityName>,
    /// Text that the run's steps can read, such as the user and the request ID. It is not part of the input.
    context: Option<Context>,
}

action! {
    Signal, reason: Option<Explanation>,
    /// The signal.
    value: Json,
}

action! {
    Ask, reason: Option<Explanation>,
    /// The request.
    value: Json,
    /// The number of seconds to wait for the answer. The default is 5.
    wait: Option<Wait>,
}

action! {
    Cancel, reason: Explanation,
}

action! {
    Retry, reason: Option<Explanation>,
}

action! {
    TakeOver, reason: Explanation,
    /// The number of seconds to wait for the run to stop. The default is 5.
    wait: Option<Wait>,
}

action! {
    Restart, reason: Explanation,
    /// The key of the new run. The default is the old key followed by `.restart`.
    key: Option<Name>,
}

action! {
    Answer, reason: Explanation,
    /// The answer.
    value: Json,
    /// The number of the review. It is needed only if several open reviews ask for this signal.
    review: Option<ReviewNumber>,
    /// The number of seconds to wait for a worker to carry it out. The default is 5.
    wait: Option<Wait>,
}

action! {
    Decide, reason: Explanation,
    /// The number of seconds to wait for a worker to carry it out. The default is 5.
    wait: Option<Wait>,
}

action! {
    MarkApplied, reason: Explanation,
    /// The value that the step returned.
    output: Json,
    /// The number of seconds to wait for a worker to carry it out. The default is 5.
    wait: Option<Wait>,
}

action! {
    Escalate, reason: Explanation,
    /// The new owner of the review.
    owner: Name,
}

action! {
    Approve, reason: Option<Explanation>,
    /// The `at` of the proposal that is approved.
    proposed_at: Time,
    /// If the proposed output is redacted: the output that the approver has verified. The two must be equal.
    #[serde(default, deserialize_with = "even_if_null", skip_serializing_if = "Option::is_none")]
    output: Option<Json>,
    /// The number of seconds to wait for a worker to carry it out. The default is 5.
    wait: Option<Wait>,
}

action! {
    Withdraw, reason: Option<Explanation>,
    /// The `at` of the proposal that is withdrawn or rejected.
    proposed_at: Time,
}

fn even_if_null<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Json>, D::Error> {
    Json::deserialize(deserializer).map(Some)
}

/// The result of an action.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ActionResult {
    pub(crate) result: Progress,
    /// The run that was started or acted on. It is `null` only after the dry run of a start.
    pub(crate) run: Option<Id>,
    /// Whether an earlier request with the same idempotency key has performed the action.
    pub(crate) replayed: bool,
    /// The plan, after a dry run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) plan: Option<Plan>,
    /// The state of a request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) reply: Option<Reply>,
}

/// `planned`: nothing was changed. `proposed`: a second person must approve. `accepted`: the action is stored, and a
/// worker will act on it. `carried_out`: a worker has carried out the decision, or stopped the run that is taken over.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Progress {
    Planned,
    Proposed,
    Accepted,
    CarriedOut,
}

/// What an action would do.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Plan {
    /// Pass it as `plan` to perform the action only if nothing has changed.
    pub(crate) token: String,
    /// Whether the action would only store a proposal for a second person.
    pub(crate) proposes: bool,
    /// For a start: the version of the saga.
    pub(crate) version: Option<u32>,
    /// For a decision about a review: what it would do to this run, in words.
    pub(crate) description: Option<String>,
    /// The effects that the action would undo or leave, including those of children.
    pub(crate) effects: Vec<PlannedEffect>,
    /// The error, if a journal cannot be read. The run may then have effects although none are listed.
    pub(crate) effects_unknown: Option<String>,
    /// Reasons why a start or a decision may be a mistake, such as a new tenant or a request in progress.
    pub(crate) warnings: Vec<String>,
}

/// An effect that an action would undo or leave.
#[derive(Serialize, JsonSchema)]
pub(crate) struct PlannedEffect {
    pub(crate) step: String,
    /// A description of what happens to it.
    pub(crate) fate: String,
    pub(crate) amount: Option<Money>,
}

/// The state of a request.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Reply {
    /// The ID of the request, with which its reply can be read again.
    pub(crate) request: Id,
    pub(crate) state: ReplyState,
    /// The answer, if the state is `answered`. For a request `Add`, a visible answer is an `AddAnswer`.
    pub(crate) answer: Option<Payload>,
    /// The reason why the run will never answer, if the state is `unanswered`.
    pub(crate) reason: Option<String>,
}

/// Whether a run has answered a request.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ReplyState {
    Pending,
    Answered,
    Unanswered,
}
