//! Storage for data that is too large for a journal.
//!
//! A blob belongs to one run. It is kept in a [`BlobStore`], in pieces that are addressed by their digests.
//!
#![doc = include_str!("docs/blobs.md")]

#[cfg(feature = "object-store")]
pub use saga_store::blobs::ObjectBlobs;
pub use saga_store::blobs::{
    Blob, BlobError, BlobReader, BlobStore, BlobWriter, Blobs, LARGEST_VALUE, MemoryBlobs, PIECE,
};

/// The conformance suite for blob stores.
#[cfg(feature = "conformance")]
pub mod conformance {
    pub use saga_store_suite::blobs::check;
}
