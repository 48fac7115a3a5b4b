//! The ways in which a stored journal can be broken.

use crate::payload::PayloadError;

/// A journal that the engine cannot have written.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Broken {
    /// The journal is empty, or its first entry is not `started`.
    #[error("the journal does not begin with `started`")]
    NoBeginning,
    /// A sequence number is missing.
    #[error("the journal has a gap: entry {expected} is missing, the next one is {found}")]
    Gap {
        /// The number that is missing.
        expected: u64,
        /// The number that was found.
        found: u64,
    },
    /// The journal's length differs from the length that the store recorded for the run.
    #[error("the run counts {counted} entries, but its journal has {found}")]
    Miscounted {
        /// The recorded length.
        counted: u64,
        /// The number of entries that were read.
        found: u64,
    },
    /// An entry that cannot follow the ones before it.
    #[error("entry {sequence} (`{kind}`) cannot follow the entries before it: {why}")]
    Foreign {
        /// The entry's sequence number.
        sequence: u64,
        /// The entry's kind.
        kind: &'static str,
        /// The rule that the entry violates.
        why: &'static str,
    },
    /// An entry that this version of the library cannot read.
    #[error("entry {sequence} (`{kind}`) cannot be read: {why}")]
    Unreadable {
        /// The entry's sequence number.
        sequence: u64,
        /// Its kind, as stored.
        kind: String,
        /// The deserialization error.
        why: String,
    },
    /// An entry whose payload cannot be decoded.
    #[error("entry {sequence} (`{kind}`): {source}")]
    Undecodable {
        /// The entry's sequence number.
        sequence: u64,
        /// The entry's kind.
        kind: &'static str,
        /// The decoding error.
        source: PayloadError,
    },
}
