//! Escapes untrusted text, so that it cannot control a terminal or reorder the text around it.

/// Replaces control characters other than newline, and bidirectional overrides, with `\u{..}`.
pub fn escape_controls(text: &str) -> String {
    let is_harmless = |c: char| c == '\n' || !needs_escape(c);
    if text.chars().all(is_harmless) {
        return text.to_owned();
    }
    text.chars().map(|c| if is_harmless(c) { c.to_string() } else { c.escape_unicode().to_string() }).collect()
}

fn needs_escape(c: char) -> bool {
    c.is_control() || matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Like [`escape_controls`], but uses JSON escapes, so the text still parses to the same value.
pub fn escape_json(text: &str) -> String {
    let escaped = |c: char| {
        if c != '\n' && needs_escape(c) { format!("\\u{:04x}", u32::from(c)) } else { c.to_string() }
    };
    text.chars().map(escaped).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_and_bidirectional_characters_are_escaped() {
        let text = "\u{1b}[2Jred \u{9b}31m \u{202e}txt\nnext \u{e9}\u{1f980}";
        assert_eq!(escape_controls(text), "\\u{1b}[2Jred \\u{9b}31m \\u{202e}txt\nnext \u{e9}\u{1f980}");
        let json = escape_json(&serde_json::to_string(text).unwrap_or_default());
        assert!(!json.chars().any(needs_escape));
        assert_eq!(serde_json::from_str::<String>(&json).unwrap_or_default(), text);
    }
}
