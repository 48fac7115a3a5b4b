//! Receives a provider's webhooks and forwards their reports to the runs, independently of any web framework.

use crate::{SignatureError, Signatures};
use saga_core::ClientError;
use saga_core::operator::{Operator, OperatorClient, Principal, Report, Reported, Role};
use saga_core::store::audit::{Actor, ActorKind};
use std::error::Error;
use std::fmt;
use std::sync::Arc;
use std::time::SystemTime;

/// The default limit on the size of a request body for a [`Receiver`]: 1 MiB.
pub const LARGEST_BODY: usize = 1 << 20;

type Cause = Box<dyn Error + Send + Sync>;
type Parse = dyn Fn(&[u8]) -> Result<Option<Report>, Cause> + Send + Sync;

/// Receives the webhooks of one provider.
///
/// It verifies the signature, parses the body with your function, and calls [`Operator::report`]. Cloning is cheap.
///
/// Deliveries need no deduplication: a report that is already in the journal changes nothing.
///
/// With axum, mount `Receiver::route`. With another framework, enable the feature `webhook`, and call
/// [`Receiver::receive`] with the headers and the raw body. TLS, timeouts and rate limiting are left to your server or
/// proxy. With shards, create the client from `stores.view()`.
///
/// If a request has several events, or you must look something up to build the report, call [`Signatures::check`] and
/// [`Operator::report`] yourself.
///
/// # Responses
///
/// Providers retry until they get a 2xx status.
///
/// | status | cause |
/// | --- | --- |
/// | 200 | the report is durable, the event was ignored, or its idempotency key is unknown |
/// | 400 | the signature is missing, wrong or too old. Check the secret and the clock |
/// | 413 | the body is [too large](Receiver::largest_body) |
/// | 500 | your parser failed, or the report was rejected, for example because the client lacks the codec. See the log |
/// | 503 | the store is unavailable, or the run cannot be read |
///
/// If an effect is reported as applied, and its run exists but has not made that call, the response is 200 and a review
/// opens with the code `unknown_call`.
#[derive(Clone)]
pub struct Receiver {
    operator: Operator,
    signatures: Signatures,
    read: Arc<Parse>,
    pub(crate) largest_body: usize,
}

impl fmt::Debug for Receiver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Receiver").field("provider", &self.provider()).finish_non_exhaustive()
    }
}

/// The result of handling a request.
///
/// Respond with its [`status`](Receipt::status), and with its `Display` text as the body. That text reveals nothing
/// from the request or the store.
#[derive(Debug)]
#[must_use = "respond to the request with its status"]
#[non_exhaustive]
pub enum Receipt {
    /// The report was forwarded, with this result.
    Reported(Reported),
    /// Your function found no report in the body.
    Ignored,
    /// The signature could not be verified.
    Unsigned(SignatureError),
    /// The body exceeds this limit, in bytes.
    TooLarge(usize),
    /// The signature is valid, but your function failed to parse the body.
    Unreadable(Cause),
    /// The store is unavailable, or the run cannot be read.
    Unavailable(ClientError),
}

impl Receipt {
    /// Returns the HTTP status to respond with.
    ///
    /// Providers retry a request until it gets a 2xx status. A verified request therefore gets 200 if a retry would not
    /// help. That includes an unknown key: a run stores its key before sending it, so the key cannot appear later.
    pub fn status(&self) -> u16 {
        match self {
            // Request a retry, which succeeds once the application is fixed. A 2xx would lose the report.
            Receipt::Reported(Reported::Refused { .. }) | Receipt::Unreadable(_) => 500,
            Receipt::Reported(_) | Receipt::Ignored => 200,
            Receipt::Unsigned(_) => 400,
            Receipt::TooLarge(_) => 413,
            Receipt::Unavailable(_) => 503,
        }
    }
}

