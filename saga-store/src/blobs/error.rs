//! Why a blob cannot be read or written, and whether another attempt can help.

use crate::StoreError;
use saga_model::contract::Class;
use saga_model::exchange::{BLOB_STORE_FAILED, Failure};
use serde::{Deserialize, Serialize};

/// Why a blob cannot be read or written. It can be the error of a step, or stand in one with `#[failure(inner)]`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[non_exhaustive]
pub enum BlobError {
    /// The blob store does not answer. This and [`BlobError::Misplaced`] are transient; all others are refusals.
    #[error("the blob store does not answer: {0}")]
    Unavailable(String),
    /// The engine or the client has no blob store.
    #[error("no blob store is set: pass one to `.blobs(..)` of the engine, and to `.with_blobs(..)` of a client")]
    NotSet,
    /// A piece is not there: the run that wrote the blob was purged, or the blob store has only a part of the blob.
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
    /// The blob store does not have the blob, although the run that wrote it is still in the store.
    #[error(
        "the blob {0} is not in this blob store, but its run exists: check that all workers have the same bucket and prefix, and that the folder is mounted"
    )]
    Misplaced(String),
}

impl BlobError {
    /// Whether the blob store is at fault, and not the blob or the step.
    pub(super) fn is_store_failure(&self) -> bool {
        matches!(self, BlobError::Unavailable(_) | BlobError::Misplaced(_))
    }
}

impl From<StoreError> for BlobError {
    fn from(error: StoreError) -> BlobError {
        BlobError::Unavailable(error.to_string())
    }
}

#[diagnostic::do_not_recommend]
impl Failure for BlobError {
    fn class(&self) -> Class {
        if self.is_store_failure() { Class::Transient } else { Class::Refused }
    }

    fn code(&self) -> Option<&str> {
        self.is_store_failure().then_some(BLOB_STORE_FAILED)
    }
}
