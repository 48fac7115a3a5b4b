//! The services that the book's snippets call. They look like the SDKs of a shop's vendors, and share one [`Mock`].

use crate::{ApiError, Mock};
use serde::{Deserialize, Serialize};

/// The environment of the snippets. Clones share their state.
///
/// Each method of a service is one operation of the mock, under the method's name.
#[derive(Debug, Clone)]
pub struct Shop {
    /// The payment provider.
    pub payments: Payments,
    /// The stock keeper.
    pub warehouse: Warehouse,
    /// The parcel service.
    pub carrier: Carrier,
    /// The email service.
    pub mail: Mail,
    /// Scripts failures of all four services, and records their requests.
    pub mock: Mock,
}

impl Default for Shop {
    fn default() -> Shop {
        let mock = Mock::default();
        Shop {
            payments: Payments(mock.clone()),
            warehouse: Warehouse(mock.clone()),
            carrier: Carrier(mock.clone()),
            mail: Mail(mock.clone()),
            mock,
        }
    }
}

/// The provider's ID for a payment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PaymentId(pub u64);

/// The warehouse's ID for a reservation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReservationId(pub u64);

/// The carrier's number for a parcel.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrackingNumber(pub u64);

/// A payment provider that deduplicates requests by key.
#[derive(Debug, Clone)]
pub struct Payments(Mock);

impl Payments {
    /// Charges the customer for an order.
    pub async fn charge(&self, key: &str, order: &str, cents: u64) -> Result<PaymentId, ApiError> {
        self.0.post("charge", key, &format!("{cents} cents for {order}")).await.map(PaymentId)
    }

    /// Returns the payment that was made under this key, if there is one.
    pub async fn find_payment(&self, key: &str) -> Result<Option<PaymentId>, ApiError> {
        Ok(self.0.find("find_payment", key).await?.map(PaymentId))
    }

    /// Pays a payment back. The refund is an effect of its own, under its own key.
    pub async fn refund(&self, key: &str, payment: &PaymentId) -> Result<(), ApiError> {
        self.0.post("refund", key, &format!("payment {}", payment.0)).await.map(drop)
    }

    /// Cancels the payment that was made under this key. Succeeds if there is none.
    pub async fn cancel_payment(&self, key: &str) -> Result<(), ApiError> {
        self.0.revert("cancel_payment", key).await
    }
}

/// A warehouse that deduplicates requests by key.
#[derive(Debug, Clone)]
pub struct Warehouse(Mock);

impl Warehouse {
    /// Holds one unit of an item.
    pub async fn reserve(&self, key: &str, item: &str) -> Result<ReservationId, ApiError> {
        self.0.post("reserve", key, item).await.map(ReservationId)
    }

    /// Releases the reservation that was made under this key. Succeeds if there is none.
    pub async fn release(&self, key: &str) -> Result<(), ApiError> {
        self.0.revert("release", key).await
    }

    /// Returns the price of an item in cents. Changes nothing.
    pub async fn price(&self, item: &str) -> Result<u64, ApiError> {
        self.0.query("price").await?;
        Ok(if item == "piano" { 250_000 } else { 1_500 })
    }
}

/// A parcel service that deduplicates requests by key.
#[derive(Debug, Clone)]
pub struct Carrier(Mock);

impl Carrier {
    /// Buys a shipping label.
    pub async fn buy_label(&self, key: &str, order: &str) -> Result<TrackingNumber, ApiError> {
        self.0.post("buy_label", key, order).await.map(TrackingNumber)
    }

    /// Cancels the label that was bought under this key. Succeeds if there is none.
    pub async fn cancel_label(&self, key: &str) -> Result<(), ApiError> {
        self.0.revert("cancel_label", key).await
    }

    /// Hands an order's parcel to the carrier, which cannot be taken back.
    pub async fn ship(&self, key: &str, order: &str) -> Result<TrackingNumber, ApiError> {
        self.0.post("ship", key, order).await.map(TrackingNumber)
    }

    /// Returns the parcel that was shipped under this key, if there is one.
    pub async fn find_shipment(&self, key: &str) -> Result<Option<TrackingNumber>, ApiError> {
        Ok(self.0.find("find_shipment", key).await?.map(TrackingNumber))
    }
}

/// An email service. It has no keys, so each request sends an email.
#[derive(Debug, Clone)]
pub struct Mail(Mock);

impl Mail {
    /// Sends an email.
    pub async fn send(&self, to: &str, text: &str) -> Result<(), ApiError> {
        let key = format!("mail {}", self.0.sent().len());
        self.0.post("send", &key, &format!("to {to}: {text}")).await.map(drop)
    }
}
