//! Finds effect keys in a row. Banks put words around a key, write it in capitals, replace its `_`, break it with spaces or
//! line breaks, continue it in the next column, and cut it off.

use crate::booking::Key;
use crate::source::Row;
use saga_core::KeyForm;
use std::ops::RangeInclusive;

/// The shape of a run ID, where `x` is a hexadecimal digit.
const RUN: &[u8] = b"xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
const SHORT_KEY: usize = 32;

/// A key that was cut off has to keep so many characters. They include 26 bits of the run ID besides its time.
const SHORTEST_FRAGMENT: usize = 23;

/// A row has one effect, so more keys than these need not be found.
const MOST_KEYS: usize = 4;

/// A key in a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Found {
    pub(super) key: Key,
    pub(super) columns: RangeInclusive<usize>,
}

fn is_in_a_name(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

fn fits(byte: u8, shape: u8) -> bool {
    if shape == b'x' { byte.is_ascii_hexdigit() } else { byte == shape }
}

/// Whether a name ends at the start of this text. A SEPA tag such as `ABWA+` may follow without a space.
fn is_a_boundary(rest: &str) -> bool {
    let is_a_tag = matches!(rest.as_bytes(), [a, b, c, d, b'+' | b':', ..] if [a, b, c, d].iter().all(|it| it.is_ascii_uppercase()));
    is_a_tag || !rest.starts_with(is_in_a_name)
}

/// What follows `word` at the start of `text`, if the word ends there.
fn after<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    let mut rest = text;
    for wanted in word.chars() {
        rest = rest.trim_start();
        rest = match wanted {
            '_' => rest.strip_prefix(['_', '-', '.', '?']).unwrap_or(rest),
            _ => rest.strip_prefix(|character: char| character.to_lowercase().eq(wanted.to_lowercase()))?,
        };
    }
    is_a_boundary(rest).then_some(rest)
}

/// The first `length` bytes of a text that are no white space, if each satisfies `fits`; and what follows them.
fn squeezed(text: &str, length: usize, fits: impl Fn(usize, u8) -> bool) -> Option<(String, &str)> {
    let bytes = || text.bytes().enumerate().filter(|(_, byte)| !byte.is_ascii_whitespace()).take(length);
    let fitting = bytes().enumerate().take_while(|(index, (_, byte))| fits(*index, *byte));
    let (index, (end, _)) = fitting.last()?;
    (index + 1 == length)
        .then(|| (bytes().map(|(_, byte)| char::from(byte).to_ascii_lowercase()).collect(), &text[end + 1..]))
}

/// The call, the step and the suffix of an undo after the run ID of a long key.
fn long<'a>(run: &str, text: &'a str, step: &str) -> Option<(Key, &'a str)> {
    let (call, rest) = text.trim_start().strip_prefix(':')?.split_once(':')?;
    let call: String = call.chars().take(16).filter(|character| !character.is_whitespace()).collect();
    let call = call.parse::<u32>().ok()?;
    let (name, rest) = match after(rest, step).filter(|_| !step.is_empty()) {
        Some(rest) => (step.to_owned(), rest),
        None => {
            let (name, rest) = rest.split_at(rest.find(|character| !is_in_a_name(character)).unwrap_or(rest.len()));
            (name.to_lowercase(), rest)
        }
    };
    let undo = [":undo", ":und", ":un", ":u"].into_iter().find_map(|suffix| after(rest, suffix));
    Some((Key::Long { effect: format!("{run}:{call}:{name}"), undo: undo.is_some() }, undo.unwrap_or(rest)))
}

