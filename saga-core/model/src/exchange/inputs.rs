//! The serialized inputs of a call, and the errors from serializing and deserializing them.

use super::reread::ValueReader;
use super::unread::CallReaders;
use crate::payload::{Payload, PayloadError};
use crate::run::{CallNumber, RunId};
use std::any::{TypeId, type_name};

/// An error from serializing the inputs of a call.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EncodeError {
    /// An input cannot be serialized.
    #[error("input `{name}`: {source}")]
    Input {
        /// The name of the parameter.
        name: &'static str,
        /// The serialization error.
        source: PayloadError,
    },
    /// The inputs together are too large, or the codec rejected them.
    #[error(transparent)]
    Whole(#[from] PayloadError),
    /// An input is the evidence of a step that completed in another run.
    #[error("input `{name}` is evidence from run {other}: evidence is valid only in the run that produced it")]
    ForeignEvidence {
        /// The name of the parameter.
        name: &'static str,
        /// The run that produced the evidence.
        other: RunId,
    },
}

/// An error from deserializing journaled inputs: the journal was written by different code, or edited by hand.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DecodeError {
    /// The inputs are not a JSON object keyed by parameter name.
    #[error("the journaled inputs are not an object: {0}")]
    NotAnObject(String),
    /// The named parameter is missing.
    #[error("the journaled inputs have no `{0}`")]
    Missing(&'static str),
    /// A parameter has a different type.
    #[error("journaled input `{name}`: {source}")]
    Input {
        /// The name of the parameter.
        name: &'static str,
        /// The deserialization error.
        source: PayloadError,
    },
    /// A transactional step uses a different store than the engine, so its effect and its outcome cannot share a
    /// commit.
    #[error("the step is transactional, but its environment holds another store than the engine: share one store")]
    OtherStore,
    /// An input is the evidence of a call that has not completed.
    #[error("journaled input `{name}` refers to call {call}, which has no recorded output")]
    NoEvidence {
        /// The name of the parameter.
        name: &'static str,
        /// The call that the evidence refers to.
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
    /// The step or saga that gets the inputs, if the call has a Rust type.
    pub callee: Option<&'static Callee>,
}

impl WrittenInputs {
    /// Returns whether the body makes the call with `or_duplicate`.
    pub fn handles_duplicate(&self) -> bool {
        self.callee.is_some_and(|callee| callee.handles_duplicate)
    }
}

/// The Rust type of a step or saga.
#[derive(Debug)]
pub struct Callee {
    /// The ID of the type.
    pub id: TypeId,
    /// Returns its path.
    pub path: fn() -> &'static str,
    /// Reads its inputs.
    pub inputs: ValueReader,
    /// Finds the parts of its recorded values that its types do not read.
    pub in_full: CallReaders,
    /// Whether the step is called with `or_duplicate`.
    pub handles_duplicate: bool,
}

impl Callee {
    /// Describes the type `T`.
    pub const fn of<T: 'static>(inputs: ValueReader, in_full: CallReaders) -> Callee {
        Callee { id: TypeId::of::<T>(), path: type_name::<T>, inputs, in_full, handles_duplicate: false }
    }
}

impl PartialEq for Callee {
    fn eq(&self, other: &Callee) -> bool {
        self.id == other.id
    }
}
