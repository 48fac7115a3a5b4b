//! Signed webhooks in both directions. A [`Webhook`] notifies the owners of runs. A [`Receiver`] accepts a
//! provider's reports of whether an effect exists.
//!
//! # Notifying people
//!
//! A [`Webhook`] signs its requests according to the [Standard Webhooks] specification. The engine retries a
//! notification until the endpoint responds with success.
//!
//! ```
//! use saga_webhook::Webhook;
//!
//! # fn main() -> Result<(), saga_webhook::WebhookError> {
//! let pager = Webhook::new("https://pager.example/sagas", "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")?;
//! // Engine::builder(store, environment).notify(pager)
//! # drop(pager);
//! # Ok(())
//! # }
//! ```
//!
//! The body is JSON. It contains no payloads and no error messages. Under `Defaults::V1`, or with
//! `EngineBuilder::notify_by_cause`, it describes an [`Incident`]:
//!
//! ```json
//! {"type":"incident.opened","timestamp":"2026-03-12T03:11:13.000000Z",
//!  "data":{"id":"incident-..","number":1,"owner":"payments","code":"http_503","runs":212,"since":"..","link":null,
//!          "saga":"order","step":"pay","reason":"keeps_failing","phase":"undo"}}
//! ```
//!
//! The later types are `incident.updated` and `incident.ended`. The last fields of `data` depend on the cause:
//!
//! | cause | fields |
//! | --- | --- |
//! | a step or an undo keeps failing | `saga`, `step`, the `reason` `keeps_failing`, and the `phase` `forward` or `undo` |
//! | reviews | `saga`, `step`, and their `reason` |
//! | an open circuit breaker | `breaker` |
//! | a queue at a limit that stands still | `limit` |
//! | a recovery, or a change of server | `lost_since` and `lost_until`, or `server_changed` |
//!
//! A review that asks for an answer gets its own [`Notice`]. Under `Defaults::V0`, every review does:
//!
//! ```json
//! {"type":"review.opened","timestamp":"2026-03-12T03:11:13.000000Z",
//!  "data":{"run":"..","saga":"order","review":1,"step":"pay","reason":"unknown_outcome","owner":"payments",
//!          "code":"timed_out","reference":"ch_1","actions":["retry","escalate"]}}
//! ```
//!
//! If your own notifier forwards a notice with the reason `keeps_failing`, its type is `run.keeps_failing`.
//!
//! A message can arrive more than once, with the same `webhook-id`. The endpoint can check its signature with
//! [`verify`]. Each reminder has its own ID, and its number in `data.reminder`.
//!
//! For chat and paging services, choose a [`Format`]:
//!
//! ```
//! # fn main() -> Result<(), saga_webhook::WebhookError> {
//! use saga_webhook::{Format, Webhook};
//!
//! let chat = Webhook::with_format(Format::Slack, "https://hooks.slack.com/services/T0/B0/X", "")?;
//! # drop(chat);
//! # Ok(())
//! # }
//! ```
//!
//! # Receiving reports
//!
//! A [`Receiver`] verifies the [`Signatures`] of a request, calls your function to parse the body into a
//! [`Report`](saga_core::operator::Report), and forwards that to the run that sent the effect. Call
//! [`Receiver::receive`] from any web framework, or enable the `axum` feature and mount `Receiver::route`.
//!
//! [Standard Webhooks]: https://www.standardwebhooks.com

mod adyen;
mod backoff;
mod format;
mod in_flight;
mod message;
mod receiver;
#[cfg(feature = "axum")]
mod route;
mod scheme;
mod signature;
mod signature_error;

pub use format::Format;
pub use receiver::{LARGEST_BODY, Receipt, Receiver};
pub use scheme::Signatures;
pub use signature::{TOLERANCE, verify};
pub use signature_error::SignatureError;

use backoff::Backoff;
use format::{Post, Recipient};
use in_flight::InFlight;
use saga_core::{Incident, IncidentNotifier, Notice, Notifier, NotifyError, Resolution};
use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use ureq::Agent;
use ureq::http::Uri;
use ureq::tls::{RootCerts, TlsConfig};

/// The timeout of one HTTP request. The engine applies a separate timeout, `Settings::notify_within`.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);

/// An error from configuring a webhook, or from [`verify`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum WebhookError {
    /// The URL is invalid, or uses plain HTTP for a remote host.
    #[error("the URL of a webhook must start with https://; http:// is allowed only for localhost")]
    Address,
    /// The URL does not end with an ntfy topic.
    #[error(
        "the URL must end with the name of a topic, as in https://ntfy.sh/my-topic: 1 to 64 letters, digits, `-` and \
         `_`"
    )]
    Topic,
    /// The format name is unknown.
    #[error("the format of a webhook must be one of standard, slack, teams, pagerduty, jira and ntfy")]
    Format,
    /// The secret is not a valid Standard Webhooks secret.
    #[error(
        "the secret of a webhook must be 16 to 64 bytes in Base64 (24 or more are recommended), with or without the \
         prefix `whsec_`"
    )]
    Secret,
    /// The secret does not have the form that the service requires. The text describes that form.
    #[error("the secret of this webhook {0}")]
    Key(&'static str),
    /// The signature does not match the message and the secret.
    #[error("the signature does not match this message and this secret")]
    Signature,
    /// The message's timestamp is outside the [`TOLERANCE`].
    #[error("the timestamp of the message is more than 5 minutes in the past or in the future")]
    Time,
    /// TLS cannot be set up, because the application has not chosen a provider for rustls.
    #[error("{0}")]
    Tls(String),
}

