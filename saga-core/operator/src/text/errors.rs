//! Error messages as people read them.

const METHODS: [&str; 8] = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "QUERY"];

/// The words that follow the request in the messages of `HttpFailure`, each with its replacement.
const OUTCOMES: [(&str, &str); 6] = [
    ("returned the gRPC status ", "gRPC status "),
    ("returned ", ""),
    ("timed out", "timed out"),
    ("was not sent", "not sent"),
    ("has no response", "no response"),
    ("has an unreadable response", "unreadable response"),
];

/// Moves the request of an HTTP error to the end of a text, so that truncation keeps the status:
/// `POST bank.test/holds returned 503 Service Unavailable` becomes `503 Service Unavailable (POST bank.test/holds)`.
/// Returns any other text unchanged.
///
/// The stored message keeps its order, because programs compare it.
pub fn status_first(text: &str) -> String {
    let word_starts = std::iter::once(0).chain(text.match_indices(' ').map(|(index, _)| index + 1));
    for start in word_starts {
        let (prefix, message) = text.split_at(start);
        if let Some(reordered) = reorder(message) {
            return format!("{prefix}{reordered}");
        }
    }
    text.to_owned()
}

/// Splits an HTTP error into its request, formatted as a suffix, and its outcome. The suffix is empty if the message
/// names no address, as in `the request returned 503`.
fn split_request(message: &str) -> Option<(String, &str)> {
    let mut starts = METHODS.into_iter().chain(["the request to"]);
    let Some(rest) = starts.find_map(|start| message.strip_prefix(start)?.strip_prefix(' ')) else {
        let outcome = message.strip_prefix("the request ").filter(|rest| rest.starts_with("returned "))?;
        return Some((String::new(), outcome));
    };
    let (address, outcome) = rest.split_once(' ')?;
    if !address.contains('/') {
        return None;
    }
    let request = message.strip_suffix(outcome)?.trim_end();
    Some((format!(" ({request})"), outcome))
}

/// Returns `None` unless `message` starts with an HTTP error.
fn reorder(message: &str) -> Option<String> {
    let (request, outcome) = split_request(message)?;
    let (replacement, rest) = OUTCOMES.into_iter().find_map(|(old, new)| Some((new, outcome.strip_prefix(old)?)))?;
    let has_status = rest.split(' ').next().is_some_and(|status| matches!(status.parse(), Ok(100..=599_u16)));
    // A bare `returned` is dropped only before an HTTP status.
    if replacement.is_empty() && !has_status {
        return None;
    }
    Some(format!("{replacement}{rest}{request}"))
}
