//! Escapes text for PostgreSQL, which cannot store NUL.

use std::borrow::Cow;

/// The escape character. It precedes an escaped NUL or itself, and is rare in ordinary text.
const MARK: char = '\u{1}';

/// Escapes a text.
pub(crate) fn kept(text: &str) -> Cow<'_, str> {
    // NUL and the escape are the two lowest bytes. A minimum is vectorized; a search is not.
    if text.bytes().fold(u8::MAX, u8::min) <= MARK as u8 {
        Cow::Owned(text.replace(MARK, "\u{1}1").replace('\0', "\u{1}0"))
    } else {
        Cow::Borrowed(text)
    }
}

/// Reverses [`kept`].
pub(crate) fn read(text: String) -> String {
    if text.contains(MARK) { text.replace("\u{1}0", "\0").replace("\u{1}1", "\u{1}") } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_text_comes_back_as_it_was() {
        for text in ["", "a", "\0", "a\0b", "\u{1}", "\u{1}0", "\u{1}1", "\0\u{1}0\u{1}", "\\0", "\u{1}\u{1}00\0"] {
            let kept = kept(text);
            assert!(!kept.contains('\0'), "{text:?}");
            assert_eq!(read(kept.into_owned()), text);
        }
    }
}
