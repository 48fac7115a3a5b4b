//! Takes the webhooks of a provider, and passes what they report on to the runs. Decides which answer makes the provider send a request again. Knows no
//! web framework.

use crate::{SignatureError, Signatures};
use saga_core::ClientError;
use saga_core::operator::{Operator, OperatorClient, Principal, Report, Reported, Role};
use saga_core::store::audit::{Actor, ActorKind};
use std::error::Error;
use std::fmt;
use std::sync::Arc;
use std::time::SystemTime;

/// The largest body that a [`Receiver`] takes unless it is told otherwise: 1 MiB.
pub const LARGEST_BODY: usize = 1 << 20;

type Cause = Box<dyn Error + Send + Sync>;
type Read = dyn Fn(&[u8]) -> Result<Option<Report>, Cause> + Send + Sync;

/// Receives the webhooks of one provider. It checks the signature, has your function read the body, and calls [`Operator::report`]. Cheap to clone.
///
/// It needs no list of the requests that it has seen: a report that the journal has already changes nothing.
#[derive(Clone)]
pub struct Receiver {
    operator: Operator,
    signatures: Signatures,
    read: Arc<Read>,
    pub(crate) largest_body: usize,
}

impl fmt::Debug for Receiver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Receiver").field("provider", &self.provider()).finish_non_exhaustive()
    }
}

/// What became of a request. Answer with its [`status`](Receipt::status), and with its text as the body: the text quotes nothing of the request or the
/// store.
#[derive(Debug)]
#[must_use = "answer the request with its status"]
#[non_exhaustive]
pub enum Receipt {
    /// The report was passed on.
    Reported(Reported),
    /// Your function found no report in the body.
    Ignored,
    /// The request is not proven to be the provider's.
    Unsigned(SignatureError),
    /// The body has more than so many bytes.
    TooLarge(usize),
    /// The request is the provider's, and your function could not read it.
    Unreadable(Cause),
    /// The store does not answer, or the run cannot be read.
    Unavailable(ClientError),
}

impl Receipt {
    /// The HTTP status. Providers repeat a request until it gets a 2xx. So it is 200 whenever a repetition could change nothing, also for a key that no
    /// run has: a run stores its key before it sends it.
    pub fn status(&self) -> u16 {
        match self {
            // A later attempt helps once the program is mended, and a success would lose the report.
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
            Receipt::Reported(Reported::Inconclusive { .. }) => "does not show which attempt failed: the run has it",
            Receipt::Reported(Reported::UnknownKey) => "no run has this key",
            Receipt::Reported(Reported::Refused { .. }) => "the report was refused: the receiver's log says why",
            Receipt::Reported(_) => "taken",
            Receipt::Ignored => "ignored",
            Receipt::Unsigned(error) => return error.fmt(f),
            Receipt::TooLarge(most) => return write!(f, "the body is too large: expected at most {most} bytes"),
            Receipt::Unreadable(_) => "the body cannot be read: the receiver's log says why",
            Receipt::Unavailable(_) => "the report cannot be taken now: send it again later",
        })
    }
}

impl Receiver {
    /// Makes a receiver. `provider` is the name under which its reports stand in journals and audit records. If the engines have a codec, `client` needs
    /// it too.
    ///
    /// `read` gets only bodies with a good signature. It returns `None` for an event that says nothing final about an effect.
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

    /// Sets the largest body, in bytes. The default is [`LARGEST_BODY`].
    #[must_use]
    pub fn largest_body(self, bytes: usize) -> Receiver {
        Receiver { largest_body: bytes, ..self }
    }

    /// Takes one request. `header` returns the value of a header, whose name it gets in lower case. `body` must be the bytes as they arrived; have your
    /// server stop reading at the largest body. A status of 200 means that the report is durable.
    pub async fn receive<'a>(&self, header: impl Fn(&str) -> Option<&'a str>, body: &[u8]) -> Receipt {
        let receipt = match self.report_in(header, body) {
            Ok(report) => self.operator.report(report).await.map_or_else(Receipt::Unavailable, Receipt::Reported),
            Err(receipt) => *receipt,
        };
        self.logged(receipt)
    }

    fn report_in<'a>(&self, header: impl Fn(&str) -> Option<&'a str>, body: &[u8]) -> Result<Report, Box<Receipt>> {
        if body.len() > self.largest_body {
            return Err(Receipt::TooLarge(self.largest_body).into());
        }
        self.signatures.check(header, body, SystemTime::now()).map_err(Receipt::Unsigned)?;
        Ok((self.read)(body).map_err(Receipt::Unreadable)?.ok_or(Receipt::Ignored)?)
    }

    /// Requests without a good signature go to the log alone: anybody can send them, and audit records stay for good.
    pub(crate) fn logged(&self, receipt: Receipt) -> Receipt {
        let provider = self.provider();
        match &receipt {
            Receipt::Reported(Reported::Refused { why }) => tracing::error!(provider, why, "a report was refused"),
            Receipt::Unreadable(error) => tracing::error!(provider, %error, "the body of a webhook cannot be read"),
            Receipt::Unavailable(error) => tracing::warn!(provider, %error, "a report cannot be taken now"),
            Receipt::Unsigned(_) | Receipt::TooLarge(_) => tracing::warn!(provider, %receipt, "a webhook was refused"),
            Receipt::Reported(_) | Receipt::Ignored => tracing::debug!(provider, %receipt, "a webhook was received"),
        }
        receipt
    }

    fn provider(&self) -> &str {
        &self.operator.who().actor.id
    }
}
