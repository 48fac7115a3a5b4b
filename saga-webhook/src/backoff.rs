//! Honours an endpoint's `Retry-After` header and its `410 Gone` status.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime};

/// The longest `Retry-After` that is honoured. It is capped because nobody is notified of reviews during the delay.
const MAX_DELAY: Duration = Duration::from_secs(24 * 3_600);

/// The endpoint's latest request to back off, shared by all clones of a webhook.
#[derive(Debug, Default)]
pub(crate) struct Backoff(Mutex<State>);

/// Ordered from the weakest request to the strongest.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum State {
    #[default]
    Ready,
    /// No request may be sent before this instant.
    Until(Instant),
    /// The endpoint no longer exists.
    Gone,
}

impl Backoff {
    /// Returns the reason that no request may be sent now, if there is one.
    pub(crate) fn refusal(&self) -> Option<String> {
        match *self.0.lock().unwrap_or_else(PoisonError::into_inner) {
            State::Ready => None,
            State::Until(at) => {
                let left = at.saturating_duration_since(Instant::now());
                if left.is_zero() {
                    return None;
                }
                Some(format!("the webhook's Retry-After has {} seconds left", left.as_secs() + 1))
            }
            State::Gone => Some(
                "the webhook responded with 410 Gone and is disabled: restart the engine with another URL to notify \
                 the owners"
                    .to_owned(),
            ),
        }
    }

    /// Updates the state from an error response, given its status and its `Retry-After` header.
    pub(crate) fn record_failure(&self, status: u16, retry_after: Option<&str>) {
        let state = match (status, retry_after.and_then(|text| parse_retry_after(text, SystemTime::now()))) {
            (410, _) => {
                tracing::error!("a webhook responded with 410 Gone: it sends no more review notifications");
                State::Gone
            }
            (_, Some(delay)) => State::Until(Instant::now() + delay.min(MAX_DELAY)),
            _ => return,
        };
        // Responses to concurrent requests arrive in any order, so keep the strongest request. For example, a late
        // `Retry-After` must not replace `410 Gone`.
        let mut current = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *current = state.max(*current);
    }
}

/// Parses a `Retry-After` header, which is a number of seconds or an HTTP date.
fn parse_retry_after(text: &str, now: SystemTime) -> Option<Duration> {
    let text = text.trim();
    if let Ok(seconds) = text.parse() {
        return Some(Duration::from_secs(seconds));
    }
    httpdate::parse_http_date(text).ok().map(|at| at.duration_since(now).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_response_does_not_weaken_the_backoff() {
        for (status, retry_after, expected) in [(410, None, "410 Gone"), (429, Some("600"), "seconds left")] {
            let backoff = Backoff::default();
            backoff.record_failure(status, retry_after);
            backoff.record_failure(503, Some("0"));
            assert!(backoff.refusal().is_some_and(|reason| reason.contains(expected)), "{status}");
        }
    }

    #[test]
    fn retry_after_is_seconds_or_a_date() {
        let now = SystemTime::UNIX_EPOCH + Duration::from_secs(1_445_412_420);
        assert_eq!(parse_retry_after(" 120 ", now), Some(Duration::from_secs(120)));
        assert_eq!(parse_retry_after("Wed, 21 Oct 2015 07:28:00 GMT", now), Some(Duration::from_secs(60)));
        assert_eq!(parse_retry_after("Wed, 21 Oct 2015 07:26:00 GMT", now), Some(Duration::ZERO));
        assert_eq!(parse_retry_after("soon", now), None);
    }
}
