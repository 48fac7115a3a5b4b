//! Sends a request that was built with reqwest.

use crate::context::HttpContext;
use crate::endpoint::Endpoint;
use crate::exchange::Options;
use crate::failure::HttpFailure;
use crate::request::segment_problem;
use crate::response::Response;
use crate::transport::Transport;
use bytes::Bytes;

/// Adds `send_step` to reqwest's `RequestBuilder`, for code that already builds its requests with reqwest.
pub trait SendStep {
    /// Sends the request as [`Request::send`](crate::Request::send) does, also in a simulation.
    ///
    /// It uses the default settings. For a preset, `classify`, `not_found` or `item`, pass your client to
    /// [`RemoteBuilder::client`](crate::RemoteBuilder::client) instead.
    ///
    /// Build the client with `redirect(Policy::none())`. If it follows the redirect of a write, the outcome is unknown.
    ///
    /// # Errors
    /// Fails like [`Request::send`](crate::Request::send), and if the body is a stream or a multipart form.
    fn send_step(self, cx: &impl HttpContext) -> impl Future<Output = Result<Response, HttpFailure>> + Send;
}

impl SendStep for reqwest::RequestBuilder {
    async fn send_step(self, cx: &impl HttpContext) -> Result<Response, HttpFailure> {
        let (client, request) = self.build_split();
        let timeout = request.as_ref().ok().and_then(|request| request.timeout().copied());
        let endpoint = Endpoint::new(Transport::reqwest(client));
        let request = request.map_err(HttpFailure::from).and_then(buffered);
        endpoint.send(cx.attempt_view(), request, Options { timeout, ..Options::default() }).await
    }
}

/// Converts a request whose whole body is in memory.
fn buffered(request: reqwest::Request) -> Result<http::Request<Bytes>, HttpFailure> {
    if let Some(problem) = segment_problem(request.url().path()) {
        return Err(HttpFailure::invalid_request(problem));
    }
    let body = match request.body().map(reqwest::Body::as_bytes) {
        None => Bytes::new(),
        Some(Some(bytes)) => Bytes::copy_from_slice(bytes),
        Some(None) => {
            let problem = "its body is a stream; use `send()` with `http::step_headers(cx)`";
            return Err(HttpFailure::invalid_request(problem));
        }
    };
    Ok(http::Request::<reqwest::Body>::try_from(request)?.map(|_| body))
}
