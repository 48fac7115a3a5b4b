//! [`Preset`]: the responses that count as successes at well-known services.

use crate::response::Response;
use http::StatusCode;
use saga_model::contract::Class;
use serde_json::Value;

/// The settings for a service that reports failures with a 2xx status. See
/// [`RemoteBuilder::preset`](crate::RemoteBuilder::preset).
///
/// A preset lists the successes and the final declines of a write. Any other 2xx response, including every 202, is
/// unknown. A lookup returns a payment in any state, so a check must read that state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Preset {
    /// Stripe's API v1. A payment or refund must have `succeeded`, or be in `requires_capture`.
    Stripe,
    /// Payments and their modifications in Adyen's Checkout API. A payment must be `Authorised`, and a modification
    /// `received`. Keys are sent as UUIDs.
    Adyen,
    /// PayPal's Orders and Payments APIs v2. A capture or refund must be `COMPLETED`, and an authorization or a new
    /// order `CREATED`. Keys are sent as UUIDs in `PayPal-Request-Id`.
    ///
    /// The Orders API forgets a key after six hours, so declare `idempotent(key, ttl = "6h")`.
    PayPal,
    /// Any GraphQL API. Every response must have `data` and no `errors`. A mutation's result must not be null or have
    /// `userErrors`.
    GraphQl,
}

/// PayPal's issues, with status 422, that an earlier request of the same call may have caused.
const PAYPAL_CONFLICTS: [&str; 7] = [
    "AUTHORIZATION_ALREADY_CAPTURED",
    "DUPLICATE_INVOICE_ID",
    "ORDER_ALREADY_AUTHORIZED",
    "ORDER_ALREADY_CAPTURED",
    "ORDER_ALREADY_COMPLETED",
    "ORDER_COMPLETION_IN_PROGRESS",
    "PREVIOUS_REQUEST_IN_PROGRESS",
];

impl Preset {
    /// Returns `None` to keep the default, under which a 2xx response is a success.
    pub(crate) fn classify(self, response: &Response, body: &Value, has_effect: bool) -> Option<Class> {
        let status = response.status();
        match self {
            _ if self.is_conflict(body) => Some(Class::Unknown),
            _ if !status.is_success() => None,
            _ if status == StatusCode::ACCEPTED => Some(Class::Unknown),
            Preset::GraphQl => graphql(body, has_effect),
            _ if !has_effect => None,
            Preset::Adyen | Preset::PayPal if status == StatusCode::NO_CONTENT => None,
            Preset::Stripe => stripe(response.last_segment(), body),
            Preset::Adyen => adyen(body),
            Preset::PayPal => paypal(response.last_segment(), body),
        }
    }

    /// Whether the service reports that an earlier request is in progress, or has taken effect.
    pub(crate) fn is_conflict(self, body: &Value) -> bool {
        self == Preset::PayPal && items(&body["details"]).any(|detail| is_in(&detail["issue"], &PAYPAL_CONFLICTS))
    }

    /// Whether a payment can still succeed without any further request. Returns `None` if the body has no state.
    pub(crate) fn is_pending(self, body: &Value) -> Option<bool> {
        match self {
            Preset::Stripe => Some(matches!(body["status"].as_str()?, "processing" | "pending")),
            Preset::Adyen => Some(matches!(body["resultCode"].as_str()?, "Pending" | "Received")),
            Preset::PayPal => {
                paypal_payments(body).chain([body]).filter_map(|part| Some(part["status"].as_str()? == "PENDING")).max()
            }
            Preset::GraphQl => None,
        }
    }

    /// Whether a lookup has found only payments that are not finished.
    pub(crate) fn is_unfinished(self, body: &Value) -> bool {
        match self {
            Preset::Stripe => {
                let states =
                    ["requires_payment_method", "requires_confirmation", "requires_action", "processing", "pending"];
                let is_open = |found: &Value| {
                    is_in(&found["object"], &["payment_intent", "charge", "refund"]) && is_in(&found["status"], &states)
                };
                is_open(body) || is_open(&body["data"][0]) && items(&body["data"]).all(is_open)
            }
            Preset::PayPal => is_in(&body["status"], &["PENDING", "PAYER_ACTION_REQUIRED"]),
            // Adyen's Checkout API reports through webhooks instead of lookups.
            Preset::Adyen | Preset::GraphQl => false,
        }
    }