/// A notifier that posts each notice to a URL.
///
/// If the endpoint responds with `Retry-After`, no request is sent until then, or for 24 hours if that is sooner.
/// After `410 Gone`, this webhook and its clones stop sending. The engine keeps the pending notices in both cases.
/// After a `410`, they wait until a worker starts with a working URL.
///
/// Requests honour `ALL_PROXY`, `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, and bypass the proxy for loopback hosts.
///
/// Workers close a PagerDuty or Jira alert when its review or incident ends, even after a crash or a purge. If you
/// replace an integration key, close the alerts of the old one by hand.
///
/// Opsgenie accepts [`Format::Jira`] at `https://api.opsgenie.com/v2/alerts`, until it shuts down in April 2027.
///
/// # Priorities
///
/// A review with the reason `answer_wanted` only asks a person for input, so it has a lower priority:
///
/// | format | `answer_wanted` | anything else |
/// | --- | --- | --- |
/// | `pagerduty` | `info` | `error` |
/// | `jira` | `P5` | `P3` |
/// | `ntfy` | 3 | 4 |
#[derive(Clone)]
pub struct Webhook {
    url: Arc<str>,
    recipient: Arc<Recipient>,
    backoff: Arc<Backoff>,
    in_flight: Arc<InFlight>,
    agent: Agent,
}

impl fmt::Debug for Webhook {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The URL may contain a token.
        f.write_str("Webhook")
    }
}

impl Webhook {
    /// Creates a notifier that posts to `url` in [`Format::Standard`], signed with `secret`.
    ///
    /// # Errors
    /// Returns [`WebhookError::Address`] or [`WebhookError::Secret`] if the URL or the secret is invalid.
    pub fn new(url: &str, secret: &str) -> Result<Webhook, WebhookError> {
        Webhook::with_format(Format::Standard, url, secret)
    }

    /// Creates a notifier for a specific service. [`Format`] lists the URL and the secret that each one needs. Pass an
    /// empty secret if it needs none.
    ///
    /// # Errors
    /// Returns an error if the URL or the secret is invalid for the format, or if rustls has no provider.
    pub fn with_format(format: Format, url: &str, secret: &str) -> Result<Webhook, WebhookError> {
        let address: Uri = url.parse().map_err(|_| WebhookError::Address)?;
        let is_local = matches!(address.host(), Some("localhost" | "127.0.0.1" | "[::1]"));
        match address.scheme_str() {
            Some("https") => {}
            Some("http") if is_local => {}
            _ => return Err(WebhookError::Address),
        }
        let (recipient, url) = Recipient::new(format, url, secret)?;
        let provider = saga_tls::provider().map_err(|error| WebhookError::Tls(error.to_string()))?;
        let tls = TlsConfig::builder()
            .unversioned_rustls_crypto_provider(provider)
            .root_certs(RootCerts::PlatformVerifier)
            .build();
        let config = Agent::config_builder().tls_config(tls).timeout_global(Some(REQUEST_TIMEOUT)).max_redirects(0);
        let config = if address.host().is_some_and(is_loopback) { config.proxy(None) } else { config };
        // Keep error responses, because their `Retry-After` header is needed.
        let agent = config.http_status_as_error(false).build().into();
        Ok(Webhook {
            url: url.into(),
            recipient: Arc::new(recipient),
            backoff: Arc::default(),
            in_flight: Arc::default(),
            agent,
        })
    }

    async fn close_alert(&self, key: &str) -> Result<(), NotifyError> {
        let Some((url, post)) = self.recipient.resolve(&self.url, key) else { return Ok(()) };
        if self.in_flight.contains(key) {
            return Err("the request that raises this alert is still in flight".into());
        }
        self.send(url.into(), post, None).await
    }

    /// Posts a request. `guard` lives as long as the request does, even if this future is dropped.
    async fn send(&self, url: Arc<str>, post: Post, guard: Option<Arc<str>>) -> Result<(), NotifyError> {
        if let Some(reason) = self.backoff.refusal() {
            return Err(reason.into());
        }
        let agent = self.agent.clone();
        let Post { body, headers } = post;
        let posting = tokio::task::spawn_blocking(move || {
            let _guard = guard;
            let mut request = agent.post(&*url).header("content-type", "application/json");
            for (name, value) in headers {
                request = request.header(name, value);
            }
            request.send(body)
        });
        // The errors omit the URL, because they are logged and it may contain a token.
        match posting.await? {
            Ok(response) if response.status().is_success() => Ok(()),
            // A redirect is a failure too: it may lead to a login page, and then nobody has seen the notice.
            Ok(response) => {
                let status = response.status();
                let retry_after = response.headers().get("retry-after").and_then(|value| value.to_str().ok());
                self.backoff.record_failure(status.as_u16(), retry_after);
                let hint = if matches!(status.as_u16(), 400..=404) { ": check its URL, secret and format" } else { "" };
                Err(format!("the webhook responded with {status}{hint}").into())
            }
            Err(ureq::Error::Timeout(_)) => Err("the webhook request timed out".into()),
            Err(ureq::Error::Io(error)) => Err(format!("the webhook cannot be reached: {}", error.kind()).into()),
            Err(_) => Err("the webhook cannot be reached".into()),
        }
    }
}

