//! Sends one request for an attempt, and classifies the result.

use crate::context::{self, KeyStyle};
use crate::failure::HttpFailure;
use crate::intercept::{self, Outgoing};
use crate::response::Response;
use crate::status;
use crate::transport::{Transport, TransportError};
use bytes::Bytes;
use saga_engine::authoring::AttemptView;
use saga_model::contract::Class;
use saga_model::exchange::Failure;
use std::sync::Arc;
use std::time::Duration;

pub(crate) type Classifier = Arc<dyn Fn(&Response) -> Option<Class> + Send + Sync>;

/// How requests reach one remote service, and how its responses are classified.
#[derive(Clone)]
pub(crate) struct Endpoint {
    pub(crate) transport: Transport,
    pub(crate) key: KeyStyle,
    pub(crate) classifier: Option<Classifier>,
}

/// The options of one request.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Options {
    pub(crate) is_read_only: bool,
    pub(crate) timeout: Option<Duration>,
}

impl Endpoint {
    pub(crate) async fn send(
        &self,
        attempt: AttemptView<'_>,
        request: Result<http::Request<Bytes>, HttpFailure>,
        options: Options,
    ) -> Result<Response, HttpFailure> {
        let has_effect = !options.is_read_only
            && request.as_ref().is_ok_and(|request| context::has_effect(&attempt, request.method()));
        // The request counts as an effect until it has failed without one. This also covers concurrent requests, and
        // requests whose future is dropped.
        if has_effect {
            attempt.add_possible_effect();
        }
        let result = match request {
            Ok(request) => self.exchange(&attempt, request, has_effect, options.timeout).await,
            Err(invalid) => Err(invalid),
        };
        result.map_err(|failure| {
            if has_effect && failure.class() != Class::Unknown {
                attempt.remove_possible_effect();
            }
            if attempt.has_possible_effect() { failure.after_an_effect() } else { failure }
        })
    }

    async fn exchange(
        &self,
        attempt: &AttemptView<'_>,
        mut request: http::Request<Bytes>,
        has_effect: bool,
        timeout: Option<Duration>,
    ) -> Result<Response, HttpFailure> {
        let timeout = context::timeout(attempt).min(timeout.unwrap_or(Duration::MAX));
        context::add_headers(request.headers_mut(), attempt, has_effect.then_some(&self.key), timeout);
        // The query string is left out, because it may contain secrets.
        let uri = request.uri();
        let description = format!("{} {}{}", request.method(), uri.host().unwrap_or_default(), uri.path());
        let reply = match intercept::current() {
            Some(simulator) => simulator.send(Outgoing { request, has_effect, key_header: self.key.header.clone() }),
            None => self.transport.send(request),
        };
        let response = match tokio::time::timeout(timeout, reply).await.unwrap_or(Err(TransportError::TimedOut)) {
            Ok(response) => Response::new(description, response),
            Err(error) => return Err(HttpFailure::of_transport(&description, error)),
        };
        let overridden = self.classifier.as_ref().and_then(|classify| classify(&response));
        match overridden.or_else(|| status::classify(response.status(), response.headers(), response.bytes())) {
            Some(class) => Err(response.to_failure(class)),
            None => Ok(response),
        }
    }
}
