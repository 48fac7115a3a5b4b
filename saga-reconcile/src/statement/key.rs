//! Finds effect keys in a row.
//!
//! Banks surround a key with other text, convert it to upper case, replace its `_`, break it with whitespace, continue
//! it in the next column, or truncate it.

use crate::booking::Key;
use crate::source::Row;
use saga_core::KeyForm;
use saga_model::key::CallId;
use std::ops::RangeInclusive;

/// The shape of a run ID, where `x` is a hexadecimal digit.
const RUN: &[u8] = b"xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
const SHORT_KEY: usize = 32;

/// The minimum length of a truncated key. A prefix this long has the run ID's timestamp and 26 more bits.
const MIN_FRAGMENT_LENGTH: usize = 23;

/// A row belongs to one effect, so the search stops after this many keys.
const MAX_KEYS: usize = 4;

/// A key in a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Found {
    pub(super) key: Key,
    pub(super) columns: RangeInclusive<usize>,
}

fn is_name_character(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

fn fits(byte: u8, shape: u8) -> bool {
    if shape == b'x' { byte.is_ascii_hexdigit() } else { byte == shape }
}

/// Whether `rest` can follow a complete name. A SEPA tag such as `ABWA+` may follow without a space.
fn is_boundary(rest: &str) -> bool {
    let is_tag = match rest.as_bytes().get(..5) {
        Some([name @ .., b'+' | b':']) => name.iter().all(u8::is_ascii_uppercase),
        _ => false,
    };
    is_tag || !rest.starts_with(is_name_character)
}

/// Strips the whole word `word` from the start of `text`, tolerating the changes that banks make.
fn strip_word<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    let mut rest = text;
    for wanted in word.chars() {
        rest = rest.trim_start();
        rest = match wanted {
            '_' | '.' | '-' => rest.strip_prefix(['_', '-', '.', '?']).unwrap_or(rest),
            _ => rest.strip_prefix(|character: char| character.to_lowercase().eq(wanted.to_lowercase()))?,
        };
    }
    if is_boundary(rest) { Some(rest) } else { None }
}

/// Takes the first `length` non-whitespace bytes if each satisfies `fits`. Returns them in lower case, and the rest.
fn take_ignoring_whitespace(text: &str, length: usize, fits: impl Fn(usize, u8) -> bool) -> Option<(String, &str)> {
    let bytes = || text.bytes().enumerate().filter(|(_, byte)| !byte.is_ascii_whitespace()).take(length);
    let fitting = bytes().enumerate().take_while(|(index, (_, byte))| fits(*index, *byte));
    let (index, (end, _)) = fitting.last()?;
    if index + 1 != length {
        return None;
    }
    let taken = bytes().map(|(_, byte)| char::from(byte).to_ascii_lowercase()).collect();
    Some((taken, &text[end + 1..]))
}

/// Parses the call, the step name and the suffix that follow the run ID in a long key.
fn parse_long<'a>(run: &str, text: &'a str, step: &str) -> Option<(Key, &'a str)> {
    let (call, rest) = text.trim_start().strip_prefix(':')?.split_once(':')?;
    let call: String = call.chars().take(16).filter(|character| !character.is_whitespace()).collect();
    let call = CallId::parse(&call)?;
    let after_step = if step.is_empty() { None } else { strip_word(rest, step) };
    let (name, rest) = match after_step {
        Some(rest) => (step.to_owned(), rest),
        None => {
            let (name, rest) =
                rest.split_at(rest.find(|character| !is_name_character(character)).unwrap_or(rest.len()));
            (name.to_lowercase(), rest)
        }
    };
    if let Some((suffix, rest)) = parse_renewal(rest) {
        return Some((Key::Long { effect: format!("{run}:{call}:{name}{suffix}"), undo: false }, rest));
    }
    let undo = [":undo", ":und", ":un", ":u"].into_iter().find_map(|suffix| strip_word(rest, suffix));
    Some((Key::Long { effect: format!("{run}:{call}:{name}"), undo: undo.is_some() }, undo.unwrap_or(rest)))
}

/// Parses the suffix of a renewed key, such as `:retry1`.
fn parse_renewal(text: &str) -> Option<(String, &str)> {
    const WORD: &[u8] = b":retry";
    let (word, rest) = take_ignoring_whitespace(text, WORD.len(), |at, byte| byte.eq_ignore_ascii_case(&WORD[at]))?;
    let rest = rest.trim_start();
    let (number, rest) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
    if number.is_empty() { None } else { Some((word + number, rest)) }
}

