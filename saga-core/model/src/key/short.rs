//! The short form of a key: 160 bits in Crockford's base32, a header of 32 bits and a UUID.
//!
//! | for | header | UUID |
//! | --- | --- | --- |
//! | calls below 1024 | 1, a checksum of 20 bits, the call and the undo flag in 11 bits | the run ID |
//! | other calls, positions, renewed keys, and run IDs of a version other than 4, 7 and 8 | 1, a checksum of 31 bits | the UUID form of the key |
//!
//! The leading 1 makes the first character `G` or higher, so a decimal or hexadecimal ID is never mistaken for a key.

use super::pattern::RunIdPattern;
use super::{KeyTarget, ParsedKey, hash, ones};
use crate::run::RunId;
use uuid::{Uuid, Variant};

pub(super) const LENGTH: usize = 32;

const ALPHABET: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const MARKER: u64 = 1 << 31;
const INDEX_BITS: u32 = 11;

pub(super) fn encode(target: KeyTarget) -> String {
    let (header, uuid) = match exact_header(target) {
        Some(header) => (header, target.run.0),
        None => {
            let uuid = RunIdPattern::of(target).to_uuid();
            (partial_header(uuid), uuid)
        }
    };
    // No integer holds 160 bits, so encode two halves of 80 bits, each as 16 digits.
    let halves = [(u128::from(header) << 48) | (uuid.as_u128() >> 80), uuid.as_u128() & ones(80)];
    let mut key = String::with_capacity(LENGTH);
    for half in halves {
        for place in (0..16).rev() {
            let digit = (half >> (5 * place)) & ones(5);
            key.push(char::from(ALPHABET[digit as usize]));
        }
    }
    key
}

/// Parses one half of a key as a number in base 32, ignoring case.
fn parse_half(digits: &[u8]) -> Option<u128> {
    let mut number = 0_u128;
    for byte in digits {
        let digit = ALPHABET.iter().position(|known| *known == byte.to_ascii_uppercase())?;
        number = (number << 5) | digit as u128;
    }
    Some(number)
}

/// Parses a short key. `text` must be [`LENGTH`] bytes long.
pub(super) fn decode(text: &str) -> Option<ParsedKey<'static>> {
    let (high, low) = text.as_bytes().split_at_checked(LENGTH / 2)?;
    let high = parse_half(high)?;
    let low = parse_half(low)?;
    let header = (high >> 48) as u64;
    let uuid = Uuid::from_u128((high << 80) | low);
    if let Some(pattern) = RunIdPattern::from_uuid(uuid)
        && header == partial_header(uuid)
    {
        return Some(ParsedKey::Partial(pattern));
    }
    let target = KeyTarget::from_index(RunId(uuid), header % (1 << INDEX_BITS))?;
    if exact_header(target) == Some(header) { Some(ParsedKey::Exact(target)) } else { None }
}

/// Returns the header of a key that contains the whole run ID, or `None` if the request does not fit. The version and
/// the variant of the ID serve as further check bits.
fn exact_header(target: KeyTarget) -> Option<u64> {
    let id = target.run.0;
    let index = target.index();
    let index_fits = index >> INDEX_BITS == 0;
    let is_known_version = id.get_variant() == Variant::RFC4122 && matches!(id.get_version_num(), 4 | 7 | 8);
    if !index_fits || !is_known_version {
        return None;
    }
    let checksum = hash("typed-sagas short key", id.as_u128(), index, 31 - INDEX_BITS);
    Some(MARKER | (checksum << INDEX_BITS) | index)
}

fn partial_header(uuid: Uuid) -> u64 {
    MARKER | hash("typed-sagas partial short key", uuid.as_u128(), 0, 31)
}
