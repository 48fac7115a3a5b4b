//! [`Preset`]: what the responses of well-known services mean.
//!
//! Each payment provider has one function, `state`, which judges the response to a write and that to a lookup alike.

mod adyen;
mod graphql;
mod json;
mod paypal;
mod stripe;

use crate::response::Response;
use http::{Method, StatusCode, Uri};
use saga_engine::authoring::PaymentState;
use saga_model::contract::Class;
use saga_model::key::Operation;
use serde_json::Value;
use std::time::Duration;

/// The settings for a service that reports failures with a 2xx status. See
/// [`RemoteBuilder::preset`](crate::RemoteBuilder::preset).
///
/// A preset lists the successes and the final declines of a write. Any other 2xx response, including every 202, is
/// unknown. So if a step only prepares a payment that the customer finishes, give it a remote without a preset.
///
/// The presets for Stripe and PayPal recognize their service's own ["not found"](crate::RemoteBuilder::not_found).
/// Those for Adyen and GraphQL trust no 404 or 410.
///
/// # Checks
///
/// A lookup returns a payment in any state, so a check should read that state. The payment presets also judge it, as if
/// it were the response to the step's write, and correct the check's result:
///
/// | the check returns | the payment | result |
/// | --- | --- | --- |
/// | `Applied` | would be a success | `Applied` |
/// | `Applied` | would be refused, like all others that the check has read | `NotApplied` |
/// | `Applied` | is in any other state | `Pending` |
/// | `NotApplied` | is still being processed, and the step does not cancel it | `Pending` |
///
/// The payment is the last one that the check has read. Payments that contain the step's key, or that were requested by
/// it, take precedence over others. Of a list, the most successful one counts.
///
/// `canceled` is a success for a step that cancels, and a decline for one that pays. If no write of the step through a
/// preset is recorded, `Applied` therefore becomes `Pending` instead of `NotApplied`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Preset {
    /// [Stripe's API v1](https://docs.stripe.com/api/idempotent_requests). These responses to a write are successes:
    ///
    /// - an intent, a charge or a refund that has `succeeded`, and a payment in `requires_capture`;
    /// - a `pending` refund, unless it waits for funds in your account;
    /// - `canceled`, after `/cancel`;
    /// - a payout that is under way or paid;
    /// - a `paid` invoice, after `/pay`;
    /// - a new subscription that is `active` or `trialing`;
    /// - any other object, such as a customer.
    ///
    /// Otherwise, `failed` and `canceled` are refusals.
    ///
    /// Stripe replays a stored 500 for each retry, so give a payment a check. "HTTP steps" in the book shows one.
    ///
    /// Stripe's Search can be an hour behind, so a result without the step's key proves nothing. If a check concludes
    /// `NotApplied` from it, or an undo that nothing is left to do, the attempt fails as unknown. In the step's first
    /// hour, that failure does not count against the retry policy. Stripe's lists have no such delay.
    Stripe,
    /// [Adyen's Checkout API](https://docs.adyen.com/online-payments/payment-result-codes). Keys are sent as UUIDs.
    ///
    /// A payment must be `Authorised`, and a modification `received` or `authorised`. The other successes are a new or
    /// cancelled order, a new payment link, a `completed` donation, and status 204. `Refused`, `refused` and
    /// `Cancelled` are refusals.
    ///
    /// A modification that was `received` can still fail, which Adyen reports only by webhook.
    Adyen,
    /// [PayPal's Orders and Payments APIs v2](https://github.com/paypal/paypal-rest-api-specifications). Keys are sent
    /// as UUIDs in `PayPal-Request-Id`.
    ///
    /// Each capture or refund must be `COMPLETED`, and an authorization or a new order `CREATED`. The other successes
    /// are a refund that waits for an eCheck, `VOIDED` after `/void`, and status 204. `DECLINED`, `DENIED`, `FAILED`
    /// and `CANCELLED` are refusals.
    ///
    /// The Orders API keeps a key for six hours, so that is the default `ttl` of its requests.
    PayPal,
    /// A GraphQL API. Every response must have `data` and no `errors`. A mutation's result must not be null or `false`,
    /// and must have no `errors`, `userErrors` or `..UserErrors`. An error with the code `THROTTLED` is transient.
    ///
    /// A query is a `POST` too, so mark a step's queries with [`read_only`](crate::Request::read_only).
    ///
    /// Any other form of failure needs [`classify`](crate::RemoteBuilder::classify): an error type in a union, a field
    /// such as `success: false`, or errors deeper in the result. This client recognizes an error type in a union:
    ///
    #[doc = include_str!("../docs/graphql.md")]
    GraphQl,
}

