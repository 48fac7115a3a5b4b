//! The classifications of a step and of its outcomes.

use core::time::Duration;
use serde::{Deserialize, Serialize};

/// Whether a step's effect can be undone. Each step declares exactly one of these.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reversibility {
    /// The step has an undo.
    Compensable {
        /// The data that the undo needs.
        needs: Needs,
    },
    /// The effect may stay, because it is a valid partial result or only a message. During an unwind, the engine runs
    /// the step's check, if the step has one, and records the effect as kept.
    Kept,
    /// The effect cannot be undone. The step is the pivot: after it, the run can only go forward.
    Irreversible,
    /// The step has no external effect.
    ReadOnly,
}

/// The data that an undo needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Needs {
    /// Nothing: the undo is safe even if there is nothing to undo. The engine calls it with `None` if the step's reply
    /// was lost.
    Nothing,
    /// The output of the step. The engine calls the undo only when it knows the output.
    Output,
}

/// Whether a step may be sent twice. Each step declares exactly one of these.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Idempotency {
    /// Repeating the request does not change the effect.
    Idempotent,
    /// The remote service deduplicates requests by their idempotency key.
    ByKey,
    /// A second request may have a second effect. The engine never repeats a request whose outcome it does not know.
    NotIdempotent,
    /// The step writes to the store's database, in the transaction that also writes the journal. The effect therefore
    /// exists if and only if the journal records it.
    Transactional,
}

/// The timing of a step's check, which looks up whether the effect exists.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Verification {
    /// How long after an unanswered attempt's timeout a "not found" result is still inconclusive, because the request or
    /// the lookup may lag. Zero means that the step declares none.
    pub settle: Duration,
    /// The number of lookups for one unknown outcome, and the delays between them.
    pub retry: super::Retry,
}

/// The engine's first action when the outcome of a step is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OnUnknown {
    /// Does whatever the step declares as safe: retries it, checks it, or undoes it. Opens a review only if none of
    /// these resolves the outcome.
    Resolve,
    /// Opens a review immediately, so that a person decides.
    Review,
}

/// The class of a failed attempt, which states whether the effect may exist. Set by `#[derive(Failure)]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Class {
    /// The effect does not exist, and a retry may succeed.
    Transient,
    /// The effect does not exist, and a retry will not help.
    Refused,
    /// The effect may exist: the reply was lost, the attempt timed out or panicked, or its worker was lost.
    Unknown,
}
