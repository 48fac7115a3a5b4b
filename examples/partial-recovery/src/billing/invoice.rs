//! Collects one invoice. This is all that its author writes, besides the reader of the provider's webhooks.

use super::provider::Provider;
use crate::outside::Trouble;
use serde::{Deserialize, Serialize};
use typed_sagas::{Made, Saga, Signal, StepCx, StepError, UndoCx, saga, signal, step};

/// What a customer owes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invoice {
    /// Its number.
    pub number: String,
    /// Its sum, in cents.
    pub cents: u64,
    /// Whether the customer has complained about it.
    pub disputed: bool,
}

/// The customer has complained about this invoice. What shall be charged?
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Signal)]
#[signal(ask = "sales", remind = "4h")]
pub enum Verdict {
    /// Charge the whole sum.
    Uphold,
    /// Charge less.
    Reduce {
        /// How many cents are taken off.
        cents: u64,
    },
    /// Charge nothing.
    Waive,
}

// ANCHOR: charge
/// Charges the customer. The provider books each request, so nothing is sent again on a guess. Above 1,000 euros, two people have to agree.
#[step(
    compensable(undo = refund),
    not_idempotent,
    unknown = review,
    worth(amount = cents, currency = "EUR"),
    approval(above = 100_000),
    link = "https://payments.example/charges?key={key}",
    owner = "accounting"
)]
pub async fn charge(cx: &StepCx<Provider>, invoice: &Invoice, cents: u64) -> Result<String, Trouble> {
    // The provider keeps the key with the charge, and names it in its webhooks and statements.
    cx.env().charge(cx.key(), &invoice.number, cents)
}
// ANCHOR_END: charge

/// Pays back what was charged under the key, if anything was.
///
/// # Errors
/// None: the provider is good at this.
pub async fn refund(
    cx: &UndoCx<Provider>,
    _invoice: &Invoice,
    _cents: u64,
    _made: Made<'_, String>,
) -> Result<(), Trouble> {
    cx.env().refund(cx.effect_key());
    Ok(())
}

/// Collects an invoice, and returns the cents that were charged. Sales is asked first if the customer has complained.
#[saga(version = 1, owner = "accounting")]
pub async fn collect(cx: &mut Saga, invoice: Invoice) -> Result<u64, StepError<Trouble>> {
    let mut cents = invoice.cents;
    if invoice.disputed {
        cents = match signal::<Verdict>(cx).forever().await {
            Verdict::Uphold => cents,
            Verdict::Reduce { cents: off } => cents.saturating_sub(off),
            Verdict::Waive => 0,
        };
    }
    if cents > 0 {
        charge(cx, &invoice, cents).await?;
    }
    Ok(cents)
}
