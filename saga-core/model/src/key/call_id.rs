//! The part of a key that identifies a call within its run.

use crate::run::CallNumber;
use std::fmt;

/// The size of the digest of a position.
pub(super) const POSITION_BITS: u32 = 40;

/// In base 32, a position is shorter than the highest call number, for which the compiler's check of key lengths allows.
const POSITION_DIGITS: usize = POSITION_BITS as usize / 5;

/// Identifies a call within its run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CallId {
    /// Its number, such as `3`.
    Number(CallNumber),
    /// A digest of its [position](crate::identity::Position), such as `p0j0v5abu`. The journal maps it to the number.
    Position(u64),
}

impl CallId {
    /// Keeps as many low bits of the digest of a position as a key can hold.
    pub(crate) fn position(digest: u128) -> CallId {
        CallId::Position(digest as u64 % (1 << POSITION_BITS))
    }

    /// Parses the text between the first two colons of a long key, ignoring case.
    pub fn parse(text: &str) -> Option<CallId> {
        let Some(digits) = text.strip_prefix(['p', 'P']) else {
            return text.parse().ok().map(|number| CallId::Number(CallNumber(number)));
        };
        // `from_str_radix` would accept a leading `+`.
        if digits.len() != POSITION_DIGITS || digits.starts_with('+') {
            return None;
        }
        u64::from_str_radix(digits, 32).ok().map(CallId::Position)
    }
}

impl fmt::Display for CallId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CallId::Number(number) => number.fmt(f),
            CallId::Position(digest) => {
                let digit = |index| char::from_digit((digest >> (5 * index)) as u32 % 32, 32);
                write!(f, "p{}", String::from_iter((0..POSITION_DIGITS).rev().filter_map(digit)))
            }
        }
    }
}