/// Parses a key at the start of `text`, and returns it with the rest. A short key must start a word.
fn parse_leading<'a>(text: &'a str, step: &str, starts_word: bool) -> Option<(Key, &'a str)> {
    let compact = |(key, rest): (String, &'a str)| KeyForm::of(&key).map(|_| (Key::Compact(key), rest));
    if let Some((run, rest)) = take_ignoring_whitespace(text, RUN.len(), |index, byte| fits(byte, RUN[index])) {
        return parse_long(&run, rest, step).or_else(|| compact((run, rest)));
    }
    if !starts_word {
        return None;
    }
    let (key, rest) = take_ignoring_whitespace(text, SHORT_KEY, |_, byte| byte.is_ascii_alphanumeric())?;
    if is_boundary(rest) { compact((key, rest)) } else { None }
}

/// Finds the keys in a row. `step` is the expected step name, which is recognized even if a bank has reformatted it.
pub(super) fn in_row(row: &Row, step: &str) -> Vec<Found> {
    let text = row.cells.join(" ");
    // Returns the column of an offset in `text`. The space after a cell belongs to that cell.
    let column_at = |offset: usize| {
        let mut next_start = 0;
        for (column, cell) in row.cells.iter().enumerate() {
            next_start += cell.len() + 1;
            if offset < next_start {
                return column;
            }
        }
        row.cells.len()
    };
    let mut found = Vec::<Found>::new();
    let mut at = 0;
    let bytes = text.as_bytes();
    while at + SHORT_KEY <= text.len() && found.len() < MAX_KEYS {
        let starts_word = at == 0 || !bytes[at - 1].is_ascii_alphanumeric();
        let may_start_short_key = starts_word && bytes[at].is_ascii_alphabetic();
        let may_start = bytes[at].is_ascii_hexdigit() || may_start_short_key;
        let parsed = if may_start { parse_leading(&text[at..], step, starts_word) } else { None };
        let Some((key, rest)) = parsed else {
            at += 1;
            continue;
        };
        let end = text.len() - rest.len();
        found.push(Found { key, columns: column_at(at)..=column_at(end) });
        at = end;
    }
    found
}

/// Whether two keys in one row may belong to the same effect or its undo.
pub(super) fn may_be_same_call(one: &Key, other: &Key) -> bool {
    one.text() == other.text() || matches!((one, other), (Key::Long { .. }, Key::Compact(_)))
}

/// Finds the prefixes of long keys in a string.
pub(crate) fn fragments(text: &str) -> impl Iterator<Item = String> {
    (0..text.len()).filter_map(|at| {
        let rest = &text.as_bytes()[at..];
        let mut length = rest.iter().zip(RUN).take_while(|(byte, shape)| fits(**byte, **shape)).count();
        if length == RUN.len() && rest.get(length) == Some(&b':') {
            length += match &rest[length + 1..] {
                [b'p' | b'P', position @ ..] => {
                    2 + position.iter().take_while(|byte| byte.is_ascii_alphanumeric()).count()
                }
                number => 1 + number.iter().take_while(|byte| byte.is_ascii_digit()).count(),
            };
        }
        if length < MIN_FRAGMENT_LENGTH {
            return None;
        }
        Some(text[at..at + length].to_ascii_lowercase())
    })
}

/// Whether a string contains a truncated long key. A complete UUID does not count, because it may be any ID.
pub(super) fn is_truncated(text: &str) -> bool {
    fragments(text).any(|fragment| fragment.len() != RUN.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "0199aaaa-0000-7000-8000-00000000000f:12:pay_out";

    fn keys(text: &str) -> Vec<Key> {
        let row = Row { cells: text.split(';').map(str::to_owned).collect(), ..Row::default() };
        in_row(&row, "pay_out").into_iter().map(|found| found.key).collect()
    }

    #[test]
    fn a_key_is_found_after_a_bank_has_reformatted_it() {
        let one = |undo| vec![Key::Long { effect: KEY.to_owned(), undo }];
        assert_eq!(keys(&format!("Zahlung für 4711 EREF+{} danke", KEY.to_uppercase())), one(false));
        assert_eq!(keys("abc0199aaaa-0000-7000-80 00-00000000000f:1\n2:pay_o ut:un do x"), one(true));
        assert_eq!(keys("x;0199aaaa-0000-7000-8000-000;00000000f:12:pay_out;:undo;30,00"), one(true));
        assert_eq!(keys(&format!("SVWZ+{KEY}ABWA+Erna")), one(false));
        assert_eq!(keys(&format!("{KEY}:un")), one(true));
        assert_eq!(keys(&format!("{KEY}:undone")), one(false));
        assert_eq!(keys(&format!("{KEY}:RE TRY12;30,00"))[0].text(), format!("{KEY}:retry12"));
        for replacement in [" ", "-", ".", ""] {
            assert_eq!(keys(&KEY.replace('_', replacement)), one(false), "{replacement:?}");
        }
        assert_eq!(keys(&format!("{KEY}_fee"))[0].text(), format!("{KEY}_fee"));
        assert_eq!(keys(&format!("{KEY} {}", KEY.replace(":12", ":13"))).len(), 2);
        assert_eq!(keys("0199aaaa-0000-7000-8000-00000000000f is the run"), []);
    }

    #[test]
    fn a_key_with_a_position_is_found_whole_or_truncated() {
        let effect = KEY.replace(":12:", ":p0j0v5abu:");
        assert_eq!(Vec::from_iter(fragments(&effect[..43].to_uppercase())), [&effect[..43]]);
        assert_eq!(
            keys(&format!("{effect}:undo").replace("0j0", "0j 0").to_uppercase()),
            [Key::Long { effect, undo: true }]
        );
    }

    #[test]
    fn a_bank_may_replace_the_dot_in_a_declared_name() {
        let effect = KEY.replace("pay_out", "pay.out");
        let row = Row { cells: vec![format!("{}:undo", effect.replace('.', " "))], ..Row::default() };
        assert_eq!(in_row(&row, "pay.out")[0].key, Key::Long { effect, undo: true });
    }

    #[test]
    fn a_truncated_key_is_found_as_a_prefix() {
        let found = |text: &str| fragments(text).collect::<Vec<_>>();
        for length in [27, 35, 38] {
            assert_eq!(found(&format!("Ref {}", KEY[..length].to_uppercase())), [&KEY[..length]]);
        }
        assert_eq!(found(&KEY[..18]), [""; 0]);
    }
}
