//! The classes a step can belong to, and the classes an outcome can have. Pure vocabulary: no behaviour, no numbers.

use core::time::Duration;
use serde::{Deserialize, Serialize};

/// Whether a step's effect can be undone. Each step declares exactly one of these.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reversibility {
    /// The step has an undo.
    Compensable {
        /// What the undo needs.
        needs: Needs,
    },
    /// The effect may stay, because it is a valid partial result or only a message. When a run is undone, the engine
    /// finds out whether the effect is there, if the step has a check, and records it as kept.
    Kept,
    /// The effect cannot be undone. The step is the pivot: after it, the run can only go forward.
    Irreversible,
    /// The step has no effect outside.
    ReadOnly,
}

/// What an undo needs.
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
    /// The effect is the same however often it is sent.
    Idempotent,
    /// The other side recognises a repeated request by its key, and carries it out once.
    ByKey,
    /// A second request may have a second effect. The engine never repeats a request whose outcome it does not know.
    NotIdempotent,
    /// The step writes to the database of the store, in the transaction that also writes the journal. So the effect is
    /// there exactly if the journal says so.
    Transactional,
}

/// How the engine finds out whether a step's effect is there.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Verification {
    /// The settle time. For this long after the last attempt, "not found" proves nothing: the request may still arrive,
    /// or the lookup may lag.
    pub settle: Duration,
    /// The number of lookups for one unknown outcome, and the delays between them.
    pub retry: super::Retry,
}

/// What the engine does first when the outcome of a step is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OnUnknown {
    /// It does what the step declares as safe: send it again, look it up, or undo it. Only if nothing works, it opens a
    /// review.
    Resolve,
    /// It opens a review at once: a person decides.
    Review,
}

/// What a failed attempt says about the effect. `#[derive(Failure)]` on the step's error chooses it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Class {
    /// The effect is not there, and another attempt may succeed.
    Transient,
    /// The effect is not there, and another attempt does not help.
    Refused,
    /// The effect may be there: the reply was lost, or the attempt timed out or panicked, or its worker was lost.
    Unknown,
}
