//! The outline of a step: a compact string that `#[step]` generates instead of a contract literal.
//!
//! The outline exists to save compile time. A nested struct literal costs `cargo check` more than the step's own body,
//! and most compile-time checks need only two of the outline's flags. Only generated code uses this format.
//!
//! An example is `ok-ab 003 0010 pay card total shop::bank`. Spaces separate the fields: the flags (5 characters), the
//! length of the name (3 digits), the length of the inputs (4 digits), the name, the inputs and the module. The lengths
//! avoid scanning for separators, which is slow in constant evaluation.
//!
//! | flag | meaning |
//! | --- | --- |
//! | 1 | `c` compensable, `o` compensable with the output, `k` kept, `i` irreversible, `r` read-only |
//! | 2 | `i` idempotent, `k` idempotent by key, `n` not idempotent, `t` transactional |
//! | 3 | `!` requires or wraps other steps or is provisional, `u` can be undone only for a limited time, `-` neither |
//! | 4, 5 | a hash of the name, which makes most comparisons of names cheap |

use super::{Idempotency, Needs, Reversibility, StepContract, StepName};
use core::time::Duration;

impl StepContract {
    /// Parses an outline. The fields of the contract that an outline does not encode get their defaults.
    pub const fn read(outline: &'static str) -> StepContract {
        // Unrolled, because function calls are slow in constant evaluation.
        let [class, idempotency, _, _, _, _, n2, n1, n0, _, i3, i2, i1, i0, ..] = outline.as_bytes() else {
            return StepContract::plain("", "", Reversibility::ReadOnly, Idempotency::Idempotent);
        };
        let name_length = digit(*n2, 100) + digit(*n1, 10) + digit(*n0, 1);
        let inputs_length = digit(*i3, 1_000) + digit(*i2, 100) + digit(*i1, 10) + digit(*i0, 1);
        // The flags and the two lengths take 15 bytes with their spaces. Each `split_at(1)` skips a space.
        let (name, rest) = outline.split_at(15).1.split_at(name_length);
        let (inputs, module) = rest.split_at(1).1.split_at(inputs_length);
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

    /// Used by generated code.
    #[doc(hidden)]
    pub const fn with_redacted_parameters(mut self, names: &'static [&'static str]) -> StepContract {
        self.inputs.0.redacted_parameters = names;
        self
    }

    /// Used by generated code.
    #[doc(hidden)]
    pub const fn with_required_functions(mut self, names: &'static [&'static str]) -> StepContract {
        self.inputs.0.required_functions = names;
        self
    }

    /// Returns the Rust names of the required steps. They tell apart steps that share their module and their `name`.
    pub(crate) const fn required_functions(&self) -> &'static [&'static str] {
        self.inputs.0.required_functions
    }

    /// Returns a name of a redacted value: first those in the journal, then those that exist only in Rust.
    pub(crate) const fn redacted_name(&self, index: usize) -> Option<&'static str> {
        let parameters = self.inputs.0.redacted_parameters;
        match index.checked_sub(self.redacted.len()) {
            None => Some(self.redacted[index]),
            Some(index) if index < parameters.len() => Some(parameters[index]),
            Some(_) => None,
        }
    }
}

/// A list of names.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Names(pub(super) PrivateFields);

/// The private fields of a [`StepContract`]. Users construct contracts with struct literals, so adding a field would
/// break them. New data is therefore stored inside [`Names`], the only opaque type among the contract's fields.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct PrivateFields {
    /// Separated by spaces.
    names: &'static str,
    pub(super) remembered: Option<Duration>,
    pub(super) undone_within: Option<Duration>,
    /// A longer timeout that the application has replaced, or zero.
    pub(super) earlier_timeout: Duration,
    pub(super) declared_retries: DeclaredRetries,
    pub(super) is_provisional: bool,
    pub(super) detects_undo: bool,
    pub(super) uses_own_connection: bool,
    /// The Rust names of the redacted inputs that have another name in the journal.
    redacted_parameters: &'static [&'static str],
    /// The Rust path of a step or child that declares `name`, or `""`.
    pub(super) function: &'static str,
    /// The requirements that name several steps, of which one is enough.
    pub(super) alternatives: &'static [&'static [StepName]],
    /// The Rust names of the functions in `requires(..)`.
    pub(super) required_functions: &'static [&'static str],
    /// The outlines of the steps whose evidence this step consumes.
    pub(super) consumed: &'static [&'static str],
}

/// The retry policies that a step declares. The engine's default does not replace them, even if they equal the
/// built-in ones.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct DeclaredRetries {
    pub(crate) step: bool,
    pub(crate) undo: bool,
    pub(crate) check: bool,
}

impl DeclaredRetries {
    const NONE: DeclaredRetries = DeclaredRetries { step: false, undo: false, check: false };
}

impl Names {
    /// The empty list.
    pub const NONE: Names = Names::of("");

    /// Creates a list from names that are separated by spaces.
    pub const fn of(names: &'static str) -> Names {
        Names(PrivateFields {
            names,
            remembered: None,
            undone_within: None,
            earlier_timeout: Duration::ZERO,
            declared_retries: DeclaredRetries::NONE,
            is_provisional: false,
            detects_undo: false,
            uses_own_connection: false,
            redacted_parameters: &[],
            function: "",
            alternatives: &[],
            required_functions: &[],
            consumed: &[],
        })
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

const fn digit(ascii: u8, place_value: usize) -> usize {
    (ascii - b'0') as usize * place_value
}

/// Splits the text at the first `separator`. Returns `(text, "")` if there is none.
pub(crate) const fn split(text: &'static str, separator: u8) -> (&'static str, &'static str) {
    let bytes = text.as_bytes();
    let mut end = 0;
    while end < bytes.len() {
        if bytes[end] == separator {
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
    fn parses_an_outline() {
        let contract = StepContract::read("ok-ab 003 0010 pay card total shop::bank");
        assert_eq!((contract.module, contract.name), ("shop::bank", "pay"));
        assert_eq!(contract.reversibility, Reversibility::Compensable { needs: Needs::Output });
        assert_eq!(contract.idempotency, Idempotency::ByKey);
        assert_eq!(contract.inputs, ["card", "total"]);
        let bare = StepContract::plain("look", "shop", Reversibility::ReadOnly, Idempotency::Idempotent);
        assert_eq!(StepContract::read("ri-ab 004 0000 look  shop"), bare);
    }

    #[test]
    fn with_windows_sets_key_retention_and_undo_window() {
        let contract =
            StepContract::read("ik-ab 003 0004 pay card shop").with_windows(Some(Duration::from_secs(60)), None);
        assert_eq!((contract.module, contract.remembered()), ("shop", Some(Duration::from_secs(60))));
        assert_eq!(contract.inputs, ["card"]);
        let both = StepContract::read("ci-ab 003 0004 pay card shop").with_windows(None, Some(Duration::from_secs(7)));
        assert_eq!((both.remembered(), both.undone_within()), (None, Some(Duration::from_secs(7))));
        let undeclared = StepContract::read("ik-ab 003 0004 pay card shop");
        assert_eq!(undeclared.remembered(), None);
    }

    #[test]
    fn split_first_returns_names_in_order() {
        let (first, rest) = Names::of("card total").split_first().unwrap();
        assert_eq!((first, rest.split_first()), ("card", Some(("total", Names::NONE))));
        assert_eq!(Names::NONE.split_first(), None);
        assert_eq!(Names::NONE.iter().count(), 0);
    }
}
