//! Parses the provider's webhooks into reports. Only events with the final outcome of a charge are reported.

use super::invoice::charge;
use axum::Router;
use serde::Deserialize;
use serde_json::Value;
use typed_sagas::operator::{OperatorClient, Report};
use typed_sagas::webhook::{Receiver, Signatures, WebhookError};

// ANCHOR: read
fn read(body: &[u8]) -> serde_json::Result<Option<Report>> {
    let event: Value = serde_json::from_slice(body)?;
    let text = |pointer| String::deserialize(event.pointer(pointer).unwrap_or(&Value::Null));
    // Check the type first, because other events, such as Stripe's thin events, have different fields.
    let outcome = match text("/type")?.as_str() {
        "payment_intent.succeeded" => Outcome::Paid,
        "payment_intent.canceled" => Outcome::Canceled,
        "refund.failed" | "refund.updated" | "charge.refund.updated"
            if matches!(text("/data/object/status")?.as_str(), "failed" | "canceled") =>
        {
            Outcome::NotRefunded
        }
        _ => return Ok(None),
    };
    let (id, second) = (text("/data/object/id")?, u64::deserialize(&event["created"])?);
    // An object without an effect key was not created by this application.
    let Ok(key) = text("/data/object/metadata/effect_key") else { return Ok(None) };
    Ok(Some(match outcome {
        Outcome::Paid => Report::applied::<charge>(key, &id).at_second(second).evidence(text("/id")?),
        Outcome::Canceled => Report::not_applied::<charge>(key).at_second(second).evidence(text("/id")?),
        // The refund failed, so the charge still exists. Stripe sends several events for one failed refund. Using the
        // refund's ID as evidence makes them count as one report.
        Outcome::NotRefunded => {
            let report = Report::applied::<charge>(key, &text("/data/object/payment_intent")?);
            report.at_second(second.saturating_add(1)).evidence(id)
        }
    }))
}

enum Outcome {
    Paid,
    Canceled,
    NotRefunded,
}
// ANCHOR_END: read

/// Returns the routes that the provider calls.
///
/// # Errors
/// Returns an error if the secret is invalid.
// ANCHOR: routes
pub fn routes(client: &OperatorClient, secret: &str) -> Result<Router, WebhookError> {
    let receiver = Receiver::new(client, "payment-provider", Signatures::stripe([secret])?, read);
    Ok(Router::new().route("/webhooks/payments", receiver.route()))
}
// ANCHOR_END: routes
