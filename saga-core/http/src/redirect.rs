//! Notices that a reqwest client has followed a redirect.
//!
//! reqwest follows most redirects with a `GET`, whose result says nothing about the write before it. It reports only
//! the final URL, which misses a redirect to the same URL, and a failure to connect after a redirect. But it must keep
//! the body until the first response arrives, in case that is a 307. If it drops the body and still has no result, it
//! has moved on to a `GET`. It need not keep an empty body, but does the same with the header `Content-Length`.

use bytes::Bytes;
use http::header::{CONTENT_LENGTH, HeaderValue};
use std::sync::{Arc, Weak};

/// Keeps the body alive for as long as the client has a handle to it.
struct Owner(Arc<Bytes>);

impl AsRef<[u8]> for Owner {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

/// Observes whether the client still has the body of a request.
pub(crate) struct Watch(Weak<Bytes>);

impl Watch {
    pub(crate) fn new(request: &mut http::Request<Bytes>) -> Watch {
        if request.body().is_empty() && !request.method().is_safe() {
            let (watch, length) = Watch::of(Bytes::from_static(b"0"));
            if let Ok(length) = HeaderValue::from_maybe_shared(length) {
                request.headers_mut().insert(CONTENT_LENGTH, length);
            }
            return watch;
        }
        let (watch, body) = Watch::of(std::mem::take(request.body_mut()));
        *request.body_mut() = body;
        watch
    }

    fn of(bytes: Bytes) -> (Watch, Bytes) {
        let owner = Arc::new(bytes);
        (Watch(Arc::downgrade(&owner)), Bytes::from_owner(Owner(owner)))
    }

    /// Sends the watched request. Also returns whether the client has followed a redirect.
    pub(crate) async fn execute(
        self,
        client: &reqwest::Client,
        request: reqwest::Request,
    ) -> (reqwest::Result<reqwest::Response>, bool) {
        let url = request.url().clone();
        let mut has_dropped_body_early = false;
        let mut pending = std::pin::pin!(client.execute(request));
        let result = std::future::poll_fn(|task| {
            let polled = pending.as_mut().poll(task);
            has_dropped_body_early |= polled.is_pending() && self.0.strong_count() == 0;
            polled
        })
        .await;
        // A client that follows no redirects need not keep the body. Only `Debug` shows its policy.
        let has_moved_on = has_dropped_body_early && !format!("{client:?}").contains("Policy(None)");
        let has_other_url = result.as_ref().is_ok_and(|response| *response.url() != url);
        (result, has_moved_on || has_other_url)
    }
}
