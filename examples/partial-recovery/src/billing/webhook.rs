//! Reads the provider's webhooks. Decides which of its events say something final about a charge.

use super::invoice::charge;
use axum::Router;
use serde::Deserialize;
use typed_sagas::operator::{OperatorClient, Report};
use typed_sagas::webhook::{Receiver, Signatures, WebhookError};

// ANCHOR: read
#[derive(Deserialize)]
struct Event {
    id: String,
    #[serde(rename = "type")]
    kind: String,
    created: u64,
    data: serde_json::Value,
}

fn read(body: &[u8]) -> serde_json::Result<Option<Report>> {
    let event: Event = serde_json::from_slice(body)?;
    let object = &event.data["object"];
    // A charge without our key is not ours.
    let Some(key) = object["metadata"]["effect_key"].as_str() else { return Ok(None) };
    let report = match event.kind.as_str() {
        "charge.succeeded" => Report::applied::<charge>(key, &String::deserialize(&object["id"])?),
        "charge.failed" => Report::not_applied::<charge>(key),
        _ => return Ok(None),
    };
    Ok(Some(report.at_second(event.created).evidence(event.id)))
}
// ANCHOR_END: read

/// The routes that the provider calls.
///
/// # Errors
/// When the secret is none.
// ANCHOR: routes
pub fn routes(client: &OperatorClient, secret: &str) -> Result<Router, WebhookError> {
    let receiver = Receiver::new(client, "payment-provider", Signatures::stripe([secret])?, read);
    Ok(Router::new().route("/webhooks/payments", receiver.route()))
}
// ANCHOR_END: routes
