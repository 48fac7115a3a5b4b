//! Signals that ask a person, and steps with an amount, a link and a limit.

use saga_tests::prelude::*;
use typed_sagas::{Limit, SagaType, Step};

// ANCHOR: accepted
/// May this be paid?
#[derive(Serialize, Deserialize, Signal)]
#[signal(ask = "finance", remind = "4h", approval = "two")]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// Pay it.
    Approve,
    Reject {
        /// What the customer is told.
        #[serde(rename = "tag")]
        reason: String,
    },
}

#[derive(Serialize, Deserialize)]
pub struct Cart {
    shop: String,
    prices: Vec<u64>,
    currency: String,
}

pub const BANK: Limit = Limit::named("bank").max_concurrent(10).rate(100, seconds(1));

#[step(
    compensable(undo = credit),
    idempotent,
    amount(value = cart.prices.iter().sum::<u64>(), currency = cart.currency),
    limit = BANK
)]
pub async fn invoice(_cx: &StepCx<Gateway>, cart: &Cart) -> Result<usize, Refused> {
    Ok(cart.prices.len())
}

#[step(
    compensable(undo = unseat),
    idempotent,
    amount(value = names.len(), currency = "seats"),
    link = "https://hall.example?key={key}"
)]
pub async fn seat(_cx: &StepCx<Gateway>, _slot: &Done<reserve>, names: &[String]) -> Result<usize, Refused> {
    Ok(names.len())
}

#[step(irreversible, idempotent, amount(value = *held, currency = currency), approval(above = 100_000), limit = BANK)]
pub async fn capture(_cx: &StepCx<Gateway>, held: Done<reserve>, currency: &str) -> Result<String, Refused> {
    Ok(format!("{} {currency}", *held))
}

#[saga(version = 1, owner = "me", exclusive(account = (&cart.shop, customer)))]
pub async fn order(cx: &mut Saga, customer: u64, cart: Cart) -> Result<(), Refusal> {
    let held = reserve(cx, customer).await?;
    let Some(Verdict::Approve) = signal::<Verdict>(cx).within(days(3)).await else { return Err(Refusal::No) };
    capture(cx, held, &cart.currency).await?;
    Ok(())
}
// ANCHOR_END: accepted

#[test]
fn a_signal_form_has_its_owner_and_doc_comments() {
    let form = Verdict::FORM;
    assert_eq!((form.ask, form.remind, form.two_people), (Some("finance"), Some(seconds(4 * 3600)), true));
    assert_eq!(
        form.docs,
        [
            ("", "May this be paid?"),
            ("Approve", "Pay it."),
            ("Reject", ""),
            ("Reject.tag", "What the customer is told.")
        ]
    );
}

#[test]
fn steps_and_sagas_expose_their_declared_properties() {
    let extras = [invoice::EXTRAS, seat::EXTRAS, capture::EXTRAS].map(Option::unwrap);
    assert_eq!(extras.map(|extras| extras.limit), [Some(BANK), None, Some(BANK)]);
    assert_eq!(extras.map(|extras| extras.two_people_above), [None, None, Some(100_000)]);
    assert_eq!(extras.map(|extras| extras.link), [None, Some("https://hall.example?key={key}"), None]);
    assert_eq!([invoice::CONTRACT.two_people, capture::CONTRACT.two_people], [false, true]);
    assert!(reserve::EXTRAS.is_none());
    assert_eq!(order::ALONE.map(|(name, _)| name), Some("account"));
}

async fn credit(_cx: &StepCx<Gateway>, _cart: &Cart, _made: Option<&usize>) -> Result<(), Refused> {
    Ok(())
}

async fn unseat(
    _cx: &StepCx<Gateway>,
    _slot: &Done<reserve>,
    _names: &[String],
    _made: Option<&usize>,
) -> Result<(), Refused> {
    Ok(())
}
