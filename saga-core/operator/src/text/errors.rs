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
    let mut words = std::iter::once(0).chain(text.match_indices(' ').map(|(index, _)| index + 1));
    let reordered = words.find_map(|start| Some(format!("{}{}", &text[..start], reorder(&text[start..])?)));
    reordered.unwrap_or_else(|| text.to_owned())
}

fn reorder(message: &str) -> Option<String> {
    let mut starts = METHODS.into_iter().chain(["the request to"]);
    let (request, outcome) = match starts.find_map(|start| message.strip_prefix(start)?.strip_prefix(' ')) {
        Some(rest) => {
            let (_, outcome) = rest.split_once(' ').filter(|(address, _)| address.contains('/'))?;
            (format!(" ({})", message.strip_suffix(outcome)?.trim_end()), outcome)
        }
        None => (String::new(), message.strip_prefix("the request ").filter(|rest| rest.starts_with("returned "))?),
    };
    let (words, rest) = OUTCOMES.into_iter().find_map(|(old, new)| Some((new, outcome.strip_prefix(old)?)))?;
    let has_status = rest.split(' ').next().is_some_and(|status| matches!(status.parse(), Ok(100..=599_u16)));
    if words.is_empty() && !has_status {
        return None;
    }
    Some(format!("{words}{rest}{request}"))
}
