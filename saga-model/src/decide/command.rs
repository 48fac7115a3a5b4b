//! The messages that a run receives from outside, and those that it sends to its relatives.

use crate::journal::{ChildReport, Decision, Parent};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId};
use serde::{Deserialize, Serialize};

/// One item of a run's inbox.
#[derive(Debug, Clone, PartialEq)]
pub struct Item {
    /// Its number in the inbox.
    pub number: u64,
    /// What it is.
    pub command: Command,
}

/// What is asked of a run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Command {
    /// A signal for the body.
    Signal {
        /// Its name.
        name: String,
        /// The message.
        payload: Payload,
    },
    /// Stop and undo.
    Cancel {
        /// Who asks.
        by: String,
        /// Why.
        reason: String,
    },
    /// From a child: what became of it.
    ChildReported {
        /// The call that it is of.
        call: CallNumber,
        /// What it says.
        report: ChildReport,
    },
    /// From the parent: the run is needed no more, and ends by itself.
    Release,
    /// A decision about a review.
    Decide {
        /// The review's number.
        review: u32,
        /// The decision.
        decision: Decision,
        /// Who decides.
        by: String,
        /// Why; for marks, the evidence.
        note: String,
    },
}

/// What belongs to an entry beyond the run's own journal.
#[derive(Debug, Clone, PartialEq)]
pub enum ChildEffect {
    /// This run begins: as a child, or without a parent if it is detached.
    Begin {
        /// The ID of the new run.
        child: RunId,
        /// Its idempotency key, derived from the call that starts it.
        key: String,
        /// The name of its saga.
        saga: String,
        /// Its parameters.
        inputs: Payload,
        /// Its parent; `None` for a detached run.
        parent: Option<Parent>,
    },
    /// A child is told something.
    SendToChild(RunId, Command),
    /// The parent is told something.
    SendToParent(RunId, Command),
}

impl Command {
    /// The payload in it.
    #[doc(hidden)]
    pub fn payload_mut(&mut self) -> Option<&mut Payload> {
        match self {
            Command::Signal { payload, .. } => Some(payload),
            Command::Decide { decision, .. } => decision.payload_mut(),
            Command::ChildReported { report, .. } => report.payload_mut(),
            Command::Cancel { .. } | Command::Release => None,
        }
    }
}
