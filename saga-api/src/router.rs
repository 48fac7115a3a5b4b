//! The router, with authentication and rate limiting.

use crate::limits::{DEFAULT_RATE, MAX_CONCURRENT};
use crate::operation::json;
use crate::problem::{Kind, Problem};
use crate::{handlers, large_integers, openapi};
use axum::extract::{OriginalUri, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use governor::clock::Clock;
use governor::{DefaultKeyedRateLimiter, Quota, RateLimiter};
use saga_core::operator::{Identity, Operator, OperatorClient};
use saga_operator::json::Integers;
use std::collections::HashMap;
use std::fmt;
use std::num::NonZeroU32;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The number of principals above which idle ones are forgotten by the rate limiter.
const MAX_TRACKED: usize = 10_000;

type Identify = dyn Fn(&Parts) -> Option<Identity> + Send + Sync;

/// The HTTP API of a store, as an [`axum`] router to mount in your own server.
#[derive(Clone)]
pub struct Api {
    client: OperatorClient,
    identify: Arc<Identify>,
    rate: NonZeroU32,
}

impl fmt::Debug for Api {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Api").field("rate", &self.rate).finish_non_exhaustive()
    }
}

/// Admits requests: it identifies the caller, and limits its rate and its requests in progress.
struct Gate {
    api: Api,
    limiter: DefaultKeyedRateLimiter<String>,
    /// One permit for each request that a principal may have in progress. Most of those wait for a run.
    slots: Mutex<HashMap<String, Arc<Semaphore>>>,
}

impl Api {
    /// Creates an API.
    ///
    /// `identify` returns the caller of a request, with its role and its access. If it returns `None`, the response is
    /// a 401. It is called for every request, so revoking a token takes effect immediately.
    pub fn new(client: OperatorClient, identify: impl Fn(&Parts) -> Option<Identity> + Send + Sync + 'static) -> Api {
        Api { client, identify: Arc::new(identify), rate: DEFAULT_RATE }
    }

    /// Sets the number of requests per second that each principal may send to this router. Twice as many may arrive at
    /// once. The default is 100.
    #[must_use]
    pub fn rate_limit(self, per_second: NonZeroU32) -> Api {
        Api { rate: per_second, ..self }
    }

    /// Returns the router. Its paths start with `/v1`, and it can be nested under any path.
    pub fn router(self) -> Router {
        let rate = self.rate;
        let document =
            async move |Extension(operator): Extension<Operator>, OriginalUri(uri): OriginalUri, headers: HeaderMap| {
                let base = uri.path().strip_suffix(openapi::PATH).unwrap_or_default();
                let mut document = openapi::document(&operator, base, rate).await?;
                if large_integers::notation(&headers)? == Integers::Quoted {
                    large_integers::allow_strings(&mut document);
                }
                // The limits in a schema must stay numbers.
                Ok::<_, Problem>(json(&document, Integers::Plain))
            };
        let quota = Quota::per_second(rate).allow_burst(rate.saturating_add(rate.get()));
        let gate = Arc::new(Gate { api: self, limiter: RateLimiter::keyed(quota), slots: Mutex::default() });
        let mut router = Router::new();
        for operation in handlers::operations() {
            router = router.route(operation.path, operation.route);
        }
        router
            .route(openapi::PATH, get(document))
            .fallback(async || Problem::new(Kind::NOT_FOUND, format!("there is no such path: see {}", openapi::PATH)))
            .method_not_allowed_fallback(async || Problem::new(Kind::WRONG_METHOD, "see the `Allow` header"))
            .layer(from_fn_with_state(gate, admit))
    }
}

/// Returns the token in the header `Authorization: Bearer <token>`.
pub fn bearer_token(request: &Parts) -> Option<&str> {
    let (scheme, token) = request.headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    if scheme.eq_ignore_ascii_case("bearer") { Some(token.trim()) } else { None }
}

/// Identifies the caller, applies its rate limit, and adds its [`Operator`] to the request.
async fn admit(State(gate): State<Arc<Gate>>, request: Request, next: Next) -> Response {
    let (mut parts, body) = request.into_parts();
    let mut response = match gate.operator(&parts) {
        // The slot is held until the handler has returned.
        Ok((operator, _slot)) => {
            parts.extensions.insert(operator);
            next.run(Request::from_parts(parts, body)).await
        }
        Err(rejection) => *rejection,
    };
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response.headers_mut().insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    response
}

impl Gate {
    fn operator(&self, request: &Parts) -> Result<(Operator, OwnedSemaphorePermit), Box<Response>> {
        let Some(identity) = (self.api.identify)(request) else {
            let problem =
                Problem::new(Kind::UNAUTHENTICATED, "expected `Authorization: Bearer <token>` with a valid token");
            return Err(Box::new(([(header::WWW_AUTHENTICATE, "Bearer")], problem).into_response()));
        };
        let mut slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
        if self.limiter.len() > MAX_TRACKED {
            slots.retain(|_, slots| slots.available_permits() < MAX_CONCURRENT);
            self.limiter.retain_recent();
        }
        if let Err(refused) = self.limiter.check_key(&identity.principal.actor.id) {
            let seconds = refused.wait_time_from(self.limiter.clock().now()).as_secs() + 1;
            let problem =
                Problem::new(Kind::RATE_LIMITED, format!("the limit is {} requests per second", self.api.rate));
            return Err(Box::new(([(header::RETRY_AFTER, seconds.to_string())], problem).into_response()));
        }
        let semaphore =
            slots.entry(identity.principal.actor.id.clone()).or_insert_with(|| Semaphore::new(MAX_CONCURRENT).into());
        let Ok(slot) = semaphore.clone().try_acquire_owned() else {
            let problem =
                Problem::new(Kind::RATE_LIMITED, format!("the limit is {MAX_CONCURRENT} requests in progress"));
            return Err(Box::new(([(header::RETRY_AFTER, "1")], problem).into_response()));
        };
        drop(slots);
        let integers = large_integers::notation(&request.headers).map_err(IntoResponse::into_response)?;
        Ok((self.api.client.clone().with_integers(integers).operator_for(identity), slot))
    }
}
