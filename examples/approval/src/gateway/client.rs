//! The gateway's HTTP client. Its errors distinguish a request that was never sent from one whose outcome is unknown.
//!
//! Each call opens its own connection. With a pool, the server may already have closed the connection, and the client
//! could not tell whether the request was sent. The client never retries; that is the engine's job.

use super::error::GatewayError;
use super::faults::{Fault, FaultCount, FaultCounts, FaultList};
use super::wire::{DOWN, KEY_HEADER, Ledger, Lookup, Problem, Publish, Release, Released, Reserve};
use crate::model::{Publication, Slot, Submission};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::http::request::Builder;
use hyper::{Method, Request, StatusCode, Uri, header};
use hyper_util::rt::TokioIo;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout_at};

/// The maximum size of a reply.
const MAX_REPLY_BYTES: usize = 64 << 20;

/// The default timeout of a call.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

/// A client for the gateway.
#[derive(Debug, Clone)]
pub struct Gateway {
    authority: String,
    timeout: Duration,
}

/// The error for an invalid gateway address.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not a gateway address: expected a URL such as `http://127.0.0.1:4000`")]
pub struct AddressError(String);

impl Gateway {
    /// Creates a client for an address such as `http://127.0.0.1:4000`. Does not connect.
    ///
    /// # Errors
    /// Returns an error unless the address has the scheme `http`, a port and no path.
    pub fn at(address: &str) -> Result<Gateway, AddressError> {
        let uri: Uri = address.trim().parse().map_err(|_| AddressError(address.to_owned()))?;
        let is_plain = uri.scheme_str() == Some("http") && uri.path() == "/" && uri.query().is_none();
        match uri.authority() {
            Some(authority) if is_plain && authority.port_u16().is_some() && !authority.as_str().contains('@') => {
                Ok(Gateway { authority: authority.as_str().to_owned(), timeout: DEFAULT_TIMEOUT })
            }
            _ => Err(AddressError(address.to_owned())),
        }
    }

    /// Sets the timeout of each call. The default is 10 seconds.
    #[must_use]
    pub fn with_timeout(self, timeout: Duration) -> Gateway {
        Gateway { timeout, ..self }
    }

    /// Reserves a slot for a submission.
    ///
    /// # Errors
    /// See [`GatewayError`]. Refused with `no_slot` if all slots are held, and with `released` if the reservation for
    /// this key has been released.
    pub async fn reserve(&self, key: &str, submission: &Submission) -> Result<Slot, GatewayError> {
        self.change("/reserve", key, &Reserve { submission: submission.clone() }).await
    }

    /// Publishes a submission, which consumes its slot.
    ///
    /// # Errors
    /// See [`GatewayError`]. Refused with `no_reservation` if the slot is not held, and with `other_submission` if it
    /// is held for another submission.
    pub async fn publish(&self, key: &str, slot: &Slot, submission: &Submission) -> Result<Publication, GatewayError> {
        self.change("/publish", key, &Publish { slot: slot.clone(), submission: submission.clone() }).await
    }

    /// Releases the slot that was reserved with `reserve_key`. Does not revoke a publication.
    ///
    /// This is safe to call if nothing was reserved. The gateway then refuses any later reserve request with that key.
    ///
    /// # Errors
    /// See [`GatewayError`].
    pub async fn release(&self, key: &str, reserve_key: &str, submission: &Submission) -> Result<(), GatewayError> {
        let request = Release { reserve_key: reserve_key.to_owned(), submission: submission.clone() };
        let _: Released = self.change("/release", key, &request).await?;
        Ok(())
    }

    /// Looks up the publication with this idempotency key.
    ///
    /// # Errors
    /// See [`GatewayError`].
    pub async fn find_publication(&self, key: &str) -> Result<Lookup, GatewayError> {
        self.get(&format!("/publications/by-key/{}", percent_encoded(key))).await
    }

    /// Returns the gateway's whole ledger.
    ///
    /// # Errors
    /// See [`GatewayError`].
    pub async fn ledger(&self) -> Result<Ledger, GatewayError> {
        self.get("/ledger").await
    }

    /// Returns the configured faults and their counters.
    ///
    /// # Errors
    /// See [`GatewayError`].
    pub async fn faults(&self) -> Result<Vec<FaultCount>, GatewayError> {
        let FaultCounts { faults } = self.get("/faults").await?;
        Ok(faults)
    }

    /// Replaces all faults. An empty slice clears them.
    ///
    /// # Errors
    /// See [`GatewayError`]. Refused with `bad_request` if a fault is invalid.
    pub async fn set_faults(&self, faults: &[Fault]) -> Result<Vec<FaultCount>, GatewayError> {
        let list = FaultList { faults: faults.to_vec() };
        let FaultCounts { faults } = self.send(self.request(Method::POST, "/faults"), &list).await?;
        Ok(faults)
    }

    async fn change<T: DeserializeOwned>(
        &self,
        path: &str,
        key: &str,
        body: &impl Serialize,
    ) -> Result<T, GatewayError> {
        self.send(self.request(Method::POST, path).header(KEY_HEADER, key), body).await
    }

    async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, GatewayError> {
        self.exchange(self.request(Method::GET, path).body(Full::default()).map_err(not_sent)?).await
    }

    fn request(&self, method: Method, path: &str) -> Builder {
        Request::builder().method(method).uri(path).header(header::HOST, &self.authority)
    }

