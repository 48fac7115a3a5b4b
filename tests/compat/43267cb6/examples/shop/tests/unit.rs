//! Unit tests of single steps, and of single paths through the sagas. They need no database.

use crate::mocks::provider;
use payments::{FraudCheck, Payment, Payments, authorize, capture, refund};
use shop::db::{OrderStatus, set_status};
use shop::order::{OrderError, Parcel, close_order, order};
use shop::shipping::{Label, shipment};
use std::sync::Arc;
use typed_sagas::http::{HttpFailure, Remote};
use typed_sagas::prelude::*;
use typed_sagas::testing::{BodyOutcome, TestCx, body};

#[tokio::test]
async fn a_declined_card_is_a_refusal() {
    let mock = Remote::builder("https://pay.example").service(provider::router(Arc::default()));
    let test = TestCx::new(Payments(mock.build().unwrap()));
    let failure = test.call(|cx| authorize(cx, "order-1", "declined", 1500)).run().await.unwrap_err();
    assert!(failure.is_refusal());
}

// ANCHOR: lock
#[test]
fn open_runs_survive_this_build() {
    typed_sagas::testing::lock_file::<shop::Services>("sagas.lock").configure(shop::server::register).assert();
}
// ANCHOR_END: lock

fn book_and_piano() -> typed_sagas::Start<order> {
    let parcels = [("book", 1500), ("piano", 250_000)].map(|(item, cents)| Parcel { item: item.to_owned(), cents });
    order("order-1".to_owned(), "visa".to_owned(), parcels.to_vec())
}

fn payment() -> Payment {
    Payment::new("pay_1")
}

#[test]
fn a_parcel_that_cannot_be_shipped_is_refunded() {
    let run = body(book_and_piano())
        .stub(authorize, |_| Ok(payment()))
        .signal(FraudCheck { passed: true })
        .stub(capture, |_| Ok(payment()))
        .stub(shipment, |(_order_id, item)| match item.as_str() {
            "piano" => Err(StepError::Failed(HttpFailure::refused("too heavy"))),
            _ => Ok(Label { id: "track_1".to_owned() }),
        })
        .stub(refund, |_| Ok(()))
        .stub(set_status, |_| Ok(()))
        .run();

    assert_eq!(run.outcome, BodyOutcome::Completed(OrderStatus::PartlyShipped));
    assert_eq!(run.inputs(refund), [(&payment(), 250_000)]);
}

#[test]
fn the_hold_is_released_if_no_fraud_check_arrives_within_a_day() {
    let run = body(book_and_piano()).stub(authorize, |_| Ok(payment())).run();
    assert!(matches!(run.outcome, BodyOutcome::Refused(OrderError::Failed(_))));
    assert_eq!((run.undone(), run.elapsed()), (vec!["payments.authorize"], hours(24)));
}

#[test]
fn an_outage_is_not_blamed_on_the_card() {
    let run = body(book_and_piano()).stub(authorize, |_| Err(HttpFailure::transient("no connection").into())).run();
    let (id, error) = run.inputs(close_order).remove(0);
    let closing = body(close_order(id, error)).stub(set_status, |_| Ok(())).run();
    assert_eq!(closing.inputs(set_status), [("order-1", OrderStatus::Failed)]);
}
