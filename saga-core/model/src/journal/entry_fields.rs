//! The field types of entries, other than payloads and reviews.

use crate::micros;
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The delay before the body of a run starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Delay {
    /// This long after the run was stored.
    After(#[serde(with = "micros")] Duration),
    /// At this instant, which the caller chose.
    Until(Timestamp),
}

/// The parent of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parent {
    /// The ID of the parent run.
    pub run: RunId,
    /// The parent's call that started the child.
    pub call: CallNumber,
    /// Whether the completed child stays open until its parent ends, so that it can be undone. False if it has a pivot.
    pub holds: bool,
}

/// The call that holds a `once` claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Holder {
    /// The run, which may have been purged.
    pub run: RunId,
    /// The call within that run.
    pub call: CallNumber,
}

/// The outcome that a child reports to its parent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ChildReport {
    /// The child's body returned an output.
    Completed {
        /// The serialized output.
        output: Payload,
    },
    /// The child's body returned an error, and its effects are undone.
    Refused {
        /// The serialized error.
        error: Payload,
    },
    /// The child was recalled or cancelled, or missed its deadline. Its effects are undone.
    Cancelled {
        /// A description of the cause.
        why: String,
    },
    /// An operator abandoned the child. Effects may remain.
    Abandoned {
        /// The operator's name.
        by: String,
    },
}

/// The operation that an attempt performs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// The step itself.
    Forward,
    /// The check that resolves an unknown outcome.
    Check,
    /// The step's undo.
    Undo,
}

impl Phase {
    #[doc(hidden)]
    pub fn name(self) -> &'static str {
        match self {
            Phase::Forward => "forward",
            Phase::Check => "check",
            Phase::Undo => "undo",
        }
    }
}

/// The source that confirmed an effect or an undo.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum By {
    /// The step's own reply.
    Reply,
    /// A check, or a report from the remote service.
    Check,
    /// A person, with evidence in the review.
    Person,
}

/// The result of a check that did not find the effect applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Look {
    /// Not found, and the step's quiet time has passed. The step is therefore known not to be applied.
    NotApplied,
    /// Not found, which proves nothing, because the step's quiet time has not passed yet.
    NotYet,
    /// The remote service is still processing the request.
    Pending,
    /// The remote service cannot determine the outcome.
    CannotTell,
}

/// The event that a body waits for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WaitKind {
    /// A wait for a signal.
    Signal {
        /// The signal's name.
        name: String,
        /// The timeout, if any.
        #[serde(default, skip_serializing_if = "Option::is_none", with = "micros::option")]
        within: Option<Duration>,
    },
    /// A wait for a timer.
    Sleep {
        /// The duration of the sleep.
        #[serde(with = "micros")]
        length: Duration,
    },
}

/// The stored name of a wait for a signal. It includes the value that the wait matches, if any.
#[derive(Debug, Clone, Copy)]
pub struct WaitName<'a>(pub &'a str);

impl WaitKind {
    /// Returns when a wait that started at `at` elapses.
    pub(super) fn until(&self, at: Timestamp) -> Option<Timestamp> {
        match self {
            WaitKind::Signal { within, .. } => within.map(|timeout| at.plus(timeout)),
            WaitKind::Sleep { length } => Some(at.plus(*length)),
        }
    }
}

/// The cause of an unwind.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// The body returned an error.
    Refused {
        /// The serialized error.
        error: Payload,
        /// The error's message, truncated.
        message: String,
    },
    /// A cancel was accepted.
    Cancelled {
        /// The caller who cancelled.
        by: String,
        /// The caller's reason.
        reason: String,
    },
    /// The saga's deadline passed.
    DeadlineExceeded,
    /// An operator chose to unwind in a review.
    Decided {
        /// The operator's name.
        by: String,
    },
}

/// The event that paused a run, and other runs of its family.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum PauseCause {
    /// An operator paused a run. This pause applies to that run and its descendants.
    Operator {
        /// The run that the operator paused.
        run: RunId,
        /// The number of the request in that run's inbox.
        item: u64,
    },
    /// A remote service does not have an effect that the journal confirms. This pause applies to the whole family.
    MissingEffect {
        /// The run whose journal confirms the effect. The review about the effect belongs to this run.
        run: RunId,
        /// The number of that review.
        review: u32,
    },
}

impl PauseCause {
    /// Returns whether an operator paused the run `id` itself, rather than an ancestor.
    #[doc(hidden)]
    pub fn is_request_for(self, id: RunId) -> bool {
        matches!(self, PauseCause::Operator { run, .. } if run == id)
    }
}

/// The final outcome of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum End {
    /// The body returned an output.
    Completed {
        /// The serialized output.
        output: Payload,
    },
    /// The body returned an error, and the effects are undone.
    Refused {
        /// The body's error.
        error: Payload,
    },
    /// A cancel, the deadline or a review stopped the run, and the effects are undone.
    Cancelled,
    /// An operator abandoned the run.
    Abandoned {
        /// The operator's name.
        by: String,
        /// The calls whose confirmed or possible effects remain.
        left: Vec<CallNumber>,
    },
}
