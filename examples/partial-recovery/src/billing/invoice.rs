//! The saga that collects an invoice. Together with the webhook parser, this is all the code that an application needs.

use super::provider::Provider;
use crate::services::ServiceError;
use serde::{Deserialize, Serialize};
use typed_sagas::{Saga, Signal, StepCx, StepError, StepOutput, UndoCx, saga, signal, step};

/// An amount that a customer owes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invoice {
    /// The invoice number.
    pub number: String,
    /// The amount, in cents.
    pub cents: u64,
    /// Whether the customer has complained about it.
    pub disputed: bool,
}

/// The customer has complained about this invoice. How much should be charged?
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Signal)]
#[signal(ask = "sales", remind = "4h")]
pub enum Verdict {
    /// Charge the full amount.
    Uphold,
    /// Charge less.
    Reduce {
        /// How many cents are taken off.
        cents: u64,
    },
    /// Charge nothing.
    Waive,
}

/// Charges the customer. The provider does not deduplicate requests, so an unknown outcome is never retried. For a
/// charge above 1,000 euros, a second operator must approve the first operator's decision.
#[step(
    compensable(undo = refund),
    not_idempotent,
    unknown = review,
    timeout = "3s", // short for the demo: the undo of an unanswered charge waits this long
    once(payment = invoice.number),
    amount(value = cents, currency = "EUR"),
    approval(above = 100_000),
    link = "https://payments.example/charges?key={key}",
    owner = "accounting"
)]
pub async fn charge(cx: &StepCx<Provider>, invoice: &Invoice, cents: u64) -> Result<String, ServiceError> {
    // The provider stores the key with the charge, and includes it in its webhooks and statements.
    cx.env().charge(cx.key(), &invoice.number, cents)
}

/// Refunds whatever was charged under the key, which may be nothing.
///
/// # Errors
/// Never fails, because the simulated provider always refunds.
pub async fn refund(
    cx: &UndoCx<Provider>,
    _invoice: &Invoice,
    _cents: u64,
    _made: StepOutput<'_, String>,
) -> Result<(), ServiceError> {
    cx.env().refund(cx.effect_key());
    Ok(())
}

/// Collects an invoice, and returns the cents that were charged. For a disputed invoice, asks the sales team first.
#[saga(version = 1, owner = "accounting")]
pub async fn collect(cx: &mut Saga, invoice: Invoice) -> Result<u64, StepError<ServiceError>> {
    let mut cents = invoice.cents;
    if invoice.disputed {
        cents = match signal::<Verdict>(cx).forever().await {
            Verdict::Uphold => cents,
            Verdict::Reduce { cents: reduction } => cents.saturating_sub(reduction),
            Verdict::Waive => 0,
        };
    }
    if cents > 0 {
        charge(cx, &invoice, cents).await?;
    }
    Ok(cents)
}
