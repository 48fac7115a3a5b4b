//! The saga of one parcel, and its steps, which call the carrier.

use serde::{Deserialize, Serialize};
use serde_json::json;
use typed_sagas::http::{HttpFailure, InvalidRemote, Remote, segment};
use typed_sagas::prelude::*;

/// The carrier's client.
pub struct Carrier(pub Remote);

impl Carrier {
    /// Creates the client, without connecting.
    pub fn new(url: &str, api_key: &str) -> Result<Carrier, InvalidRemote> {
        Remote::builder(url).header("x-api-key", api_key).build().map(Carrier)
    }
}

/// A shipping label.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Label {
    /// The carrier's tracking number.
    pub id: String,
}

// ANCHOR: shipment
/// Ships one item. If the carrier refuses the parcel, its label is cancelled.
#[saga(version = 1, owner = "warehouse")]
pub async fn shipment(cx: &mut Saga, order_id: String, item: String) -> Result<Label, StepError<HttpFailure>> {
    let label = buy_label(cx, &order_id, &item).await?;
    Ok(dispatch(cx, label).await?.into_inner())
}
// ANCHOR_END: shipment

/// Buys a label for the parcel.
#[step(compensable(undo = cancel_label), idempotent(key))]
pub async fn buy_label(cx: &StepCx<Carrier>, order_id: &str, item: &str) -> Result<Label, HttpFailure> {
    cx.env().0.post("/labels").json(&json!({ "order_id": order_id, "item": item })).send(cx).await?.json()
}

/// Cancels the label. The carrier then also rejects a delayed request with the step's key.
pub async fn cancel_label(
    cx: &UndoCx<Carrier>,
    _order_id: &str,
    _item: &str,
    _label: Made<'_, Label>,
) -> Result<(), HttpFailure> {
    cx.env().0.post("/cancellations").json(&json!({ "key": cx.effect_key() })).send(cx).await?;
    Ok(())
}

/// Hands the parcel to the carrier. Dispatching a label again changes nothing.
#[step(irreversible, idempotent)]
pub async fn dispatch(cx: &StepCx<Carrier>, label: Done<buy_label>) -> Result<Label, HttpFailure> {
    cx.env().0.post(format!("/labels/{}/dispatch", segment(&label.id))).send(cx).await?.json()
}
