//! The UUID form of a key. Its 122 free bits cannot hold a whole run ID and a call, so they are laid out as follows:
//!
//! | bits | content |
//! | --- | --- |
//! | 20 | a checksum of the other bits |
//! | 43 | a prefix of the run ID, by which an index finds the candidates |
//! | 59 | the call's position, or its renewals and number, and the undo flag, XORed with a hash of the whole run ID |
//!
//! The keys of one run always differ. Keys of two runs collide only if the runs have the same prefix (their millisecond
//! of creation, or 42 random bits), and their hashes also agree in all the high bits that the call numbers do not use.

use super::{KeyTarget, hash, ones};
use crate::run::RunId;
use std::ops::RangeInclusive;
use uuid::{Uuid, Variant};

const CHECK_BITS: u32 = 20;
const PREFIX_BITS: u32 = 43;
const MASKED_BITS: u32 = 59;

/// The bit of the prefix that tells which 42 bits of the run ID it holds. If set, they are the first 42. It is clear if
/// the ID begins with 6 zero bits, as version 7 UUIDs do until the year 2109. The prefix then holds the 42 after those.
const FROM_FIRST_BIT: u64 = 1 << (PREFIX_BITS - 1);

/// The part of a run's ID that a key in the [UUID form](super::KeyForm::Uuid) contains. See `Store::runs_matching`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct RunIdPattern {
    prefix: u64,
    masked: u64,
}

impl RunIdPattern {
    /// Returns the range that contains all matching IDs, whether they are ordered as bytes or as text. It covers at
    /// most the runs that were created in one millisecond.
    pub fn range(&self) -> RangeInclusive<RunId> {
        let free_bits = if self.prefix & FROM_FIRST_BIT == 0 { 80 } else { 86 };
        let first = u128::from(self.prefix & !FROM_FIRST_BIT) << free_bits;
        RunId(Uuid::from_u128(first))..=RunId(Uuid::from_u128(first | ones(free_bits)))
    }

    /// Returns whether the key can belong to this run.
    pub fn matches(&self, run: RunId) -> bool {
        self.target_in(run).is_some()
    }

    /// Returns the request that the key identifies if it belongs to this run. An unrelated run in the range matches with
    /// a probability of 2⁻¹⁷, and yields a random call.
    #[doc(hidden)]
    pub fn target_in(&self, run: RunId) -> Option<KeyTarget> {
        if prefix(run) != self.prefix {
            return None;
        }
        KeyTarget::from_index(run, self.masked ^ mask(run))
    }

    /// Returns the pattern that the key of this request contains.
    #[doc(hidden)]
    pub fn of(target: KeyTarget) -> RunIdPattern {
        RunIdPattern { prefix: prefix(target.run), masked: target.index() ^ mask(target.run) }
    }

    pub(super) fn to_uuid(self) -> Uuid {
        let payload = (u128::from(self.prefix) << MASKED_BITS) | u128::from(self.masked);
        let check = hash("typed-sagas uuid key", payload, 0, CHECK_BITS);
        let bits = (u128::from(check) << (PREFIX_BITS + MASKED_BITS)) | payload;
        // The version and the variant divide the free bits into groups of 48, 12 and 62.
        let (high, middle, low) = (bits >> 74, (bits >> 62) & ones(12), bits & ones(62));
        Uuid::from_u128((high << 80) | (4 << 76) | (middle << 64) | (0b10 << 62) | low)
    }

    pub(super) fn from_uuid(uuid: Uuid) -> Option<RunIdPattern> {
        if uuid.get_version_num() != 4 || uuid.get_variant() != Variant::RFC4122 {
            return None;
        }
        let id = uuid.as_u128();
        let bits = ((id >> 80) << 74) | (((id >> 64) & ones(12)) << 62) | (id & ones(62));
        let prefix = ((bits >> MASKED_BITS) & ones(PREFIX_BITS)) as u64;
        let pattern = RunIdPattern { prefix, masked: (bits & ones(MASKED_BITS)) as u64 };
        // Encoding the pattern again verifies the check bits.
        if pattern.to_uuid() == uuid { Some(pattern) } else { None }
    }
}

fn prefix(run: RunId) -> u64 {
    let (high, _) = run.0.as_u64_pair();
    if high >> 58 == 0 { high >> 16 } else { FROM_FIRST_BIT | (high >> 22) }
}

fn mask(run: RunId) -> u64 {
    hash("typed-sagas key mask", run.0.as_u128(), 0, MASKED_BITS)
}
