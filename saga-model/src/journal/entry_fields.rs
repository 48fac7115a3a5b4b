//! The values that entries are made of, other than payloads and reviews.

use super::micros;
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// When the body of a run begins.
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
    /// Its run.
    pub run: RunId,
    /// Its call.
    pub call: CallNumber,
    /// Whether the child waits, completed, until its parent has ended, because it can be undone until then. Not one with a pivot.
    pub holds: bool,
}

/// What a child says to its parent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ChildReport {
    /// Its body returned this.
    Completed {
        /// The output.
        output: Payload,
    },
    /// It is undone: its body returned this error.
    Refused {
        /// The error.
        error: Payload,
    },
    /// It is undone, because its parent, somebody else or its deadline asked for it.
    Cancelled {
        /// Why, in words.
        why: String,
    },
    /// A person gave it up: effects may be left.
    Abandoned {
        /// Who.
        by: String,
    },
}

/// What is attempted of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// The effect.
    Forward,
    /// A lookup of an unknown outcome.
    Check,
    /// The undo.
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

/// Who confirmed something.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum By {
    /// The step's own reply.
    Reply,
    /// A check.
    Check,
    /// A person, with evidence in the review.
    Person,
}

/// What a check found, short of "applied".
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Look {
    /// Not there, and the settle window is over: known not applied.
    NotApplied,
    /// Not there yet: proves nothing.
    NotYet,
    /// The other side is working on it.
    Pending,
    /// The other side cannot tell.
    CannotTell,
}

/// What a body waits for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WaitKind {
    /// A signal.
    Signal {
        /// The signal's name.
        name: String,
        /// At most how long.
        #[serde(default, skip_serializing_if = "Option::is_none", with = "micros::option")]
        within: Option<Duration>,
    },
    /// Time.
    Sleep {
        /// How long.
        #[serde(with = "micros")]
        length: Duration,
    },
}

/// The stored name of a wait for a signal. It includes the value that the wait matches, if any.
#[derive(Debug, Clone, Copy)]
pub struct WaitName<'a>(pub &'a str);

impl WaitKind {
    /// When a wait that began at `at` ends by itself.
    pub(super) fn until(&self, at: Timestamp) -> Option<Timestamp> {
        match self {
            WaitKind::Signal { within, .. } => within.map(|span| at.plus(span)),
            WaitKind::Sleep { length } => Some(at.plus(*length)),
        }
    }
}

/// Why effects are undone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// The body returned this error.
    Refused {
        /// The error.
        error: Payload,
        /// Its words, cut.
        message: String,
    },
    /// A cancel was accepted.
    Cancelled {
        /// Who asked.
        by: String,
        /// Why.
        reason: String,
    },
    /// The saga's deadline passed.
    DeadlineExceeded,
    /// A person decided it in a review.
    Decided {
        /// Who.
        by: String,
    },
}

/// The event that paused a run, and other runs of its family.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum PauseCause {
    /// An operator paused a run. This pause holds that run and its descendants.
    Operator {
        /// The run that the operator paused.
        run: RunId,
        /// The number of the request in that run's inbox.
        item: u64,
    },
    /// The other side does not have an effect that the journal confirms. This pause holds the whole family.
    MissingEffect {
        /// The run that has the effect, and the review about it.
        run: RunId,
        /// The number of that review.
        review: u32,
    },
}

impl PauseCause {
    /// Whether an operator paused this very run.
    #[doc(hidden)]
    pub fn is_request_for(self, id: RunId) -> bool {
        matches!(self, PauseCause::Operator { run, .. } if run == id)
    }
}

/// How a run ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum End {
    /// The body returned this.
    Completed {
        /// The output.
        output: Payload,
    },
    /// Undone, for a business reason.
    Refused {
        /// The body's error.
        error: Payload,
    },
    /// Undone, because somebody or the deadline asked for it.
    Cancelled,
    /// Given up by a person.
    Abandoned {
        /// Who.
        by: String,
        /// The calls whose effects, certain or possible, are left.
        left: Vec<CallNumber>,
    },
}
