//! Responses about what is failing.

use super::runs::Money;
use super::scalars::{ReviewReason, Time};
use saga_core::journal::Phase;
use saga_core::operator::FailureCause;
use schemars::JsonSchema;
use serde::Serialize;

/// The failures of open runs.
#[derive(Serialize, JsonSchema)]
pub(crate) struct CauseList {
    /// The number of runs that are retrying.
    pub(crate) retrying: u64,
    /// The causes, largest first. A run with several failing branches can count for several causes.
    pub(crate) causes: Vec<Cause>,
}

/// The open runs of one saga that fail at the same step with the same error code.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Cause {
    saga: String,
    /// The step, or `null` for reviews of runs as a whole.
    step: Option<String>,
    code: Option<String>,
    /// The reason of the runs' reviews, or `null` if they are retrying.
    review: Option<ReviewReason>,
    /// The operation that fails: `forward`, `check` or `undo`. It is `null` if that differs between the runs.
    phase: Option<&'static str>,
    runs: u64,
    /// The time of the earliest failure that is still unresolved.
    since: Time,
    /// The error message of one of the runs.
    message: String,
    /// The total of the failing calls in each currency or, if the step has no amount, of the runs' other effects.
    amounts: Vec<Money>,
}

impl From<FailureCause> for Cause {
    fn from(
        FailureCause { saga, step, code, review, phase, runs, since, message, amounts, .. }: FailureCause,
    ) -> Cause {
        let review = review.map(ReviewReason);
        let phase = phase.map(Phase::name);
        let since = Time(since);
        Cause {
            saga,
            step,
            code,
            review,
            phase,
            runs,
            since,
            message,
            amounts: amounts.iter().map(Money::from).collect(),
        }
    }
}
