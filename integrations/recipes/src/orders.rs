//! The saga that the recipes start.

use crate::grpc::reserve;
use serde::{Deserialize, Serialize};
use typed_sagas::{PlainFailure, Saga, saga};

/// An order, as it arrives in a request or a message.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Order {
    /// The ID that the sender chose.
    pub id: String,
    /// The number of items.
    pub quantity: u32,
}

/// Reserves the items of an order, and returns their shelf.
#[saga(version = 1, owner = "shop")]
pub async fn fulfil(cx: &mut Saga, order: Order) -> Result<String, PlainFailure> {
    Ok(reserve(cx, order.quantity).await?.into_inner())
}
