//! The ways in which a step can reach the provider.

use super::provider::{Message, Provider};
use axum::Router;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use percent_encoding::percent_decode_str;
use saga_core::http::{HttpFailure, Remote, Response, segment};
use saga_core::{CheckResult, PlainFailure, StepCx, UndoCx};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

const NOT_FOUND: &str = r#"{"code":"no_such_effect"}"#;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum ClientKind {
    Remote,
    /// An SDK that exposes its responses, which the step passes to `HttpFailure::from_response`.
    SdkWithResponses,
    /// An SDK whose errors the step classifies by itself. The engine learns only their class.
    Sdk,
}

impl ClientKind {
    pub(super) const ALL: [ClientKind; 3] = [ClientKind::Remote, ClientKind::SdkWithResponses, ClientKind::Sdk];

    pub(super) fn recognizes_in_progress(self) -> bool {
        self != ClientKind::Sdk
    }
}

/// The connection of one process to the provider.
#[derive(Clone)]
pub(super) struct Connection {
    provider: Provider,
    is_cut: Arc<AtomicBool>,
}

impl Connection {
    pub(super) fn new(provider: Provider) -> Connection {
        Connection { provider, is_cut: Arc::default() }
    }

    /// Lets no further request through.
    pub(super) fn cut(&self) {
        self.is_cut.store(true, Ordering::Relaxed);
    }

    async fn send(&self, message: Message, key: &str) -> (StatusCode, &'static str) {
        if self.is_cut.load(Ordering::Relaxed) {
            return std::future::pending().await;
        }
        let status = self.provider.serve(message, key).await;
        let body = if matches!(status, 404 | 410) { NOT_FOUND } else { "{}" };
        (StatusCode::from_u16(status).unwrap(), body)
    }

    /// Returns the provider's HTTP API.
    fn router(self) -> Router {
        Router::new().fallback(move |method: Method, uri: Uri, headers: HeaderMap| async move {
            let (collection, name) = uri.path()[1..].split_once('/').unwrap();
            let name = percent_decode_str(name).decode_utf8().unwrap().into_owned();
            let key = headers.get("idempotency-key").map_or("", |key| key.to_str().unwrap());
            match method {
                Method::GET => self.send(Message::Check, &name).await,
                Method::DELETE => self.send(Message::Undo, &name).await,
                _ if collection == "keyed" => self.send(Message::KeyedWrite(name), key).await,
                _ => self.send(Message::PlainWrite(name), key).await,
            }
        })
    }
}

/// The environment of the steps.
pub(super) struct Api {
    kind: ClientKind,
    connection: Connection,
    remote: Remote,
}

impl Api {
    pub(super) fn new(kind: ClientKind, connection: Connection) -> Api {
        let remote = Remote::builder("https://provider.test")
            .key_header("Idempotency-Key")
            .not_found(|response: &Response| response.text().is_ok_and(|body| body == NOT_FOUND))
            .service(connection.clone().router());
        Api { kind, connection, remote: remote.build().unwrap() }
    }

    /// Sends a message through the SDK. Returns `false` if the provider has not found the effect.
    async fn call_sdk(&self, message: Message, key: &str) -> Result<bool, PlainFailure> {
        let (status, body) = self.connection.send(message, key).await;
        match status.as_u16() {
            200 => Ok(true),
            404 => Ok(false),
            _ if self.kind == ClientKind::SdkWithResponses => {
                Err(HttpFailure::from_response(status, &HeaderMap::new(), body.as_bytes()).unwrap().into())
            }
            429 => Err(PlainFailure::transient(status.to_string())),
            402 | 410 => Err(PlainFailure::refused(status.to_string())),
            _ => Err(PlainFailure::unknown(status.to_string())),
        }
    }
}

/// Creates an effect through an endpoint that deduplicates by key.
pub(super) async fn send_keyed(cx: &StepCx<Api>, effect: &str) -> Result<(), PlainFailure> {
    let api = cx.env();
    if api.kind == ClientKind::Remote {
        api.remote.post(format!("/keyed/{effect}")).send(cx).await?;
    } else {
        api.call_sdk(Message::KeyedWrite(effect.to_owned()), cx.key()).await?;
    }
    Ok(())
}

/// Creates an effect through an endpoint that does not deduplicate.
pub(super) async fn send_plain(cx: &StepCx<Api>, effect: &str) -> Result<(), PlainFailure> {
    let api = cx.env();
    if api.kind == ClientKind::Remote {
        api.remote.post(format!("/plain/{effect}")).send(cx).await?;
    } else {
        api.call_sdk(Message::PlainWrite(effect.to_owned()), cx.key()).await?;
    }
    Ok(())
}

/// The undo of every step. It succeeds even if the effect does not exist.
pub(super) async fn remove(cx: &UndoCx<Api>) -> Result<(), PlainFailure> {
    let api = cx.env();
    if api.kind == ClientKind::Remote {
        api.remote.delete(format!("/effects/{}", segment(cx.effect_key()))).send_optional(cx).await?;
    } else {
        api.call_sdk(Message::Undo, cx.effect_key()).await?;
    }
    Ok(())
}

/// The check of every step.
pub(super) async fn find(cx: &StepCx<Api>) -> Result<CheckResult<()>, PlainFailure> {
    let api = cx.env();
    let exists = if api.kind == ClientKind::Remote {
        api.remote.get(format!("/effects/{}", segment(cx.effect_key()))).send_optional(cx).await?.is_some()
    } else {
        api.call_sdk(Message::Check, cx.effect_key()).await?
    };
    Ok(if exists { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}
