//! The forms of an idempotency key: encoding a key in each form, and parsing it back to its call.
//!
//! Other systems store these keys, so **no encoding here may ever change**.
//!
//! A *form* is one spelling of a key: long, short or UUID. A *renewal* is an operator's replacement of a step's key. A
//! *position* identifies a call whose number depends on the order of replies to concurrent branches.

mod call_id;
mod first_write;
mod operation;
mod pattern;
mod short;
#[cfg(test)]
mod tests;
mod used;

pub use call_id::CallId;
pub use first_write::{FirstWrite, WriteContent};
pub use operation::Operation;
pub use pattern::RunIdPattern;
pub use used::{Conflict, FormSet, UsedForms};

use crate::run::{CallNumber, RunId};
use call_id::POSITION_BITS;
use sha2::{Digest, Sha256};
use std::fmt::Write as _;
use uuid::Uuid;

/// The form in which an idempotency key is sent. In every form, each call and each undo has a key of its own, which
/// is the same for all attempts and workers.
///
#[doc = include_str!("../docs/key_forms.md")]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum KeyForm {
    /// `run:call:step`, and `run:call:step:undo` for an undo: at least 40 characters.
    Long,
    /// 32 characters of Crockford's base32, in upper case. The first is in the range `G` to `Z`.
    Short,
    /// A UUID with the syntax of version 4: 36 characters, in lower case.
    Uuid,
}

impl KeyForm {
    /// Returns the form of a complete key, ignoring case. It does not check whether a run has sent the key.
    ///
    /// Short keys and UUIDs have check bits. One in a million random UUIDs is mistaken for a key, and so is one in 40
    /// million random base32 strings. A string of 32 hexadecimal digits is never mistaken for one.
    pub fn of(text: &str) -> Option<KeyForm> {
        match ParsedKey::of(text)? {
            ParsedKey::Long(target, step) => {
                let prefix = target.prefix();
                let is_canonical = text.get(..prefix.len()).is_some_and(|start| start.eq_ignore_ascii_case(&prefix));
                if is_canonical && is_step_name(step) { Some(KeyForm::Long) } else { None }
            }
            _ if text.len() == short::LENGTH => Some(KeyForm::Short),
            _ => Some(KeyForm::Uuid),
        }
    }
}

/// The request that a key identifies: a call, or its undo.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyTarget {
    /// The run that sends the request.
    pub run: RunId,
    /// The call within that run.
    pub call: CallId,
    /// Whether the request is the call's undo.
    pub is_undo: bool,
    /// How often an operator had replaced the step's key when the request was sent. Always 0 for an undo or a
    /// position.
    pub renewals: u8,
}

impl KeyTarget {
    /// Returns the target of the call's effect, as opposed to its undo.
    pub fn effect(run: RunId, call: CallNumber) -> KeyTarget {
        KeyTarget { run, call: CallId::Number(call), is_undo: false, renewals: 0 }
    }

    /// Returns the target of the call's undo. `effect_key` is the long key of its step, if that is not the default.
    pub fn undo(run: RunId, call: CallNumber, effect_key: Option<&str>) -> KeyTarget {
        let default = KeyTarget::effect(run, call);
        let effect = effect_key.and_then(|key| default.parse_own(key)).unwrap_or(default);
        KeyTarget { is_undo: true, renewals: 0, ..effect }
    }

    /// Returns the long key of this request, which belongs to a call of `step`.
    pub fn long_key(self, step: &str) -> String {
        let mut key = String::with_capacity(64 + step.len());
        key.push_str(self.run.0.as_hyphenated().encode_lower(&mut Uuid::encode_buffer()));
        // Writing to a `String` cannot fail.
        let _ = write!(key, ":{}:", self.call);
        key.push_str(step);
        if self.is_undo {
            key.push_str(":undo");
        } else if self.renewals > 0 {
            let _ = write!(key, ":retry{}", self.renewals);
        }
        key
    }

    /// Parses `key` if it is a long key of this call. Returns `None` for a key from another system.
    pub(crate) fn parse_own(self, key: &str) -> Option<KeyTarget> {
        let (call, rest) = key.strip_prefix(&format!("{}:", self.run))?.split_once(':')?;
        let call = CallId::parse(call)?;
        // Only the journal maps a position to a call number, so any position is accepted.
        let may_be_this_call = call == self.call || matches!(call, CallId::Position(_));
        if !may_be_this_call {
            return None;
        }
        let renewals = rest.rsplit_once(':').and_then(|(_, suffix)| parse_renewals(suffix));
        Some(KeyTarget { call, renewals: renewals.unwrap_or(0), ..self })
    }

