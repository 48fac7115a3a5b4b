//! The messages in a run's inbox, and those that a run sends to its parent and children.
//!
//! This file has only the types. `inbox` has the rules for commands, and `children` those for the messages.

use crate::journal::{ChildReport, Decision, Parent};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId};
use serde::{Deserialize, Serialize};

/// One item of a run's inbox.
#[derive(Debug, Clone, PartialEq)]
pub struct Item {
    /// The item's sequence number in the inbox.
    pub number: u64,
    /// The content of the item.
    pub command: Command,
}

/// A message to a run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Command {
    /// A signal for the body or, under a reserved name, a directive.
    Signal {
        /// The name of the signal.
        name: String,
        /// The serialized signal.
        payload: Payload,
    },
    /// Stops forward work and undoes all effects.
    Cancel {
        /// The caller who cancels.
        by: String,
        /// The caller's reason.
        reason: String,
    },
    /// A child's report of its outcome.
    ChildReported {
        /// The call that started the child.
        call: CallNumber,
        /// The child's outcome.
        report: ChildReport,
    },
    /// The parent will no longer undo this run, so the run may end.
    Release,
    /// A decision about a review.
    Decide {
        /// The number of the review within the run.
        review: u32,
        /// The chosen action and its arguments.
        decision: Decision,
        /// The operator who decides.
        by: String,
        /// The operator's reason. For a decision that marks an outcome, this is the evidence.
        note: String,
    },
}

/// A write to another run that is committed together with an entry.
#[derive(Debug, Clone, PartialEq)]
pub enum ChildEffect {
    /// Starts a child or a detached run.
    Begin {
        /// The ID of the new run.
        child: RunId,
        /// Its start key, derived from the call that starts it.
        key: String,
        /// The name of its saga.
        saga: String,
        /// Its serialized parameters.
        inputs: Payload,
        /// Its parent; `None` for a detached run.
        parent: Option<Parent>,
    },
    /// Adds a message to a child's inbox.
    SendToChild(RunId, Command),
    /// Adds a message to the parent's inbox.
    SendToParent(RunId, Command),
}

impl Command {
    /// Returns the command's payload, if it has one.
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
