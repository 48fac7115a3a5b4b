//! URL-encoded name-value pairs from a form body or a query string.

use crate::error::{PageError, PageResult};
use axum::body::Bytes;
use axum::extract::{FromRequest, Request};
use form_urlencoded::Serializer;
use saga_core::Timestamp;
use std::num::ParseIntError;
use std::str::FromStr;

/// Name-value pairs in their original order. A name can occur more than once.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Fields(Vec<(String, String)>);

impl Fields {
    pub(crate) fn parse(encoded: &[u8]) -> Fields {
        Fields(form_urlencoded::parse(encoded).into_owned().collect())
    }

    /// Returns the first non-blank value for `name`, trimmed.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.all(name).next()
    }

    /// Returns the first value for `name`, exactly as it was sent.
    pub(crate) fn untrimmed(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(key, _)| key == name).map(|(_, text)| text.as_str())
    }

    /// Returns a copy with the names that `rename` returns. It removes a pair by returning `None`.
    pub(crate) fn renamed(&self, rename: impl Fn(&str) -> Option<String>) -> Fields {
        Fields(self.0.iter().filter_map(|(name, text)| Some((rename(name)?, text.clone()))).collect())
    }

    /// Returns whether `name` is present, even with a blank value.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.0.iter().any(|(key, _)| key == name)
    }

    /// Returns all non-blank values for `name`, trimmed.
    pub(crate) fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(key, text)| key == name && !text.trim().is_empty()).map(|(_, text)| text.trim())
    }

    /// Returns free text with the browser's CRLF line endings converted to LF, or an empty string if it is absent.
    pub(crate) fn text(&self, name: &str) -> String {
        self.get(name).unwrap_or_default().replace("\r\n", "\n")
    }

    pub(crate) fn number(&self, name: &str) -> Option<u64> {
        self.get(name)?.parse().ok()
    }

    /// Parses the hidden `seen` field, which identifies the state that the page showed. An invalid value is an error,
    /// because treating it as absent would skip the check for stale forms.
    pub(crate) fn seen<T: FromStr<Err = ParseIntError>>(&self, expected: &str) -> PageResult<Option<T>> {
        let message = format!("Nothing was done: \u{201c}seen\u{201d} must be {expected}.");
        let seen = self.get("seen").map(str::parse).transpose();
        seen.map_err(|_: ParseIntError| PageError::invalid(message))
    }

    /// Parses the time of the proposal that the page showed. A missing or invalid time matches no proposal.
    pub(crate) fn proposed_at(&self) -> Timestamp {
        Timestamp(self.number("proposed").and_then(|at| i64::try_from(at).ok()).unwrap_or(0))
    }

    /// Returns a copy in which `name` is set to `text`, or removed if `text` is `None`.
    pub(crate) fn with(&self, name: &str, text: Option<&str>) -> Fields {
        let others = self.0.iter().filter(|(key, _)| key != name).cloned();
        Fields(others.chain(text.map(|text| (name.to_owned(), text.to_owned()))).collect())
    }

    /// Returns a copy without the pagination parameters.
    pub(crate) fn first_page(&self) -> Fields {
        self.with("page", None).with("after", None)
    }

    /// Returns the pairs that have a non-blank value.
    pub(crate) fn filled(&self) -> impl Iterator<Item = (&str, &str)> {
        let filled = self.0.iter().filter(|(_, text)| !text.trim().is_empty());
        filled.map(|(name, text)| (name.as_str(), text.as_str()))
    }

    /// Encodes the non-blank pairs with a leading `?`. Returns an empty string if there are none.
    pub(crate) fn query_string(&self) -> String {
        let text = Serializer::new(String::new()).extend_pairs(self.filled()).finish();
        if text.is_empty() { text } else { format!("?{text}") }
    }
}

/// Extracts the form in the request body.
impl<S: Send + Sync> FromRequest<S> for Fields {
    type Rejection = <Bytes as FromRequest<S>>::Rejection;

    async fn from_request(request: Request, state: &S) -> Result<Fields, Self::Rejection> {
        Ok(Fields::parse(&Bytes::from_request(request, state).await?))
    }
}

/// Percent-encodes a path segment.
pub(crate) fn encode_segment(text: &str) -> String {
    // Form encoding writes a space as `+`, which is a literal character in a path.
    form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>().replace('+', "%20")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn query_strings_round_trip_without_blank_values() {
        let fields = Fields::parse(b"state=review&state=running&key=&text=a%26b+%3C");
        assert_eq!(fields.all("state").collect::<Vec<_>>(), ["review", "running"]);
        assert_eq!((fields.get("key"), fields.get("text")), (None, Some("a&b <")));
        assert_eq!(fields.with("page", Some("2")).query_string(), "?state=review&state=running&text=a%26b+%3C&page=2");
        assert_eq!(
            Fields::parse(fields.query_string().trim_start_matches('?').as_bytes()).query_string(),
            fields.query_string()
        );
        assert_eq!(encode_segment("a b/+ü"), "a%20b%2F%2B%C3%BC");
    }
}
