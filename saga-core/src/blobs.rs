//! Data that is too large for a journal. It is kept in a [`BlobStore`], in pieces that are named by their digests, and belongs to one run.
//!
//! Knows nothing of journals: the engine decides what goes here.

#[cfg(feature = "object-store")]
pub use saga_store::blobs::ObjectBlobs;
pub use saga_store::blobs::{
    Blob, BlobError, BlobReader, BlobStore, BlobWriter, Blobs, LARGEST_VALUE, MemoryBlobs, PIECE,
};

/// What every blob store has to do.
#[cfg(feature = "conformance")]
pub mod conformance {
    pub use saga_store_suite::blobs::check;
}
