//! Escapes text for PostgreSQL, which cannot store NUL.

use std::borrow::Cow;

/// The escape character, which is rare in ordinary text. NUL is stored as `\u{1}0`, and `\u{1}` as `\u{1}1`.
const ESCAPE: char = '\u{1}';

/// Escapes text for a column of the store.
pub fn escape(text: &str) -> Cow<'_, str> {
    // NUL and `ESCAPE` are the two lowest bytes, so test the minimum. Unlike a search, that loop is vectorized.
    if text.bytes().fold(u8::MAX, u8::min) <= ESCAPE as u8 {
        Cow::Owned(text.replace(ESCAPE, "\u{1}1").replace('\0', "\u{1}0"))
    } else {
        Cow::Borrowed(text)
    }
}

/// Reverses [`escape`].
pub fn unescape(text: &str) -> Cow<'_, str> {
    if text.contains(ESCAPE) { text.replace("\u{1}0", "\0").replace("\u{1}1", "\u{1}").into() } else { text.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escaping_round_trips() {
        for text in ["", "a", "\0", "a\0b", "\u{1}", "\u{1}0", "\u{1}1", "\0\u{1}0\u{1}", "\\0", "\u{1}\u{1}00\0"] {
            let escaped = escape(text);
            assert!(!escaped.contains('\0'), "{text:?}");
            assert_eq!(unescape(&escaped), text);
        }
    }
}
