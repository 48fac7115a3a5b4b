//! Sends one request for an attempt.
//!
//! A *write* is a request that can change the remote service's state. Any other request is a *lookup*.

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

/// The length of the shortest text that is redacted. A shorter one is too likely to occur in a message by chance.
const MIN_SECRET: usize = 8;

/// The options of one request.
#[derive(Debug, Clone, Default)]
pub(crate) struct Options {
    pub(crate) is_read_only: bool,
    pub(crate) timeout: Option<Duration>,
    pub(crate) item: Option<String>,
}

impl Endpoint {
    /// Sends a request, and logs what its result proves about the attempt's effect. `request` is an error if it could
    /// not be built.
    pub(crate) async fn send(
        &self,
        attempt: AttemptView<'_>,
        request: Result<http::Request<Bytes>, HttpFailure>,
        options: Options,
    ) -> Result<Response, HttpFailure> {
        let has_effect = request.as_ref().is_ok_and(|request| is_write(&attempt, request, &options));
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
        // Complete the request.
        let key_style = self.key_style.for_request(attempt, &request, has_effect, options.item);
        let timeout = context::timeout(attempt).min(options.timeout.unwrap_or(Duration::MAX));
        if has_effect && let Some(problem) = key_style.encoding_problem(attempt, request.headers()) {
            return Err(HttpFailure::invalid_request(problem));
        }
        add_length_of_empty_body(&mut request);
        let secrets = self.secrets(&request);
        if has_effect {
            key_style.add_header(request.headers_mut(), attempt);
        }
        context::add_timeout_and_trace(request.headers_mut(), timeout);
        let uri = request.uri().clone();
        let description = describe(&request);

        // Check its key, and store the key's use for the worker that takes over if this one dies.
        let simulator = intercept::current();
        let outgoing = |request| Outgoing {
            request,
            has_effect,
            key_header: key_style.header.clone(),
            key_origin: key_style.origin,
        };
        let first_use = match key_guards::check(attempt, &request, &key_style, self.preset, has_effect, &description) {
            Ok(first_use) => first_use,
            Err(failure) => {
                if let Some(simulator) = &simulator {
                    simulator.withheld(outgoing(request), &failure);
                }
                return Err(failure);
            }
        };
        if has_effect && let Err(error) = attempt.store_key_forms().await {
            return Err(HttpFailure::not_recorded(&description, error));
        }

        // Send it. A login is told from other lookups only to choose the keys of later writes, which a check or a
        // `read_only` step does not have.
        let is_safe = request.method().is_safe();
        let may_be_login = !has_effect && !attempt.is_lookup();
        let asks_for_token = may_be_login && is_token_request(&request);
        let reply = match simulator {
            Some(simulator) => simulator.send(outgoing(request)),
            None => self.transport.send(request),
        };
        let reply = tokio::time::timeout(timeout, reply).await.unwrap_or(Err(TransportError::TimedOut));
        let grants_token = may_be_login && !asks_for_token && reply.as_ref().is_ok_and(is_token_response);
        let is_login = asks_for_token || grants_token;

        // Classify the reply, and log what the attempt's later requests need to know.
        let result = match reply {
            Ok(response) => {
                if !has_effect {
                    retries::note_lookup(attempt, &description, &response, is_safe, is_login);
                }
                self.classify(attempt, &uri, Response::new(description, response), has_effect, &secrets)
            }
            Err(error) => Err(HttpFailure::of_transport(&description, error).redacted(&secrets)),
        };
        if let Some(first_use) = first_use
            && let Err(failure) = &result
        {
            first_use.note_failure(attempt, failure);
        }
        let mut log = attempt.log().lock();
        log.has_requests = true;
        log.has_non_login_requests |= !is_login;
        result
    }

    /// Returns the query string and the credentials of a request, which a service may quote in its error message.
    fn secrets(&self, request: &http::Request<Bytes>) -> Vec<String> {
        let credentials = request.headers().iter().filter(|(name, _)| self.is_credential(name));
        // The last word is the value without a scheme such as `Bearer`.
        let values = credentials.filter_map(|(_, value)| value.to_str().ok()?.split_whitespace().next_back());
        let texts = request.uri().query().into_iter().chain(values);
        texts.filter(|text| text.len() >= MIN_SECRET).map(Into::into).collect()
    }

    fn is_credential(&self, name: &http::HeaderName) -> bool {
        let is_idempotency_key = Some(name) == self.key_style.header.as_ref();
        !is_idempotency_key && CREDENTIALS.iter().any(|word| name.as_str().contains(word))
    }
}

fn is_write(attempt: &AttemptView<'_>, request: &http::Request<Bytes>, options: &Options) -> bool {
    !options.is_read_only && context::has_effect(attempt, request.method()) && !is_token_request(request)
}

/// hyper omits the length of an empty body, and some servers answer that with 411.
fn add_length_of_empty_body(request: &mut http::Request<Bytes>) {
    if request.body().is_empty() && matches!(*request.method(), Method::POST | Method::PUT | Method::PATCH) {
        request.headers_mut().entry(CONTENT_LENGTH).or_insert(0.into());
    }
}

/// Returns the method, host, port and path, for messages. The rest of the URL may contain secrets.
fn describe(request: &http::Request<Bytes>) -> String {
    let uri = request.uri();
    let address = uri.authority().and_then(|authority| authority.as_str().rsplit('@').next()).unwrap_or_default();
    format!("{} {address}{}", request.method(), uri.path())
}