/// The key at the start of a text, and what follows it. A short key is looked for only at the start of a word.
fn leading<'a>(text: &'a str, step: &str, starts_a_word: bool) -> Option<(Key, &'a str)> {
    let compact = |(key, rest): (String, &'a str)| KeyForm::of(&key).map(|_| (Key::Compact(key), rest));
    if let Some((run, rest)) = squeezed(text, RUN.len(), |index, byte| fits(byte, RUN[index])) {
        return long(&run, rest, step).or_else(|| compact((run, rest)));
    }
    let short = starts_a_word.then(|| squeezed(text, SHORT_KEY, |_, byte| byte.is_ascii_alphanumeric()))?;
    short.filter(|(_, rest)| is_a_boundary(rest)).and_then(compact)
}

/// The keys in a row. `step` is the name that they probably end with.
pub(super) fn in_row(row: &Row, step: &str) -> Vec<Found> {
    let text = row.cells.join(" ");
    let column_at = |offset: usize| {
        let ends =
            row.cells.iter().scan(0, |end, cell| Some(std::mem::replace(end, *end + cell.len() + 1) + cell.len()));
        ends.take_while(|end| *end < offset).count()
    };
    let (mut found, mut at, bytes) = (Vec::<Found>::new(), 0, text.as_bytes());
    while at + SHORT_KEY <= text.len() && found.len() < MOST_KEYS {
        let starts_a_word = at == 0 || !bytes[at - 1].is_ascii_alphanumeric();
        let may_start = bytes[at].is_ascii_hexdigit() || starts_a_word && bytes[at].is_ascii_alphabetic();
        let Some((key, rest)) = may_start.then(|| leading(&text[at..], step, starts_a_word)).flatten() else {
            at += 1;
            continue;
        };
        let end = text.len() - rest.len();
        found.push(Found { key, columns: column_at(at)..=column_at(end) });
        at = end;
    }
    found
}

/// Whether two keys in one row are those of one effect or its undo.
pub(super) fn may_be_of_one_call(one: &Key, other: &Key) -> bool {
    one.text() == other.text() || matches!((one, other), (Key::Long { .. }, Key::Compact(_)))
}

/// The beginnings of long keys in a text.
pub(crate) fn fragments(text: &str) -> impl Iterator<Item = String> {
    (0..text.len()).filter_map(|at| {
        let rest = &text.as_bytes()[at..];
        let mut length = rest.iter().zip(RUN).take_while(|(byte, shape)| fits(**byte, **shape)).count();
        if length == RUN.len() && rest.get(length) == Some(&b':') {
            length += 1 + rest[length + 1..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        }
        (length >= SHORTEST_FRAGMENT).then(|| text[at..at + length].to_ascii_lowercase())
    })
}

/// Whether a text has the beginning of a long key, and not a whole UUID, which may be any ID.
pub(super) fn is_cut(text: &str) -> bool {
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
    fn a_key_is_found_however_a_bank_has_changed_it() {
        let one = |undo| vec![Key::Long { effect: KEY.to_owned(), undo }];
        assert_eq!(keys(&format!("Zahlung für 4711 EREF+{} danke", KEY.to_uppercase())), one(false));
        assert_eq!(keys("abc0199aaaa-0000-7000-80 00-00000000000f:1\n2:pay_o ut:un do x"), one(true));
        assert_eq!(keys("x;0199aaaa-0000-7000-8000-000;00000000f:12:pay_out;:undo;30,00"), one(true));
        assert_eq!(keys(&format!("SVWZ+{KEY}ABWA+Erna")), one(false));
        assert_eq!(keys(&format!("{KEY}:un")), one(true));
        assert_eq!(keys(&format!("{KEY}:undone")), one(false));
        for replacement in [" ", "-", ".", ""] {
            assert_eq!(keys(&KEY.replace('_', replacement)), one(false), "{replacement:?}");
        }
        assert_eq!(keys(&format!("{KEY}_fee"))[0].text(), format!("{KEY}_fee"));
        assert_eq!(keys(&format!("{KEY} {}", KEY.replace(":12", ":13"))).len(), 2);
        assert_eq!(keys("0199aaaa-0000-7000-8000-00000000000f is the run"), []);
    }

    #[test]
    fn a_key_that_was_cut_off_leaves_its_beginning() {
        let found = |text: &str| fragments(text).collect::<Vec<_>>();
        for length in [27, 35, 38] {
            assert_eq!(found(&format!("Ref {}", &KEY[..length].to_uppercase())), [&KEY[..length]]);
        }
        assert_eq!(found(&KEY[..18]), [""; 0]);
    }
}