impl Notifier for Webhook {
    async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
        let key = alert_key(&Resolution::of(notice));
        let post =
            self.recipient.post(&message::of_review(notice), &key, signature::epoch_seconds(SystemTime::now()))?;
        self.send(self.url.clone(), post, Some(self.in_flight.begin(&key))).await
    }

    fn resolves(&self) -> bool {
        matches!(*self.recipient, Recipient::PagerDuty { .. } | Recipient::Jira { .. })
    }

    async fn resolve(&self, resolution: &Resolution) -> Result<(), NotifyError> {
        self.close_alert(&alert_key(resolution)).await
    }

    fn to_incident_notifier(&self) -> Option<impl IncidentNotifier + use<>> {
        Some(self.clone())
    }
}

impl IncidentNotifier for Webhook {
    async fn notify_incident(&self, incident: &Incident) -> Result<(), NotifyError> {
        // An incident can have several notices. For PagerDuty and Jira they share one key, so that they update and then
        // close one alert. Other receivers get a new key each time, or they would drop an update as a duplicate.
        let key = match (self.resolves(), incident.ended) {
            (true, Some(_)) => return self.close_alert(&incident.id).await,
            (true, None) => incident.id.clone(),
            (false, _) => format!("{}.{}", incident.id, incident.number),
        };
        let post =
            self.recipient.post(&message::of_incident(incident), &key, signature::epoch_seconds(SystemTime::now()))?;
        self.send(self.url.clone(), post, Some(self.in_flight.begin(&key))).await
    }
}

/// Returns the deduplication ID of a notice, which its retries and its resolution share. Each reminder gets a new ID,
/// because services would otherwise drop it as a duplicate.
fn alert_key(Resolution { run, review, opened, owner, reminder, .. }: &Resolution) -> String {
    let key = format!("{run}.{review}.{}.{:x}", opened.0, digest(owner));
    if *reminder > 0 { format!("{key}.{reminder}") } else { key }
}

fn is_loopback(host: &str) -> bool {
    let address = host.trim_matches(['[', ']']).parse::<IpAddr>();
    host.eq_ignore_ascii_case("localhost") || address.is_ok_and(|address| address.to_canonical().is_loopback())
}

/// Hashes an owner's name for the deduplication ID, with FNV-1a. It does not have to be collision-resistant.
fn digest(text: &str) -> u64 {
    text.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    const SECRET: &str = "whsec_plJ3nmyCDGBKInavdOK15jsl";

    #[test]
    fn an_invalid_url_or_secret_is_rejected() {
        for url in
            ["http://pager.example/x", "ftp://x", "", "http://localhost.example/x", "http://localhost:x@127.0.0.2/"]
        {
            assert_eq!(Webhook::new(url, SECRET).unwrap_err(), WebhookError::Address, "{url}");
        }
        for secret in ["", "secret", "whsec_", "whsec_AAAA", "whpk_plJ3nmyCDGBKInavdOK15jsl"] {
            assert_eq!(Webhook::new("https://pager.example", secret).unwrap_err(), WebhookError::Secret, "{secret}");
        }
    }

    #[test]
    fn each_format_validates_its_url_and_secret() {
        let create = |format: &str, url: &str, secret: &str| {
            let format = format.parse().map_err(|error: WebhookError| error.to_string())?;
            Webhook::with_format(format, url, secret).map(drop).map_err(|error| error.to_string())
        };
        for (format, url, secret, expected) in [
            ("pager", "https://a.example", "", "must be one of standard, slack, teams, pagerduty, jira and ntfy"),
            ("slack", "https://a.example", "xoxb", "must be empty: the URL itself is the secret"),
            ("pagerduty", "https://a.example", " ", "must be the integration key"),
            ("jira", "https://a.example", "a\r\nb", "must be the API key"),
            ("ntfy", "https://a.example", "", "must end with the name of a topic"),
            ("ntfy", "https://a.example/a/b?c", "", "must end with the name of a topic"),
        ] {
            let error = create(format, url, secret).unwrap_err();
            assert!(error.contains(expected), "{format}: {error}");
        }
        for (format, secret) in
            [("Slack ", ""), ("teams", ""), ("pagerduty", "k"), ("jira", "k"), ("ntfy", ""), ("standard", SECRET)]
        {
            assert_eq!(create(format, "https://a.example/a/b", secret), Ok(()), "{format}");
        }
    }
}
