//! Escapes untrusted text from the store, so that it cannot control the terminal.

pub(crate) use saga_operator::text::{escape_controls, escape_json};

/// Prefixes each line after the first with `|`, so that untrusted text cannot imitate the command's own output.
pub(crate) fn quoted(text: &str) -> String {
    text.replace('\n', "\n    | ")
}

/// Formats a run's key as lists show it: `tenant/key`, or `key` without a tenant.
pub(crate) fn key(tenant: &str, key: &str) -> String {
    if tenant.is_empty() { key.to_owned() } else { format!("{tenant}/{key}") }
}

/// Escapes the text, joins its lines, and truncates it after `max_chars` characters.
pub(crate) fn one_line(text: &str, max_chars: usize) -> String {
    let text = escape_controls(text).replace('\n', " ");
    match text.char_indices().nth(max_chars) {
        Some((end, _)) => format!("{}\u{2026}", &text[..end]),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_joined_and_truncated() {
        assert_eq!(one_line("a\nb\nc", 3), "a b\u{2026}");
    }
}
