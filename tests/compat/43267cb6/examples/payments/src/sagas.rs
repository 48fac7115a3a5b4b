//! The saga of a whole payment, and its registration.

use crate::client::Payments;
use crate::error::PaymentError;
use crate::parts::secure;
use crate::steps::capture;
use crate::types::Payment;
use typed_sagas::prelude::*;
// ANCHOR: saga
use typed_sagas::{Provides, Registrar};

/// Takes a payment once it has passed the fraud check.
#[saga(name = "payments.payment", version = 1, owner = "payments", parts(secure))]
pub async fn payment(cx: &mut Saga, order_id: String, card: String, cents: i64) -> Result<Payment, PaymentError> {
    let hold = secure(cx, &order_id, &card, cents).await?;
    Ok(capture(cx, hold).await?.into_inner())
}

/// Registers this library's sagas with an engine's builder, a simulation or a lock file.
pub fn register<P: Provides<Payments>, B: Registrar<P>>(builder: B) -> B {
    builder.saga_with_children::<payment>()
}
// ANCHOR_END: saga
