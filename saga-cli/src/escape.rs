//! Makes texts from a store safe and readable on a terminal: escape codes are shown, and not obeyed.

/// Letters that a terminal would obey, or that would turn a line around, as `\u{..}`.
pub(crate) fn inert(text: &str) -> String {
    let is_harmless = |letter: char| letter == '\n' || !obeyed(letter);
    if text.chars().all(is_harmless) {
        return text.to_owned();
    }
    text.chars()
        .map(|letter| if is_harmless(letter) { letter.to_string() } else { letter.escape_unicode().to_string() })
        .collect()
}

fn obeyed(letter: char) -> bool {
    letter.is_control() || matches!(letter, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// A text from outside within a page of ours: what follows its first line is marked, so that it cannot pass for a line
/// of the page.
pub(crate) fn quoted(text: &str) -> String {
    text.replace('\n', "\n    | ")
}

/// The same in JSON text: an escape means the same letter there.
pub(crate) fn inert_json(text: &str) -> String {
    let escaped = |letter: char| {
        if letter != '\n' && obeyed(letter) { format!("\\u{:04x}", u32::from(letter)) } else { letter.to_string() }
    };
    text.chars().map(escaped).collect()
}

/// The key of a run, as lists show it.
pub(crate) fn key(tenant: &str, key: &str) -> String {
    if tenant.is_empty() { key.to_owned() } else { format!("{tenant}/{key}") }
}

/// On one line, and not longer than that.
pub(crate) fn line(text: &str, most: usize) -> String {
    let text = inert(text).replace('\n', " ");
    match text.char_indices().nth(most) {
        Some((end, _)) => format!("{}\u{2026}", &text[..end]),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_in_a_text_moves_the_cursor_or_turns_the_line() {
        let text = "\u{1b}[2Jred \u{9b}31m \u{202e}txt\nnext \u{e9}\u{1f980}";
        assert_eq!(inert(text), "\\u{1b}[2Jred \\u{9b}31m \\u{202e}txt\nnext \u{e9}\u{1f980}");
        let json = inert_json(&serde_json::to_string(text).unwrap_or_default());
        assert!(!json.chars().any(obeyed));
        assert_eq!(serde_json::from_str::<String>(&json).unwrap_or_default(), text);
    }

    #[test]
    fn a_line_is_joined_and_truncated() {
        assert_eq!(line("a\nb\nc", 3), "a b\u{2026}");
    }
}