/// The objects in the response to a lookup.
pub(crate) enum Found<'a> {
    One(&'a Value),
    List(&'a [Value]),
    /// The matches in an index that can be this far behind the writes.
    Search(&'a [Value], Duration),
}

impl<'a> Found<'a> {
    pub(crate) fn objects(&self) -> &'a [Value] {
        match *self {
            Found::One(object) => std::slice::from_ref(object),
            Found::List(objects) | Found::Search(objects, _) => objects,
        }
    }
}

impl Preset {
    /// Returns `None` to keep the default, under which a 2xx response is a success. `write` is `None` for a lookup.
    pub(crate) fn classify(self, status: StatusCode, body: &Value, write: Option<Operation>) -> Option<Class> {
        if self.is_conflict(body) || status == StatusCode::ACCEPTED {
            return Some(Class::Unknown);
        }
        if !status.is_success() {
            return None;
        }
        if self == Preset::GraphQl {
            return graphql::classify(body, write.is_some());
        }
        // A lookup succeeds whatever the state of the payment that it returns.
        let operation = write?;
        match self.state(operation, body) {
            Some(PaymentState::Succeeded) => None,
            Some(PaymentState::Declined) => Some(Class::Refused),
            Some(PaymentState::Unfinished) => Some(Class::Unknown),
            // A customer, for example, has no state that could fail.
            None if self == Preset::Stripe && body["object"].is_string() => None,
            None if self != Preset::Stripe && status == StatusCode::NO_CONTENT => None,
            None => Some(Class::Unknown),
        }
    }

    /// Returns what a write to this URL does.
    pub(crate) fn operation(self, uri: &Uri) -> Operation {
        let last_segment = uri.path().trim_end_matches('/').rsplit('/').next().unwrap_or_default();
        match (self, last_segment) {
            (Preset::Stripe | Preset::Adyen, "cancel") | (Preset::PayPal, "void") => Operation::Cancel,
            (Preset::Stripe, "pay") | (Preset::Adyen, "payments" | "details") => Operation::Pay,
            (Preset::Stripe, "subscriptions") | (Preset::Adyen, "paymentLinks") | (Preset::PayPal, "orders") => {
                Operation::Create
            }
            (Preset::PayPal, "refund") => Operation::Refund,
            _ => Operation::Other,
        }
    }

    /// Returns how far `object` shows the operation to have got, or `None` if it has no such state.
    pub(crate) fn state(self, operation: Operation, object: &Value) -> Option<PaymentState> {
        match self {
            Preset::Stripe => stripe::state(operation, object),
            Preset::Adyen => adyen::state(operation, object),
            Preset::PayPal => paypal::state(operation, object),
            Preset::GraphQl => None,
        }
    }

    /// Whether a payment can still succeed without any further request. Returns `None` if the body has no state.
    pub(crate) fn is_pending(self, body: &Value) -> Option<bool> {
        match self {
            Preset::Stripe => stripe::is_pending(body),
            Preset::Adyen => adyen::is_pending(body),
            Preset::PayPal => paypal::is_pending(body),
            Preset::GraphQl => None,
        }
    }

    /// Returns the objects in the response to a lookup.
    pub(crate) fn found(self, body: &Value) -> Found<'_> {
        match (self, body["data"].as_array()) {
            (Preset::Stripe, Some(objects)) if body["object"] == "search_result" => {
                Found::Search(objects, stripe::SEARCH_LAG)
            }
            (Preset::Stripe, Some(objects)) => Found::List(objects),
            _ => Found::One(body),
        }
    }

    /// Returns how long the service keeps the key of a write, if that is shorter than the default `ttl`.
    pub(crate) fn key_ttl(self, method: &Method, uri: &Uri) -> Option<Duration> {
        let is_order = method == Method::POST && uri.path().split('/').any(|segment| segment == "orders");
        if self == Preset::PayPal && is_order { Some(paypal::ORDERS_KEY_TTL) } else { None }
    }

    /// Whether the service reports that an earlier request is in progress, or has taken effect.
    pub(crate) fn is_conflict(self, body: &Value) -> bool {
        self == Preset::PayPal && paypal::is_conflict(body)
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
