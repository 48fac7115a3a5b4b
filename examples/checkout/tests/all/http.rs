//! A small HTTP client, and a way to wait for a server.

use axum::body::{Body, to_bytes};
use axum::http::request::Builder;
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;
use std::time::Duration;

/// Sends JSON, and returns the response's status and text.
pub(crate) async fn send(request: Builder, json: serde_json::Value) -> (u16, String) {
    let request = request.header("content-type", "application/json").body(Body::from(json.to_string())).unwrap();
    let response = Client::builder(TokioExecutor::new()).build_http().request(request).await.unwrap();
    let status = response.status().as_u16();
    let body = to_bytes(Body::new(response.into_body()), usize::MAX).await.unwrap();
    (status, String::from_utf8(body.into()).unwrap())
}

pub(crate) async fn wait_until(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let poll = async {
        while !holds().await {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(120), poll).await.unwrap_or_else(|_| panic!("expected that {what}"));
}
