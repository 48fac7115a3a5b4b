//! The inputs of a call as a body gives them, and why they may not be written or read.

use crate::payload::{Payload, PayloadError};
use crate::run::{CallNumber, RunId};

/// Inputs that cannot be journaled.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EncodeError {
    /// serde refused one.
    #[error("input `{name}`: {source}")]
    Input {
        /// The parameter.
        name: &'static str,
        /// Why.
        source: PayloadError,
    },
    /// All inputs together are too large, or their codec refused them.
    #[error(transparent)]
    Whole(#[from] PayloadError),
    /// Evidence of a step that completed in another run.
    #[error("input `{name}` is evidence from run {other}: evidence holds only in the run that made it")]
    ForeignEvidence {
        /// The parameter.
        name: &'static str,
        /// The run that made it.
        other: RunId,
    },
}

/// Inputs that cannot be read back: the journal was written by other code, or changed by hand.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DecodeError {
    /// Not an object by parameter name.
    #[error("the journaled inputs are not an object: {0}")]
    NotAnObject(String),
    /// A parameter is not there.
    #[error("the journaled inputs have no `{0}`")]
    Missing(&'static str),
    /// A parameter is of another type.
    #[error("journaled input `{name}`: {source}")]
    Input {
        /// The parameter.
        name: &'static str,
        /// Why.
        source: PayloadError,
    },
    /// A transactional step would work in another store than the engine's: its outcome could not be in the same commit.
    #[error(
        "the step is transactional, and its environment holds another store than the engine has: build both from the same one"
    )]
    OtherStore,
    /// The evidence is not among the completed calls.
    #[error("journaled input `{name}` refers to call {call}, which has no recorded output")]
    NoEvidence {
        /// The parameter.
        name: &'static str,
        /// The call it refers to.
        call: CallNumber,
    },
}

/// The inputs of one call, ready to be journaled.
#[derive(Debug, Clone, PartialEq)]
pub struct WrittenInputs {
    /// A JSON object, keyed by parameter name.
    pub payload: Payload,
    /// The calls whose evidence is borrowed.
    pub needs: Vec<CallNumber>,
    /// The calls whose evidence is consumed.
    pub consumes: Vec<CallNumber>,
}
