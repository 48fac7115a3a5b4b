//! Splits names and values into words, so that they can be compared with lists of known words.

/// Splits a string into lower-case words, joined by single spaces. `SentForSettle` becomes `sent for settle`.
pub(super) fn normalize(text: &str) -> String {
    let mut result = String::with_capacity(text.len());
    let mut previous = ' ';
    for character in text.chars() {
        let is_in_word = character.is_alphanumeric() || "€£".contains(character);
        if is_in_word {
            let is_case_change = previous.is_lowercase() && character.is_uppercase();
            let starts_word = previous == ' ' || is_case_change;
            if starts_word && !result.is_empty() {
                result.push(' ');
            }
            result.extend(character.to_lowercase());
        }
        previous = if is_in_word { character } else { ' ' };
    }
    result
}

/// Returns the position of a normalized text in a `|`-separated list.
pub(super) fn position(list: &str, text: &str) -> Option<usize> {
    list.split('|').position(|item| match (item.strip_suffix('*'), item.strip_prefix('*')) {
        (Some(start), _) => text.starts_with(start) && !text[start.len()..].contains(' '),
        (None, Some(end)) => text.ends_with(end) && !text.contains(' '),
        (None, None) => item == text,
    })
}

/// Whether the list contains a normalized text. A leading or trailing `*` in an item matches the rest of a word.
pub(super) fn is_listed(list: &str, text: &str) -> bool {
    position(list, text).is_some()
}

/// Whether the list contains any word of a normalized text.
pub(super) fn has_any(list: &str, text: &str) -> bool {
    text.split(' ').any(|word| is_listed(list, word))
}
