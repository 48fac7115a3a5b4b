//! The gateway's accept loop, which simulates a lost reply by closing the connection.
//!
//! It replaces `axum::serve`, which always sends the response of a route.

use super::service::Lost;
use axum::Router;
use axum::extract::Request;
use axum::http::Response;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use std::time::Duration;
use tokio::net::TcpListener;

/// The pause after a failed `accept` (for example, when no file descriptors are left), to avoid a busy loop.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);

/// The error that makes hyper close a connection without a reply.
#[derive(Debug, thiserror::Error)]
#[error("the reply was dropped by an injected fault")]
struct ReplyWithheld;

/// Serves until the process ends.
pub async fn serve(listener: TcpListener, router: Router) {
    let service = TowerToHyperService::new(router);
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_BACKOFF).await;
            continue;
        };
        let service = service.clone();
        let handler = service_fn(move |request: Request<Incoming>| {
            let service = service.clone();
            async move {
                let Ok(response) = service.call(request).await;
                if response.extensions().get::<Lost>().is_some() {
                    Err(ReplyWithheld)
                } else {
                    Ok::<Response<_>, _>(response)
                }
            }
        });
        // Connection errors are ignored, because the client sees them too.
        tokio::spawn(http1::Builder::new().timer(TokioTimer::new()).serve_connection(TokioIo::new(stream), handler));
    }
}
