//! The part in release 1.0, which does not approve the hold.

use crate::error::PaymentError;
use crate::steps::authorize;
use crate::types::FraudCheck;
use typed_sagas::prelude::*;

/// Holds the amount, and waits up to a day for the fraud check. The caller captures or undoes the hold.
#[part(name = "payments.secure")]
pub async fn secure(cx: &mut Saga, order_id: &str, card: &str, cents: i64) -> Result<Done<authorize>, PaymentError> {
    let hold = authorize(cx, order_id, card, cents).await?;
    let Some(FraudCheck { passed: true }) = signal::<FraudCheck>(cx).within(days(1)).await else {
        return Err(PaymentError::NotCleared);
    };
    Ok(hold)
}