    /// Whether a 404 or 410 response is the service's own statement that an object does not exist.
    pub(crate) fn is_not_found(self, response: &Response) -> bool {
        let body = response.json::<Value>().unwrap_or_default();
        match self {
            Preset::Stripe => body["error"]["code"] == "resource_missing",
            Preset::PayPal => body["name"] == "RESOURCE_NOT_FOUND",
            Preset::Adyen | Preset::GraphQl => false,
        }
    }
}

fn stripe(action: &str, body: &Value) -> Option<Class> {
    let (successes, declines): (&[_], &[_]) = match (body["object"].as_str(), action) {
        (Some("payment_intent" | "setup_intent" | "refund" | "payout"), "cancel") => (&["canceled"], &[]),
        (Some("payment_intent"), _) => (&["succeeded", "requires_capture"], &["canceled"]),
        (Some("setup_intent" | "charge" | "refund"), _) => (&["succeeded"], &["failed", "canceled"]),
        (Some("payout"), _) => (&["pending", "in_transit", "paid"], &["failed", "canceled"]),
        (Some("invoice"), "pay") => (&["paid"], &[]),
        (Some("subscription"), "subscriptions") => (&["active", "trialing"], &[]),
        (Some(_), _) => return None,
        (None, _) => return Some(Class::Unknown),
    };
    by_state(&body["status"], successes, declines)
}

fn adyen(body: &Value) -> Option<Class> {
    match body.get("resultCode") {
        Some(code) => by_state(code, &["Authorised"], &["Refused", "Cancelled"]),
        None => by_state(&body["status"], &["received"], &[]),
    }
}

fn paypal(action: &str, body: &Value) -> Option<Class> {
    let of_payment = |payment: &Value| {
        by_state(&payment["status"], &["COMPLETED", "CREATED"], &["DECLINED", "DENIED", "FAILED", "CANCELLED"])
    };
    if action == "void" {
        return by_state(&body["status"], &["VOIDED"], &[]);
    }
    if body.get("purchase_units").is_none() {
        return of_payment(body);
    }
    if action == "orders" && body["status"] == "CREATED" {
        return None;
    }
    // The status of an order does not tell whether its payments have succeeded.
    let mut classes = paypal_payments(body).map(of_payment);
    match classes.next() {
        Some(first) if body["status"] == "COMPLETED" && classes.all(|class| class == first) => first,
        _ => Some(Class::Unknown),
    }
}

fn paypal_payments(order: &Value) -> impl Iterator<Item = &Value> {
    let units = items(&order["purchase_units"]);
    units.flat_map(|unit| ["captures", "authorizations"].map(|kind| &unit["payments"][kind])).flat_map(items)
}

fn graphql(body: &Value, has_effect: bool) -> Option<Class> {
    let has_errors = !body["errors"].is_null() && !body["errors"].as_array().is_some_and(Vec::is_empty);
    let is_error = |(name, list): (&String, &Value)| {
        (name == "userErrors" || name.ends_with("UserErrors")) && items(list).next().is_some()
    };
    let has_failed =
        |result: &Value| has_effect && (result.is_null() || result.as_object().into_iter().flatten().any(is_error));
    match body.get("data") {
        Some(Value::Object(results)) if !has_errors && !results.values().any(has_failed) => None,
        // Without `data`, the execution has not begun.
        None if body["errors"][0]["extensions"]["code"] == "THROTTLED" => Some(Class::Transient),
        _ => Some(Class::Unknown),
    }
}

fn by_state(state: &Value, successes: &[&str], declines: &[&str]) -> Option<Class> {
    (!is_in(state, successes)).then(|| if is_in(state, declines) { Class::Refused } else { Class::Unknown })
}

fn is_in(value: &Value, texts: &[&str]) -> bool {
    value.as_str().is_some_and(|text| texts.contains(&text))
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
