//! The hook through which the simulator receives a step's requests in place of the network.

use crate::failure::HttpFailure;
pub use crate::keys::KeyOrigin;
use crate::transport::ReplyFuture;
use bytes::Bytes;
use http::HeaderName;
use std::sync::Arc;

tokio::task_local! {
    static INTERCEPTOR: Arc<dyn Interceptor>;
}

/// A request that is about to be sent.
#[derive(Debug, Clone)]
pub struct Outgoing {
    /// The request, with all its headers.
    pub request: http::Request<Bytes>,
    /// Whether the request can change the remote service's state.
    pub has_effect: bool,
    /// The header from which the remote service reads the idempotency key.
    pub key_header: Option<HeaderName>,
    /// The source of that key.
    pub key_origin: KeyOrigin,
}

/// A replacement for all transports.
pub trait Interceptor: Send + Sync {
    /// Answers a request.
    fn send(self: Arc<Self>, outgoing: Outgoing) -> ReplyFuture;

    /// Learns of a request that the client does not send because of its key.
    fn withheld(&self, _outgoing: Outgoing, _failure: &HttpFailure) {}
}

/// Passes all requests of `attempt` to `interceptor`.
pub fn scope<F: Future>(interceptor: Arc<dyn Interceptor>, attempt: F) -> impl Future<Output = F::Output> {
    INTERCEPTOR.scope(interceptor, attempt)
}

pub(crate) fn current() -> Option<Arc<dyn Interceptor>> {
    INTERCEPTOR.try_with(Arc::clone).ok()
}
