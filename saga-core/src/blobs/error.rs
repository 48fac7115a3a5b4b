//! Why a blob cannot be read or written, and whether another attempt can help.

use crate::contract::Class;
use crate::exchange::Failure;
use crate::store::StoreError;
use serde::{Deserialize, Serialize};

/// Why a blob cannot be read or written. It can be the error of a step, or stand in one with `#[failure(inner)]`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[non_exhaustive]
pub enum BlobError {
    /// The blob store does not answer. This is transient; all others are refusals.
    #[error("the blob store does not answer: {0}")]
    Unavailable(String),
    /// The engine or the client has no blob store.
    #[error("no blob store is set: pass one to `.blobs(..)` of the engine, and to `.with_blobs(..)` of a client")]
    NotSet,
    /// A piece is not there.
    #[error(
        "the piece {0} is not in the blob store: its run was purged, or this is another blob store than the one that has it"
    )]
    Missing(String),
    /// A piece does not have its digest.
    #[error("the piece {0} in the blob store is damaged: restore it from a backup")]
    Damaged(String),
    /// The codec failed, or is missing.
    #[error("the codec cannot handle a piece of the blob: {0}")]
    Codec(String),
}

impl From<StoreError> for BlobError {
    fn from(error: StoreError) -> BlobError {
        BlobError::Unavailable(error.to_string())
    }
}

#[diagnostic::do_not_recommend]
impl Failure for BlobError {
    fn class(&self) -> Class {
        if matches!(self, BlobError::Unavailable(_)) { Class::Transient } else { Class::Refused }
    }
}
