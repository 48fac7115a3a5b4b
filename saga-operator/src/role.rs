//! The roles of operators and their rights. The `saga` command, the console and your own tools all use these.

use saga_model::decide::State;
use saga_model::journal::Action;
use saga_store::audit::Actor;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A person or a program that acts, with its role.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Principal {
    /// The person or the program.
    pub actor: Actor,
    /// The role.
    pub role: Role,
    /// Whether they may read the inputs and results of runs. Values that are declared `redact` stay masked.
    pub payloads: bool,
    /// Where the request comes from: an address, or the name of a program.
    pub origin: String,
}

/// A role. Each role has the rights of those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Sees runs and reviews, and changes nothing.
    Viewer,
    /// Decides reviews.
    Operator,
    /// Approves the decisions that need a second person, and may abandon runs.
    Approver,
    /// Pauses sagas, and cleans up the store.
    Admin,
}

/// A right: something that needs a role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Right {
    /// See runs, reviews and definitions.
    Look,
    /// Add notes, assign and escalate reviews.
    Arrange,
    /// Retry and verify steps, retry messages, cancel runs, start new runs with another input.
    Act,
    /// Undo effects, mark them as applied, not applied or undone by hand, and skip messages.
    Decide,
    /// Read the audit records of what everybody did.
    Audit,
    /// Approve decisions that another person proposed.
    Approve,
    /// Abandon a run, and leave its effects.
    Abandon,
    /// Pause and resume a saga.
    Pause,
    /// Remove runs that ended long ago.
    Purge,
    /// Adopt runs that began in another system.
    Adopt,
}

impl Role {
    /// All of them.
    pub const ALL: [Role; 4] = [Role::Viewer, Role::Operator, Role::Approver, Role::Admin];

    /// The role with this name.
    pub fn named(name: &str) -> Option<Role> {
        Role::ALL.into_iter().find(|role| role.name() == name)
    }

    /// Its name.
    pub fn name(self) -> &'static str {
        match self {
            Role::Viewer => "viewer",
            Role::Operator => "operator",
            Role::Approver => "approver",
            Role::Admin => "admin",
        }
    }

    /// Whether it has a right.
    pub fn has(self, right: Right) -> bool {
        self >= right.least()
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl Right {
    /// All of them.
    pub const ALL: [Right; 10] = [
        Right::Look,
        Right::Arrange,
        Right::Act,
        Right::Decide,
        Right::Audit,
        Right::Approve,
        Right::Abandon,
        Right::Pause,
        Right::Purge,
        Right::Adopt,
    ];

    /// The least role that has it.
    pub fn least(self) -> Role {
        match self {
            Right::Look => Role::Viewer,
            Right::Arrange | Right::Act | Right::Decide | Right::Audit => Role::Operator,
            Right::Approve | Right::Abandon => Role::Approver,
            Right::Pause | Right::Purge | Right::Adopt => Role::Admin,
        }
    }

    /// What it allows, in words for people.
    pub fn description(self) -> &'static str {
        match self {
            Right::Look => "see runs, reviews and definitions",
            Right::Arrange => "add notes, assign and escalate reviews",
            Right::Act => {
                "retry and verify steps, retry messages, start, cancel, pause and resume runs, run schedules now, open reviews of discrepancies"
            }
            Right::Decide => {
                "compensate, mark steps as applied, not applied or undone by hand, answer and send signals, take runs back to a step, report effects, and skip messages"
            }
            Right::Audit => "read the audit records of what everybody did",
            Right::Approve => "approve decisions that another person proposed",
            Right::Abandon => "abandon runs, and leave their effects",
            Right::Pause => "pause and resume sagas; pause, resume, backfill and delete schedules",
            Right::Purge => "export runs; archive and remove runs that ended long ago",
            Right::Adopt => "adopt runs that began in another system",
        }
    }

    /// The same as refusals say it. The audit records and the JSON of the `saga` command have refusals, so these words stay as they are. To show
    /// a right to a person, use [`Right::description`].
    pub fn words(self) -> &'static str {
        match self {
            Right::Look => "see runs, questions and definitions",
            Right::Arrange => "write notes, assign and escalate questions",
            Right::Act => "retry and verify steps, cancel runs, start them anew with another input",
            Right::Decide => "compensate, and mark steps as applied, not applied or undone by hand",
            Right::Audit => "read the record of what everybody did",
            Right::Approve => "agree to what another person proposed",
            Right::Abandon => "abandon runs",
            Right::Pause => "pause and resume sagas",
            Right::Purge => "remove runs that ended long ago",
            Right::Adopt => "adopt runs that began elsewhere",
        }
    }

    /// The right that a decision needs.
    pub fn of(action: Action) -> Right {
        match action {
            Action::Retry | Action::Verify => Right::Act,
            Action::Compensate | Action::MarkApplied | Action::MarkNotApplied | Action::MarkUndone => Right::Decide,
            Action::Escalate => Right::Arrange,
            Action::Abandon => Right::Abandon,
        }
    }
}

/// Whether a decision cannot be taken back. Such a decision needs a reason, and a second person if its step declares so.
pub fn is_sensitive(action: Action) -> bool {
    !matches!(action, Action::Retry | Action::Verify | Action::Escalate)
}

/// The states of runs that have not ended. Lists show only these by default.
pub fn open_states() -> Vec<State> {
    State::ALL.into_iter().filter(|state| !state.is_terminal()).collect()
}
