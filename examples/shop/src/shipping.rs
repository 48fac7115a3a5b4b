//! The saga of one parcel, and its steps, which call the carrier.

use serde::{Deserialize, Serialize};
use serde_json::json;
use typed_sagas::http::{HttpFailure, InvalidRemote, Remote, Response, segment};
use typed_sagas::prelude::*;
use typed_sagas::{Breaker, CheckResult};

/// The carrier's client.
pub struct Carrier(pub Remote);

impl Carrier {
    /// Creates the client, without connecting.
    pub fn new(url: &str, api_key: &str) -> Result<Carrier, InvalidRemote> {
        Remote::builder(url).header("x-api-key", api_key).not_found(is_own_not_found).build().map(Carrier)
    }
}

/// Recognizes the carrier's own 404 and 410. A proxy can also answer 404, while the carrier restarts.
fn is_own_not_found(response: &Response) -> bool {
    matches!(&response.bytes()[..], b"no such label" | b"no such dispatch" | b"this key was cancelled")
}

/// A shipping label.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Label {
    /// The carrier's tracking number.
    pub id: String,
}

// ANCHOR: shipment
/// Ships one item. If the carrier refuses the parcel, its label is cancelled.
#[saga(version = 1, owner = "warehouse", labels(order_id: String = order_id, item: String = item))]
pub async fn shipment(cx: &mut Saga, order_id: String, item: String) -> Result<Label, StepError<HttpFailure>> {
    let label = buy_label(cx, &order_id, &item).await?;
    Ok(dispatch(cx, label).await?.into_inner())
}
// ANCHOR_END: shipment

// ANCHOR: breaker
pub(crate) const CARRIER: Breaker = Breaker::named("carrier");

/// Buys a label for the parcel.
#[step(
    compensable(undo = cancel_label),
    verifiable(check = find_label, detects_undo),
    provisional,
    idempotent(key),
    link = "https://portal.carrier.example/labels?key={key}",
    breaker = CARRIER
)]
pub async fn buy_label(cx: &StepCx<Carrier>, order_id: &str, item: &str) -> Result<Label, HttpFailure> {
    cx.env().0.post("/labels").json(&json!({ "order_id": order_id, "item": item })).send(cx).await?.json()
}
// ANCHOR_END: breaker

/// Cancels the label. The carrier then also rejects a delayed request with the step's key.
pub async fn cancel_label(cx: &UndoCx<Carrier>) -> Result<(), HttpFailure> {
    cx.env().0.post("/cancellations").json(&json!({ "key": cx.effect_key() })).send(cx).await?;
    Ok(())
}

/// The carrier does not find a cancelled label, so this check also detects the undo.
async fn find_label(cx: &StepCx<Carrier>) -> Result<CheckResult<Label>, HttpFailure> {
    find(cx, format!("/purchases/{}", segment(cx.effect_key()))).await
}

/// Hands the parcel to the carrier. Dispatching a label again changes nothing.
#[step(irreversible, verifiable(check = find_dispatch, detects_undo), idempotent, breaker = CARRIER)]
pub async fn dispatch(cx: &StepCx<Carrier>, label: Done<buy_label>) -> Result<Label, HttpFailure> {
    cx.env().0.post(format!("/labels/{}/dispatch", segment(&label.id))).send(cx).await?.json()
}

async fn find_dispatch(cx: &StepCx<Carrier>, label: Done<buy_label>) -> Result<CheckResult<Label>, HttpFailure> {
    find(cx, format!("/labels/{}/dispatch", segment(&label.id))).await
}

async fn find(cx: &StepCx<Carrier>, path: String) -> Result<CheckResult<Label>, HttpFailure> {
    match cx.env().0.get(path).send_optional(cx).await? {
        Some(response) => Ok(CheckResult::Applied(response.json()?)),
        None => Ok(CheckResult::NotApplied),
    }
}
