//! The reasons for which an operator action is refused.

use crate::{Access, AnyRole, Right, Role};
use saga_engine::ClientError;
use saga_model::run::{RunId, Timestamp};
use saga_store::Refused;

/// The result of an operation that can be refused, or can fail because of the store.
pub(crate) type Checked<T> = Result<Result<T, Refusal>, ClientError>;

/// The reason why an action is refused. Nothing has changed, apart from an audit record of the refusal.
///
/// Match on the variant. The messages are for people, and may change.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Refusal {
    /// The principal's role lacks a permission.
    #[error("as {role_name} you may not {operation}: that takes the role {}", right.least())]
    #[non_exhaustive]
    Forbidden {
        /// The role of the principal.
        role: Role,
        /// The name of that role, or `client`.
        role_name: &'static str,
        /// The missing permission.
        right: Right,
        /// The forbidden operation, as a verb phrase.
        operation: String,
    },
    /// The action goes beyond the tenants or owners that the principal is limited to.
    #[error("you may not {operation}: your access is limited ({access})")]
    #[non_exhaustive]
    OutsideAccess {
        /// The access of the principal.
        access: Access,
        /// The forbidden operation, as a verb phrase.
        operation: String,
    },
    /// The action exposes or confirms payloads, and the principal may not read them.
    #[error("this action requires permission to read payloads")]
    PayloadAccessRequired,
    /// The proposed output of a step is redacted, so the approver must enter it too.
    #[error("the proposed result is redacted: to approve it, enter the result that you have verified")]
    OutputRequired,
    /// The idempotency key was used for another request.
    #[error("the idempotency key was already used for a different request: use a new key")]
    KeyReused,
    /// Only a program may report an effect.
    #[error("only a program can report an effect: a person decides the review instead")]
    ProgramRequired,
    /// The action needs a reason, and the given one is blank.
    #[error("a reason is required: say why")]
    ReasonRequired,
    /// The run's payloads are encoded, and this client has no codec to encode the new value.
    #[error(
        "the payloads of this run are encoded, but the codec is not set here: the value would be stored as plain text"
    )]
    CodecRequired,
    /// The principal tried to approve their own proposal.
    #[error("you proposed it: a second person must approve")]
    OwnProposal,
    /// Someone acted first.
    #[error("already: {what} by {by} at {at}")]
    AlreadyDone {
        /// The ID of the person who acted first.
        by: String,
        /// The time of their action.
        at: Timestamp,
        /// A short name of their action, such as `retry`.
        what: String,
    },
    /// Another person's proposal is open.
    #[error("already: a proposal: {decision} by {by} at {at}")]
    #[non_exhaustive]
    AlreadyProposed {
        /// The ID of the proposer.
        by: String,
        /// The time of the proposal.
        at: Timestamp,
        /// The name of the proposed decision, such as `mark applied`.
        decision: String,
    },
    /// The key of a new run belongs to another run.
    #[error("{message}")]
    #[non_exhaustive]
    KeyTaken {
        /// That run, unless it was purged or is outside the principal's access.
        run: Option<RunId>,
        /// A description of the conflict.
        message: String,
    },
    /// An earlier `apply` has used up this plan. If that call failed, the action may or may not have taken effect.
    #[error("this plan has been applied already: check the audit log before you plan the action again")]
    AlreadyApplied,
    /// The state has changed since the principal saw it. A new plan may succeed.
    #[error("{0}")]
    Stale(String),
    /// The action names a saga, a signal or a proposal that does not exist.
    #[error("{0}")]
    NotFound(String),
    /// A value or an argument of the action is invalid.
    #[error("{0}")]
    InvalidInput(String),
    /// The current state does not allow the action.
    #[error("{0}")]
    InvalidState(String),
    /// A rule of the store rejects the action, for example because the run does not exist or has ended.
    #[error(transparent)]
    Store(Refused),
}

impl From<Refused> for Refusal {
    fn from(refused: Refused) -> Refusal {
        match refused {
            Refused::AlreadyRequested { by, at, .. } => Refusal::AlreadyDone { by, at, what: "a decision".to_owned() },
            // The owner of a purged run is unknown, so its ID is not shown.
            Refused::KeyPurged { key, .. } => Refusal::KeyTaken {
                run: None,
                message: format!(
                    "the key `{key}` has already run, and its run has ended and was purged: nothing was started"
                ),
            },
            Refused::StateChanged => Refusal::Stale(refused.to_string()),
            refused => Refusal::Store(refused),
        }
    }
}

impl AnyRole {
    /// Checks the permission for an operation on a whole store that needs no [`Operator`](crate::Operator), such as a
    /// backup. `operation` is a verb phrase for the message.
    #[doc(hidden)]
    pub fn authorize_maintenance(self, access: &Access, operation: &str) -> Result<(), Refusal> {
        self.require(Right::Purge, operation)?;
        require_whole_store(access, operation)
    }

    pub(crate) fn require(self, right: Right, operation: &str) -> Result<(), Refusal> {
        if self.base().has(right) {
            Ok(())
        } else {
            Err(Refusal::Forbidden {
                role: self.base(),
                role_name: self.name(),
                right,
                operation: operation.to_owned(),
            })
        }
    }
}

/// Refuses an operation that affects all tenants if the access is limited.
#[doc(hidden)]
pub fn require_whole_store(access: &Access, operation: &str) -> Result<(), Refusal> {
    if access.is_limited() {
        return Err(Refusal::OutsideAccess { access: access.clone(), operation: operation.to_owned() });
    }
    Ok(())
}
