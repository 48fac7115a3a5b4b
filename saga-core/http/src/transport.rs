//! Transports, which send one request and read its whole response.

use crate::grpc;
use crate::redirect::Watch;
use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper_rustls::HttpsConnectorBuilder;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::{Client, Error as HyperError};
use hyper_util::rt::{TokioExecutor, TokioTimer};
use std::error::Error;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tower_service::Service;

/// The size limit of a response body: 16 MiB.
const MAX_BODY: usize = 16 << 20;

/// Shorter than a step's default timeout, so that a host that does not answer fails as transient and not as unknown.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Shorter than the usual idle timeout of a server. A request on a connection that the server is closing has an unknown
/// outcome.
const IDLE_TIMEOUT: Duration = Duration::from_secs(4);

/// The body of the requests that an [`HttpService`] receives.
pub type Body = Full<Bytes>;

type BoxError = Box<dyn Error + Send + Sync>;

/// The complete response to a request, or the reason why there is none.
pub type Reply = Result<http::Response<Bytes>, TransportError>;

/// A request in flight.
pub type ReplyFuture = Pin<Box<dyn Future<Output = Reply> + Send>>;

/// The reason why a request has no complete response.
#[derive(Debug, Clone)]
pub enum TransportError {
    /// The request was not sent, for this reason.
    NotSent(String),
    /// The response did not arrive in time.
    TimedOut,
    /// The connection failed for this reason, possibly after the request was sent.
    Interrupted(String),
    /// The response's body cannot be read, for this reason.
    Unreadable(String),
}

impl TransportError {
    /// Classifies the error of a client. Only a failure to connect proves that the request was not sent.
    pub(crate) fn of(error: &(dyn Error + 'static)) -> TransportError {
        let is_connect = |cause: &(dyn Error + 'static)| {
            cause.downcast_ref().is_some_and(HyperError::is_connect)
                || cause.downcast_ref::<io::Error>().is_some_and(|io| io.kind() == io::ErrorKind::ConnectionRefused)
        };
        let is_timeout = |cause: &(dyn Error + 'static)| cause.downcast_ref().is_some_and(reqwest::Error::is_timeout);
        if causes(error).any(is_connect) {
            TransportError::NotSent(root_cause(error))
        } else if causes(error).any(is_timeout) {
            TransportError::TimedOut
        } else {
            TransportError::Interrupted(root_cause(error))
        }
    }
}

fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    // The chain may be cyclic.
    std::iter::successors(Some(error), |&error| error.source()).take(32)
}

/// Returns the innermost message. The outer ones say little, and may contain the query string.
pub(crate) fn root_cause(error: &(dyn Error + 'static)) -> String {
    causes(error).last().unwrap_or(error).to_string()
}

/// A `tower::Service` that answers HTTP requests, such as an axum `Router` or a hyper client with middleware.
///
/// It is implemented for every such service that is `Clone`, `Send` and `Sync`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not an HTTP service",
    label = "expected a `tower::Service<http::Request<Body>>` that is `Clone + Send + Sync`",
    note = "an axum `Router` is a service only after `.with_state(..)` has supplied its state"
)]
pub trait HttpService {
    #[doc(hidden)]
    fn into_transport(self) -> Transport;
}

#[diagnostic::do_not_recommend]
impl<S, B> HttpService for S
where
    S: Service<http::Request<Body>, Response = http::Response<B>, Error: Into<BoxError>, Future: Send>,
    S: Clone + Send + Sync + 'static,
    B: http_body::Body<Data: Send, Error: Into<BoxError>> + Send + 'static,
{
    fn into_transport(self) -> Transport {
        Transport(Arc::new(move |request| {
            let mut service = self.clone();
            Box::pin(async move {
                let ready = std::future::poll_fn(|task| service.poll_ready(task).map_err(Into::into)).await;
                ready.map_err(|error: BoxError| TransportError::NotSent(root_cause(&*error)))?;
                let response = service.call(request.map(Full::new)).await;
                collect(response.map_err(|error| TransportError::of(&*error.into()))?).await
            })
        }))
    }
}

/// Reads a whole response.
pub(crate) async fn collect<B: http_body::Body<Error: Into<BoxError>>>(response: http::Response<B>) -> Reply {
    let (mut head, body) = response.into_parts();
    match Limited::new(body, MAX_BODY).collect().await {
        Ok(body) => {
            if let Some(status) = body.trailers().and_then(|trailers| trailers.get(grpc::STATUS)) {
                head.headers.insert(grpc::STATUS, status.clone());
            }
            Ok(http::Response::from_parts(head, body.to_bytes()))
        }
        Err(error) if error.is::<http_body_util::LengthLimitError>() => {
            Err(TransportError::Unreadable(format!("it is larger than {} MiB", MAX_BODY >> 20)))
        }
        Err(error) => Err(TransportError::Unreadable(root_cause(&*error))),
    }
}

/// A type-erased client or service.
#[derive(Clone)]
pub struct Transport(Arc<dyn Fn(http::Request<Bytes>) -> ReplyFuture + Send + Sync>);

impl Transport {
    /// Sends a request.
    pub fn send(&self, request: http::Request<Bytes>) -> ReplyFuture {
        (self.0)(request)
    }

    /// Creates the default transport, which follows no redirects and uses no proxy.
    ///
    /// The client is built on first use: loading certificates is slow, and a simulation creates thousands of
    /// environments that never connect.
    pub(crate) fn direct(is_encrypted: bool) -> Transport {
        let client = OnceLock::new();
        Transport(Arc::new(move |request| match client.get_or_init(|| hyper_client(is_encrypted)) {
            Ok(client) => client.send(request),
            Err(error) => Box::pin(std::future::ready(Err(TransportError::NotSent(format!("TLS: {error}"))))),
        }))
    }

    pub(crate) fn reqwest(client: reqwest::Client) -> Transport {
        Transport(Arc::new(move |mut request| {
            let client = client.clone();
            let watch = Watch::new(&mut request);
            Box::pin(async move {
                let request =
                    reqwest::Request::try_from(request).map_err(|error| TransportError::NotSent(root_cause(&error)))?;
                let is_safe = request.method().is_safe();
                let (response, is_redirected) = watch.execute(&client, request).await;
                if is_redirected && !is_safe {
                    let advice = "the client followed a redirect; build it with `redirect(Policy::none())`";
                    return Err(TransportError::Unreadable(advice.to_owned()));
                }
                let response = response.map_err(|error| TransportError::of(&error.without_url()))?;
                collect(http::Response::from(response)).await
            })
        }))
    }
}

fn hyper_client(is_encrypted: bool) -> io::Result<Transport> {
    let mut tcp = HttpConnector::new();
    tcp.set_connect_timeout(Some(CONNECT_TIMEOUT));
    tcp.set_nodelay(true);
    tcp.enforce_http(!is_encrypted);
    let mut client = Client::builder(TokioExecutor::new());
    client.pool_timer(TokioTimer::new()).pool_idle_timeout(IDLE_TIMEOUT);
    if !is_encrypted {
        return Ok(client.build::<_, Body>(tcp).into_transport());
    }
    let tls = HttpsConnectorBuilder::new().with_provider_and_platform_verifier(saga_tls::provider()?)?;
    Ok(client.build::<_, Body>(tls.https_only().enable_http1().wrap_connector(tcp)).into_transport())
}