    async fn send<T: DeserializeOwned>(&self, request: Builder, body: &impl Serialize) -> Result<T, GatewayError> {
        let body = serde_json::to_vec(body).map_err(not_sent)?;
        let request = request.header(header::CONTENT_TYPE, "application/json").body(Full::new(Bytes::from(body)));
        self.exchange(request.map_err(not_sent)?).await
    }

    async fn exchange<T: DeserializeOwned>(&self, request: Request<Full<Bytes>>) -> Result<T, GatewayError> {
        let deadline = Instant::now() + self.timeout;
        let timed_out = || GatewayError::ReplyLost { message: format!("timed out after {:?}", self.timeout) };
        let stream = timeout_at(deadline, TcpStream::connect(&self.authority))
            .await
            .map_err(|_| unreachable(format!("no connection within {:?}", self.timeout)))?
            .map_err(|error| unreachable(error.to_string()))?;
        let (mut sender, connection) =
            http1::handshake(TokioIo::new(stream)).await.map_err(|error| unreachable(error.to_string()))?;
        // The task ends when `sender` is dropped. Its errors also surface through the pending request.
        tokio::spawn(connection);
        let response = match timeout_at(deadline, sender.try_send_request(request)).await.map_err(|_| timed_out())? {
            Ok(response) => response,
            Err(mut failed) => {
                // hyper returns the request only if none of it was written.
                let was_sent = failed.take_message().is_none();
                let message = with_causes(&failed.into_error());
                return Err(if was_sent { GatewayError::ReplyLost { message } } else { unreachable(message) });
            }
        };
        let status = response.status();
        let body = timeout_at(deadline, Limited::new(response.into_body(), MAX_REPLY_BYTES).collect())
            .await
            .map_err(|_| timed_out())?
            .map_err(|error| GatewayError::ReplyLost { message: error.to_string() })?;
        classify_reply(status, &body.to_bytes())
    }
}

/// Classifies a reply. Only the gateway's own error bodies prove that nothing was applied: a bare 503 may come from a
/// proxy that has forwarded the request.
fn classify_reply<T: DeserializeOwned>(status: StatusCode, body: &[u8]) -> Result<T, GatewayError> {
    let unexpected = |message: String| GatewayError::Unexpected { status: status.as_u16(), message };
    if status == StatusCode::OK {
        return serde_json::from_slice(body).map_err(|error| unexpected(error.to_string()));
    }
    let Problem { code, message, reference } =
        serde_json::from_slice(body).map_err(|error| unexpected(format!("invalid error body: {error}")))?;
    Err(match status {
        StatusCode::SERVICE_UNAVAILABLE if code == DOWN => GatewayError::Down { message },
        StatusCode::BAD_REQUEST | StatusCode::CONFLICT => GatewayError::Refused { code, message, reference },
        StatusCode::UNPROCESSABLE_ENTITY => GatewayError::KeyReused { message, reference },
        _ => unexpected(format!("{code}: {message}")),
    })
}

fn unreachable(message: String) -> GatewayError {
    GatewayError::Unreachable { message }
}

/// A request that cannot be encoded will fail the same way on a retry, so it counts as refused.
fn not_sent(error: impl std::fmt::Display) -> GatewayError {
    GatewayError::Refused {
        code: "not_sent".to_owned(),
        message: format!("the request cannot be sent: {error}"),
        reference: None,
    }
}

fn with_causes(error: &dyn std::error::Error) -> String {
    match error.source() {
        Some(cause) => format!("{error}: {cause}"),
        None => error.to_string(),
    }
}

fn percent_encoded(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            out.push(char::from(byte));
        } else {
            out.push_str(&format!("%{byte:02X}"));
        }
    }
    out
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "test code")]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_a_scheme_a_host_and_a_port() {
        assert!(Gateway::at("http://127.0.0.1:4000").is_ok());
        assert!(Gateway::at("http://127.0.0.1:4000/\n").is_ok());
        for text in
            ["", "127.0.0.1:4000", "https://127.0.0.1:4000", "http://127.0.0.1", "http://127.0.0.1:1/x", "http://a@b:1"]
        {
            assert_eq!(Gateway::at(text).unwrap_err(), AddressError(text.to_owned()));
        }
    }

    #[test]
    fn only_gateway_error_bodies_prove_that_nothing_was_applied() {
        let class = |status: u16, body: &str| {
            classify_reply::<Released>(StatusCode::from_u16(status).unwrap(), body.as_bytes()).unwrap_err()
        };
        let problem = |code: &str| format!(r#"{{"code": "{code}", "message": "m"}}"#);
        assert!(matches!(class(503, &problem(DOWN)), GatewayError::Down { .. }));
        assert!(matches!(class(503, &problem("other")), GatewayError::Unexpected { status: 503, .. }));
        assert!(matches!(class(503, "<html>"), GatewayError::Unexpected { status: 503, .. }));
        assert!(matches!(class(409, "{}"), GatewayError::Unexpected { status: 409, .. }));
        assert!(matches!(class(404, &problem("no_such_route")), GatewayError::Unexpected { status: 404, .. }));
        assert!(matches!(class(500, &problem("ledger")), GatewayError::Unexpected { status: 500, .. }));
        assert!(matches!(class(200, "{}"), GatewayError::Unexpected { status: 200, .. }));
    }

    #[test]
    fn keys_are_percent_encoded_in_paths() {
        assert_eq!(percent_encoded("a:1/b c%?#~"), "a%3A1%2Fb%20c%25%3F%23~");
    }
}