impl fmt::Display for Receipt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Receipt::Reported(Reported::Agrees) => "agrees with the journal",
            Receipt::Reported(Reported::Settles { .. }) => "settles an open step",
            Receipt::Reported(Reported::Contradicts { .. }) => "contradicts the journal: a review has it",
            Receipt::Reported(Reported::Inconclusive { .. }) => "does not show which attempt failed: sent to the run",
            Receipt::Reported(Reported::UnknownKey) => "no run has this key",
            Receipt::Reported(Reported::Refused { .. }) => "the report was refused: see the receiver's log",
            Receipt::Reported(_) => "accepted",
            Receipt::Ignored => "ignored",
            Receipt::Unsigned(error) => return error.fmt(f),
            Receipt::TooLarge(limit) => return write!(f, "the body is too large: expected at most {limit} bytes"),
            Receipt::Unreadable(_) => "the body cannot be read: the receiver's log says why",
            Receipt::Unavailable(_) => "the report cannot be taken now: send it again later",
        })
    }
}

impl Receiver {
    /// Creates a receiver.
    ///
    /// `provider` is the name that journals and audit records show for its reports. If the engines use a codec,
    /// `client` needs the same one.
    ///
    /// `read` parses a body whose signature is valid. It returns `None` for an event that does not report the final
    /// outcome of an effect.
    pub fn new<E: Into<Box<dyn Error + Send + Sync>>>(
        client: &OperatorClient,
        provider: &str,
        signatures: Signatures,
        read: impl Fn(&[u8]) -> Result<Option<Report>, E> + Send + Sync + 'static,
    ) -> Receiver {
        let actor = Actor { id: provider.to_owned(), name: provider.to_owned(), kind: ActorKind::Key };
        let principal = Principal { actor, role: Role::Operator, payloads: false, origin: "webhook".to_owned() };
        let read = Arc::new(move |body: &[u8]| read(body).map_err(Into::into));
        Receiver { operator: client.operator(principal), signatures, read, largest_body: LARGEST_BODY }
    }

    /// Sets the limit on the size of a request body, in bytes. The default is [`LARGEST_BODY`].
    #[must_use]
    pub fn largest_body(self, bytes: usize) -> Receiver {
        Receiver { largest_body: bytes, ..self }
    }

    /// Handles one request. A status of 200 means that the report is durable, or that there was nothing to record.
    ///
    /// `header` looks up a header by its lower-case name. `body` must be the raw bytes as they arrived. Configure your
    /// server to stop reading at the size limit.
    pub async fn receive<'a>(&self, header: impl Fn(&str) -> Option<&'a str>, body: &[u8]) -> Receipt {
        let receipt = match self.verify_and_parse(header, body) {
            Ok(report) => self.operator.report(report).await.map_or_else(Receipt::Unavailable, Receipt::Reported),
            Err(receipt) => *receipt,
        };
        self.log(receipt)
    }

    fn verify_and_parse<'a>(
        &self,
        header: impl Fn(&str) -> Option<&'a str>,
        body: &[u8],
    ) -> Result<Report, Box<Receipt>> {
        if body.len() > self.largest_body {
            return Err(Receipt::TooLarge(self.largest_body).into());
        }
        self.signatures.check(header, body, SystemTime::now()).map_err(Receipt::Unsigned)?;
        match (self.read)(body) {
            Ok(Some(report)) => Ok(report),
            Ok(None) => Err(Receipt::Ignored.into()),
            Err(error) => Err(Receipt::Unreadable(error).into()),
        }
    }

    /// Logs a receipt. Unsigned requests are not audited, because anyone can send them and audit records are permanent.
    pub(crate) fn log(&self, receipt: Receipt) -> Receipt {
        let provider = self.provider();
        match &receipt {
            Receipt::Reported(Reported::Refused { why }) => tracing::error!(provider, why, "a report was refused"),
            Receipt::Unreadable(error) => tracing::error!(provider, %error, "the body of a webhook cannot be read"),
            Receipt::Unavailable(error) => tracing::warn!(provider, %error, "a report cannot be recorded now"),
            Receipt::Unsigned(_) | Receipt::TooLarge(_) => tracing::warn!(provider, %receipt, "a webhook was rejected"),
            Receipt::Reported(_) | Receipt::Ignored => tracing::debug!(provider, %receipt, "a webhook was received"),
        }
        receipt
    }

    fn provider(&self) -> &str {
        &self.operator.principal().actor.id
    }
}
