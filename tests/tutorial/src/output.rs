//! Compares a command's output with the page.

use std::fmt;

/// Output that differs from the page.
#[derive(Debug)]
pub(crate) struct Mismatch {
    shown: String,
    printed: String,
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the page shows\n\n{}\nbut the output is\n\n{}", self.shown, self.printed)
    }
}

impl std::error::Error for Mismatch {}

/// Compares the whole output, except for blank lines around it. The only wildcard is `…`, for an ID or a number.
pub(crate) fn compare(shown: String, printed: String) -> Result<(), Mismatch> {
    // A page that shortens an ID has to align its columns again.
    let normalize = |text: &str| {
        let words = text.trim().split(' ').filter(|word| !(word.is_empty() && shown.contains('…')));
        words.collect::<Vec<_>>().join(" ")
    };
    if matches(&normalize(&shown), &normalize(&printed)) { Ok(()) } else { Err(Mismatch { shown, printed }) }
}

fn matches(shown: &str, printed: &str) -> bool {
    let Some((literal, shown)) = shown.split_once('…') else { return shown == printed };
    let Some(printed) = printed.strip_prefix(literal) else { return false };
    let longest = printed.bytes().take_while(|byte| byte.is_ascii_hexdigit() || b"-.".contains(byte)).count();
    (1..=longest).any(|length| matches(shown, &printed[length..]))
}

/// Returns whether a line is one of cargo's progress messages, which the pages leave out. Warnings are not.
pub(crate) fn is_progress(line: &str) -> bool {
    let verbs = ["Blocking", "Compiling", "Downloaded", "Downloading", "Finished", "Running", "Updating"];
    verbs.iter().any(|verb| line.starts_with(&format!("{verb:>12} ")))
        || line.ends_with("has been running for over 60 seconds")
}

#[cfg(test)]
mod tests {
    use super::matches;

    #[test]
    fn a_wildcard_matches_only_an_id_or_a_number() {
        assert!(matches("…:1 held in …s", "01a2-ff:1 held in 0.25s"));
        for printed in [":1 held", "01a2:2 held", "warning\n01a2:1 held", "01a2:1 held\n01a3:1 held"] {
            assert!(!matches("…:1 held", printed), "{printed}");
        }
    }
}