    /// Returns whether `key` is a long key of this call, and not one that was adopted from another system.
    #[doc(hidden)]
    pub fn is_own_key(self, key: &str) -> bool {
        self.parse_own(key).is_some()
    }

    /// Converts `key`, the long key of this request, to `form`. If `Engine::adopt` imported the effect from another
    /// system, its key is returned unchanged, because the remote service knows the effect only by that key.
    pub fn key_in(self, key: &str, form: KeyForm) -> String {
        match form {
            KeyForm::Short if let Some(target) = self.parse_own(key) => short::encode(target),
            KeyForm::Uuid if let Some(target) = self.parse_own(key) => RunIdPattern::of(target).to_uuid().to_string(),
            _ => key.to_owned(),
        }
    }

    fn prefix(self) -> String {
        format!("{}:{}:", self.run, self.call)
    }

    /// Packs the request into 42 bits: a flag for a position, the position or else the renewals and the number, and the
    /// undo flag.
    fn index(self) -> u64 {
        let call = match self.call {
            CallId::Number(number) => (u64::from(self.renewals) << 32) | u64::from(number.0),
            CallId::Position(digest) => (1 << POSITION_BITS) | digest,
        };
        (call << 1) | u64::from(self.is_undo)
    }

    /// The inverse of [`KeyTarget::index`]. Returns `None` if `index` has more than 42 bits.
    fn from_index(run: RunId, index: u64) -> Option<KeyTarget> {
        let packed = index >> 1;
        let (call, renewals) = match packed >> POSITION_BITS {
            0 => (CallId::Number(CallNumber(packed as u32)), (packed >> 32) as u8),
            1 => (CallId::position(packed.into()), 0),
            _ => return None,
        };
        Some(KeyTarget { run, call, is_undo: index & 1 == 1, renewals })
    }
}

/// The content of a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ParsedKey<'a> {
    /// A long key, with the name of the step exactly as it was written.
    Long(KeyTarget, &'a str),
    /// A short key that contains the whole ID of its run.
    Exact(KeyTarget),
    /// A key that contains only part of its run's ID, so that a store has to look up the run.
    Partial(RunIdPattern),
}

impl ParsedKey<'_> {
    /// Parses a key in any form, ignoring case.
    pub fn of(text: &str) -> Option<ParsedKey<'_>> {
        let Some((run, rest)) = text.split_once(':') else {
            return match text.len() {
                short::LENGTH => short::decode(text),
                uuid::fmt::Hyphenated::LENGTH => {
                    RunIdPattern::from_uuid(Uuid::try_parse(text).ok()?).map(ParsedKey::Partial)
                }
                _ => None,
            };
        };
        let (call, rest) = rest.split_once(':')?;
        let effect = KeyTarget { run: run.parse().ok()?, call: CallId::parse(call)?, is_undo: false, renewals: 0 };
        Some(match rest.split_once(':') {
            Some((step, suffix)) if suffix.eq_ignore_ascii_case("undo") => {
                ParsedKey::Long(KeyTarget { is_undo: true, ..effect }, step)
            }
            Some(_) if matches!(effect.call, CallId::Position(_)) => return None,
            Some((step, suffix)) => ParsedKey::Long(KeyTarget { renewals: parse_renewals(suffix)?, ..effect }, step),
            None => ParsedKey::Long(effect, rest),
        })
    }
}

/// Returns whether the text can be the name of a step in a long key. It may be a raw identifier, such as `r#move`.
fn is_step_name(step: &str) -> bool {
    let name = step.strip_prefix("r#").or_else(|| step.strip_prefix("R#")).unwrap_or(step);
    let is_allowed = |c: char| {
        if c.is_ascii() { c.is_ascii_alphanumeric() || "_.-".contains(c) } else { !c.is_whitespace() }
    };
    !name.is_empty() && name.chars().all(is_allowed)
}

/// Parses the last part of a renewed long key, such as `retry2`.
fn parse_renewals(suffix: &str) -> Option<u8> {
    let (word, number) = suffix.split_at_checked("retry".len())?;
    if !word.eq_ignore_ascii_case("retry") || number.starts_with(['0', '+']) {
        return None;
    }
    number.parse().ok()
}

/// Returns the first `bits` bits, at most 64, of the SHA-256 of two numbers. Each `purpose` gives an independent hash.
fn hash(purpose: &str, first: u128, second: u64, bits: u32) -> u64 {
    let hasher = Sha256::new().chain_update(purpose).chain_update(first.to_be_bytes());
    let digest = hasher.chain_update(second.to_be_bytes()).finalize();
    digest.iter().take(8).fold(0, |number, byte| (number << 8) | u64::from(*byte)) >> (64 - bits)
}

/// Returns a mask of the lowest `bits` bits.
const fn ones(bits: u32) -> u128 {
    (1 << bits) - 1
}
