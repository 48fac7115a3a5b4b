//! How `#[step]` writes down what every step declares: one short text, read where a contract is asked for.
//!
//! Decides that form and nothing else. It exists for the compiler's sake: a contract spelled out as a nested struct
//! costs `cargo check` more than the step's own body does, and most checks need two letters of it. Generated code only.
//!
//! Columns: the classes in 5, a space, the length of the name in 3, a space, that of all inputs in 4, a space; then the
//! name, the inputs with a space between them, and the module, with a space before each. Nothing has to be looked for:
//! the compiler takes its time over each letter.
//!
//! The classes are a letter for the reversibility (`c` compensable, `o` compensable with the output, `k` kept, `i`
//! irreversible, `r` read-only), a letter for the idempotency (`i` idempotent, `k` by key, `n` not, `t` transactional),
//! `!` if it requires other steps, `u` if it can be undone only for a time and `-` if neither, and two letters that
//! most steps of other names have otherwise, so that comparing names costs little.

use super::{Idempotency, Needs, Reversibility, StepContract};
use core::time::Duration;

impl StepContract {
    /// Reads the short form; what it does not say has its default.
    pub const fn read(outline: &'static str) -> StepContract {
        // Written out: the compiler takes its time over each call, too.
        let [class, idempotency, _, _, _, _, n2, n1, n0, _, i3, i2, i1, i0, ..] = outline.as_bytes() else {
            return StepContract::plain("", "", Reversibility::ReadOnly, Idempotency::Idempotent);
        };
        let name = digit(*n2, 100) + digit(*n1, 10) + digit(*n0, 1);
        let inputs = digit(*i3, 1_000) + digit(*i2, 100) + digit(*i1, 10) + digit(*i0, 1);
        let (name, rest) = outline.split_at(15).1.split_at(name);
        let (inputs, module) = rest.split_at(1).1.split_at(inputs);
        let module = module.split_at(1).1;
        let reversibility = match class {
            b'c' => Reversibility::Compensable { needs: Needs::Nothing },
            b'o' => Reversibility::Compensable { needs: Needs::Output },
            b'k' => Reversibility::Kept,
            b'i' => Reversibility::Irreversible,
            _ => Reversibility::ReadOnly,
        };
        let idempotency = match idempotency {
            b'k' => Idempotency::ByKey,
            b'n' => Idempotency::NotIdempotent,
            b't' => Idempotency::Transactional,
            _ => Idempotency::Idempotent,
        };
        let plain = StepContract::plain(name, module, reversibility, idempotency);
        StepContract { inputs: Names::of(inputs), ..plain }
    }
}

/// A list of names.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Names(pub(super) PrivateFields);

/// The private part of a [`StepContract`]. Programs construct contracts with struct literals, so the struct cannot get
/// new fields, and [`Names`] is its only opaque one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct PrivateFields {
    /// Separated by spaces.
    names: &'static str,
    pub(super) remembered: Option<Duration>,
    pub(super) undone_within: Option<Duration>,
}

impl Names {
    /// The empty list.
    pub const NONE: Names = Names::of("");

    /// Creates a list from names that are separated by spaces.
    pub const fn of(names: &'static str) -> Names {
        Names(PrivateFields { names, remembered: None, undone_within: None })
    }

    /// Returns the first name and the remaining ones, or `None` if the list is empty.
    pub const fn split_first(self) -> Option<(&'static str, Names)> {
        if self.0.names.is_empty() {
            return None;
        }
        let (first, rest) = split(self.0.names, b' ');
        Some((first, Names::of(rest)))
    }

    /// Returns the names in order.
    pub fn iter(self) -> impl Iterator<Item = &'static str> {
        self.0.names.split(' ').filter(|name| !name.is_empty())
    }
}

impl<const N: usize> PartialEq<[&str; N]> for Names {
    fn eq(&self, other: &[&str; N]) -> bool {
        self.iter().eq(other.iter().copied())
    }
}

impl core::fmt::Debug for Names {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

const fn digit(letter: u8, worth: usize) -> usize {
    (letter - b'0') as usize * worth
}

/// What stands before and behind the first `mark`; all of it, and nothing, where there is none.
pub(crate) const fn split(text: &'static str, mark: u8) -> (&'static str, &'static str) {
    let bytes = text.as_bytes();
    let mut end = 0;
    while end < bytes.len() {
        if bytes[end] == mark {
            return (text.split_at(end).0, text.split_at(end + 1).1);
        }
        end += 1;
    }
    (text, "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_contract_is_read_as_it_was_written() {
        let contract = StepContract::read("ok-ab 003 0010 pay card total shop::bank");
        assert_eq!((contract.module, contract.name), ("shop::bank", "pay"));
        assert_eq!(contract.reversibility, Reversibility::Compensable { needs: Needs::Output });
        assert_eq!(contract.idempotency, Idempotency::ByKey);
        assert_eq!(contract.inputs, ["card", "total"]);
        let bare = StepContract::plain("look", "shop", Reversibility::ReadOnly, Idempotency::Idempotent);
        assert_eq!(StepContract::read("ri-ab 004 0000 look  shop"), bare);
    }

    #[test]
    fn a_contract_says_how_long_its_key_is_remembered() {
        let contract =
            StepContract::read("ik-ab 003 0004 pay card shop").with_windows(Some(Duration::from_secs(60)), None);
        assert_eq!((contract.module, contract.remembered()), ("shop", Some(Duration::from_secs(60))));
        assert_eq!(contract.inputs, ["card"]);
        let both = StepContract::read("ci-ab 003 0004 pay card shop").with_windows(None, Some(Duration::from_secs(7)));
        assert_eq!((both.remembered(), both.undone_within()), (None, Some(Duration::from_secs(7))));
        let unsaid = StepContract::read("ik-ab 003 0004 pay card shop");
        assert_eq!(unsaid.remembered(), None);
    }

    #[test]
    fn names_are_taken_one_by_one() {
        let (first, rest) = Names::of("card total").split_first().unwrap();
        assert_eq!((first, rest.split_first()), ("card", Some(("total", Names::NONE))));
        assert_eq!(Names::NONE.split_first(), None);
        assert_eq!(Names::NONE.iter().count(), 0);
    }
}
