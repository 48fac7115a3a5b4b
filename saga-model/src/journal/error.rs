//! The ways in which a stored journal can be broken.

use crate::payload::PayloadError;

/// A journal that the engine cannot have written.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Broken {
    /// It does not begin with `started`, or there is nothing at all.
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
    /// The run's head counts other entries than its journal has.
    #[error("the run counts {counted} entries, and its journal has {found}")]
    Miscounted {
        /// How many the head of the run counts.
        counted: u64,
        /// How many there are.
        found: u64,
    },
    /// An entry that cannot follow the ones before it.
    #[error("entry {sequence} (`{kind}`) cannot follow the entries before it: {why}")]
    Foreign {
        /// Its number.
        sequence: u64,
        /// Its kind.
        kind: &'static str,
        /// Why not.
        why: &'static str,
    },
    /// An entry that this version of the library cannot read.
    #[error("entry {sequence} (`{kind}`) cannot be read: {why}")]
    Unreadable {
        /// Its number.
        sequence: u64,
        /// Its kind, as stored.
        kind: String,
        /// Why not.
        why: String,
    },
    /// An entry whose payload cannot be decoded.
    #[error("entry {sequence} (`{kind}`): {source}")]
    Undecodable {
        /// Its number.
        sequence: u64,
        /// Its kind.
        kind: &'static str,
        /// Why not.
        source: PayloadError,
    },
}
