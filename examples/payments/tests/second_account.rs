//! An application that uses the library for two accounts in one saga.

use payments::mock::{self, Provider};
use payments::{FraudCheck, Payment, PaymentError, Payments, authorize, capture, secure};
use std::sync::Arc;
use typed_sagas::simulate::{End, explore};
use typed_sagas::{Defaults, prelude::*};

// ANCHOR: wraps
#[derive(Environment)]
struct Fees(Payments);

#[derive(Environment)]
struct Accounts {
    sales: Payments,
    fees: Fees,
}

#[step(wraps = authorize)]
async fn authorize_fee(cx: &StepCx<Fees>, order_id: &str, card: &str, cents: i64) -> Result<Payment, PaymentError>;

#[step(wraps = capture, retriable)]
async fn capture_fee(cx: &StepCx<Fees>, hold: Done<authorize_fee>) -> Result<Payment, PaymentError>;

#[saga(version = 1, owner = "shop", parts(secure))]
async fn sale(cx: &mut Saga, id: String, card: String) -> Result<(), PaymentError> {
    // A wrapper shares the `once` claims of its step, so the fee needs its own ID.
    let fee = authorize_fee(cx, &format!("{id}/fee"), &card, 100).await?;
    let price = secure(cx, &id, &card, 1500).await?;
    capture(cx, price).await?;
    capture_fee(cx, fee).await?;
    Ok(())
}
// ANCHOR_END: wraps

const SALES: &str = "https://sales.pay.example";
const FEES: &str = "https://fees.pay.example";

/// The simulator keeps one state for each type.
#[derive(Default)]
struct Providers {
    sales: Arc<Provider>,
    fees: Arc<Provider>,
}

#[test]
fn both_accounts_are_paid_or_neither() {
    let summary = explore(|| sale("order-1".to_owned(), "visa".to_owned()))
        .defaults(Defaults::V1)
        .environment(|_| Accounts {
            sales: Payments::new(SALES, "test").unwrap(),
            fees: Fees(Payments::new(FEES, "test").unwrap()),
        })
        .mock(SALES, |world| mock::router(world.state::<Providers>().sales.clone()))
        .mock(FEES, |world| mock::router(world.state::<Providers>().fees.clone()))
        .signal(FraudCheck { passed: true })
        .signal(FraudCheck { passed: false })
        .check("each account gets its own amount", |end| end.review.is_some() || is_settled(end))
        .faults(1)
        .prove();
    assert!(summary.schedules > 50 && summary.never_ran.is_empty(), "{summary}");
}

fn is_settled(end: &End) -> bool {
    let live = |provider: &Provider| {
        let ledger = provider.ledger();
        let payments = ledger.payments.iter().filter(|payment| payment.state != "voided");
        Vec::from_iter(payments.map(|payment| (payment.state, payment.cents)))
    };
    let providers = end.world.state::<Providers>();
    let (sales, fees) = (live(&providers.sales), live(&providers.fees));
    matches!((&sales[..], &fees[..]), ([], []) | ([("captured", 1500)], [("captured", 100)]))
}
