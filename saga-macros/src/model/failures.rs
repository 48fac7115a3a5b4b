//! Heuristics that guess whether a variant name, field name or string describes a failure.

/// Prefixes of words that describe a failure.
const FAILURES: &[&str] = &[
    "abandon",
    "abort",
    "cancel",
    "declin",
    "denied",
    "deny",
    "err",
    "expir",
    "fail",
    "insufficient",
    "refus",
    "reject",
    "skip",
    "timed",
    "timeout",
    "unavailable",
    "unconfirmed",
    "unpaid",
    "withdraw",
];

/// Whole words and phrases that describe a failure.
const NEGATIONS: &[&str] = &["no", "not", "gave up", "out of", "sold out"];

/// Prefixes of words that mark a `bool` as a verdict.
const VERDICTS: &[&str] =
    &["accept", "agree", "allow", "approv", "confirm", "grant", "ok", "paid", "pass", "succe", "valid"];

pub(crate) fn names_a_failure(name: &str) -> bool {
    let words = words(name);
    let text = format!(" {} ", words.join(" "));
    any_has_prefix(&words, FAILURES) || NEGATIONS.iter().any(|negation| text.contains(&format!(" {negation} ")))
}

/// Returns whether a `bool` with this name probably holds a verdict, such as `approved`.
pub(crate) fn names_a_verdict(name: &str) -> bool {
    any_has_prefix(&words(name), VERDICTS) || names_a_failure(name)
}

fn any_has_prefix(words: &[String], prefixes: &[&str]) -> bool {
    words.iter().any(|word| prefixes.iter().any(|prefix| word.starts_with(prefix)))
}

/// Splits a name or string into lower-case words.
fn words(text: &str) -> Vec<String> {
    let (mut words, mut was_lower) = (vec![String::new()], false);
    for character in text.chars() {
        if !character.is_alphabetic() || character.is_uppercase() && was_lower {
            words.push(String::new());
        }
        was_lower = character.is_lowercase();
        if let Some(word) = words.last_mut().filter(|_| character.is_alphabetic()) {
            word.extend(character.to_lowercase());
        }
    }
    words
}
