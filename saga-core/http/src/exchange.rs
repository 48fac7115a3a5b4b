//! Sends one request for an attempt.

use crate::context;
use crate::endpoint::Endpoint;
use crate::failure::HttpFailure;
use crate::intercept::{self, Outgoing};
use crate::oauth::{is_token_request, is_token_response};
use crate::response::Response;
use crate::transport::TransportError;
use crate::{evidence, key_guards, retries};
use bytes::Bytes;
use http::Method;
use http::header::CONTENT_LENGTH;
use saga_engine::authoring::AttemptView;
use std::time::Duration;

/// The words that mark a header's name as that of a credential.
const CREDENTIALS: [&str; 5] = ["auth", "cookie", "key", "secret", "token"];

/// A shorter text is too likely to occur in a message by chance.
const MIN_SECRET: usize = 8;

/// The options of one request.
#[derive(Debug, Clone, Default)]
pub(crate) struct Options {
    pub(crate) is_read_only: bool,
    pub(crate) timeout: Option<Duration>,
    pub(crate) item: Option<String>,
}

impl Endpoint {
    pub(crate) async fn send(
        &self,
        attempt: AttemptView<'_>,
        request: Result<http::Request<Bytes>, HttpFailure>,
        options: Options,
    ) -> Result<Response, HttpFailure> {
        let has_effect = !options.is_read_only
            && request
                .as_ref()
                .is_ok_and(|request| context::has_effect(&attempt, request.method()) && !is_token_request(request));
        if has_effect {
            evidence::begin_write(&attempt, options.item.is_some());
        }
        let result = match request {
            Ok(request) => self.exchange(&attempt, request, has_effect, options).await,
            Err(invalid) => Err(invalid),
        };
        evidence::finish(&attempt, has_effect, result)
    }

    async fn exchange(
        &self,
        attempt: &AttemptView<'_>,
        mut request: http::Request<Bytes>,
        has_effect: bool,
        options: Options,
    ) -> Result<Response, HttpFailure> {
        let key = self.key.of(attempt, &request, has_effect, options.item);
        let timeout = context::timeout(attempt).min(options.timeout.unwrap_or(Duration::MAX));
        if has_effect && let Some(problem) = self.key.problem(attempt, request.headers()) {
            return Err(HttpFailure::invalid_request(problem));
        }
        // hyper omits the length of an empty body, and some servers answer that with 411.
        if request.body().is_empty() && matches!(*request.method(), Method::POST | Method::PUT | Method::PATCH) {
            request.headers_mut().entry(CONTENT_LENGTH).or_insert(0.into());
        }
        let secrets = self.secrets(&request);
        let simulator = intercept::current();
        let outgoing =
            |request| Outgoing { request, has_effect, key_header: self.key.header.clone(), key_origin: key.origin };
        context::add_headers(request.headers_mut(), attempt, has_effect.then_some(&key), timeout);
        // The query string is left out, because it may contain secrets.
        let uri = request.uri().clone();
        let description = format!("{} {}{}", request.method(), address(&uri), uri.path());
        let claim = key_guards::check(attempt, &request, &key, self.preset, has_effect, &description).inspect_err(
            |failure| {
                simulator.iter().for_each(|simulator| simulator.withheld(outgoing(request.clone()), failure));
            },
        )?;
        // A login matters only to later writes, which a check or a `read_only` step does not have.
        let may_be_login = !has_effect && !attempt.is_lookup();
        let (is_safe, asks_for_token) = (request.method().is_safe(), may_be_login && is_token_request(&request));
        if has_effect && let Err(error) = attempt.store_key_forms().await {
            return Err(HttpFailure::not_recorded(&description, error));
        }
        let reply = match simulator {
            Some(simulator) => simulator.send(outgoing(request)),
            None => self.transport.send(request),
        };
        let reply = tokio::time::timeout(timeout, reply).await.unwrap_or(Err(TransportError::TimedOut));
        let is_login = asks_for_token || may_be_login && reply.as_ref().is_ok_and(is_token_response);
        let result = match reply {
            Ok(response) => {
                if !has_effect {
                    retries::note_lookup(attempt, is_safe, &description, (!is_login).then_some(&response));
                }
                self.classify(attempt, &uri, Response::new(description, response), has_effect, &secrets)
            }
            Err(error) => Err(HttpFailure::of_transport(&description, error).redacted(&secrets)),
        };
        if let (Some(claim), Err(failure)) = (claim, &result) {
            claim.fail(attempt, failure);
        }
        let mut log = attempt.log().lock();
        log.has_requests = true;
        log.has_more_than_logins |= !is_login;
        result
    }

    /// Returns the query string and the credentials of a request, which a service may quote in its error message.
    fn secrets(&self, request: &http::Request<Bytes>) -> Vec<String> {
        let credentials = request.headers().iter().filter(|(name, _)| {
            Some(*name) != self.key.header.as_ref() && CREDENTIALS.iter().any(|word| name.as_str().contains(word))
        });
        // The last word is the value without a scheme such as `Bearer`.
        let values = credentials.filter_map(|(_, value)| value.to_str().ok()?.split_whitespace().next_back());
        request
            .uri()
            .query()
            .into_iter()
            .chain(values)
            .filter(|text| text.len() >= MIN_SECRET)
            .map(Into::into)
            .collect()
    }
}

/// Returns the host and the port, without credentials.
fn address(uri: &http::Uri) -> &str {
    uri.authority().and_then(|authority| authority.as_str().rsplit('@').next()).unwrap_or_default()
}
