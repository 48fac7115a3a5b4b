//! Blob errors, and their classification as transient or permanent.

use crate::StoreError;
use saga_model::contract::Class;
use saga_model::exchange::{Basis, Code, Failure};
use serde::{Deserialize, Serialize};

/// An error reading or writing a blob. Use it as a step's error, or wrap it in one with `#[failure(inner)]`.
///
/// In a step with an effect it counts as unknown, because it may have followed the effect.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[non_exhaustive]
pub enum BlobError {
    /// The blob store is unreachable. This and [`BlobError::Misplaced`] have the class `transient`; others, `refused`.
    #[error("the blob store is unavailable: {0}")]
    Unavailable(String),
    /// The engine or the client has no blob store.
    #[error("no blob store is set: pass one to `.blobs(..)` of the engine, and to `.with_blobs(..)` of a client")]
    NotSet,
    /// A piece is missing: the run that wrote the blob was purged, or the blob store has only part of the blob.
    #[error("the piece {0} is not in the blob store: its run was purged, or it was written to a different blob store")]
    Missing(String),
    /// A piece does not match its digest.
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
    /// Returns whether the blob store is at fault, rather than the blob or the step.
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
        if self.is_store_failure() { Some(Code::BlobStoreFailed.name()) } else { None }
    }

    fn __basis(&self) -> Basis {
        Basis::Converted
    }
}
