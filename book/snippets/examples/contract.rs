//! One step of each class, and the defaults of a contract.

use book_snippets::{ApiError, PaymentId, ReservationId, Shop, TrackingNumber, Warehouse};
use std::error::Error;
use typed_sagas::contract::{DEFAULT_TIMEOUT, OnUnknown, Reversibility};
use typed_sagas::{KeyForm, Step};

// ANCHOR: compensable
use typed_sagas::prelude::*;

#[step(compensable(undo = release), idempotent(key))]
pub async fn reserve(cx: &StepCx<Shop>, item: &str) -> Result<ReservationId, ApiError> {
    cx.env().warehouse.reserve(cx.key(), item).await
}

pub async fn release(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().warehouse.release(cx.effect_key()).await
}
// ANCHOR_END: compensable

// ANCHOR: needs_output
use typed_sagas::CheckResult;

#[step(compensable(undo = refund, needs = output), verifiable(check = find_payment), idempotent(key))]
pub async fn charge(cx: &StepCx<Shop>, order: &str, cents: u64) -> Result<PaymentId, ApiError> {
    cx.env().payments.charge(cx.key(), order, cents).await
}

pub async fn refund(cx: &UndoCx<Shop>, payment: &PaymentId) -> Result<(), ApiError> {
    cx.env().payments.refund(cx.undo_key(), payment).await
}

pub async fn find_payment(cx: &StepCx<Shop>) -> Result<CheckResult<PaymentId>, ApiError> {
    let payment = cx.env().payments.find_payment(cx.effect_key()).await?;
    Ok(payment.map_or(CheckResult::NotApplied, CheckResult::Applied))
}
// ANCHOR_END: needs_output

// ANCHOR: short_keys
const FORM: KeyForm = KeyForm::Short;

#[step(compensable(undo = cancel_label, retry(max_attempts = 4)), idempotent(key))]
pub async fn buy_label(cx: &StepCx<Shop>, order: &str) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.buy_label(&cx.key_in(FORM), order).await
}

pub async fn cancel_label(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().carrier.cancel_label(&cx.effect_key_in(FORM)).await
}
// ANCHOR_END: short_keys

/// Never undone: an unused draft does no harm.
#[step(verifiable(check = find_record), idempotent)]
pub async fn save_draft(cx: &StepCx<Shop>) -> Result<u64, ApiError> {
    cx.env().mock.post("save_draft", cx.key(), "").await
}

pub async fn find_record(cx: &StepCx<Shop>) -> Result<CheckResult<u64>, ApiError> {
    let record = cx.env().mock.find("find_record", cx.effect_key()).await?;
    Ok(record.map_or(CheckResult::NotApplied, CheckResult::Applied))
}

/// An email can be neither undone nor looked up. It is not idempotent, so it is sent at most once.
#[step(no_undo, not_idempotent)]
pub async fn mail(cx: &StepCx<Shop>, to: &str) -> Result<(), ApiError> {
    cx.env().mail.send(to, "Thank you for your order.").await
}

/// A pivot that must not be sent twice: an unknown outcome opens a review.
#[step(irreversible, not_idempotent, unknown = review, owner = "logistics", timeout = "2m")]
pub async fn ship(cx: &StepCx<Shop>, order: &str) -> Result<TrackingNumber, ApiError> {
    cx.env().carrier.ship(cx.key(), order).await
}

/// May follow a pivot: it is retried until it succeeds or opens a review.
#[step(verifiable(check = find_record), idempotent, retriable, retry(max_attempts = 20, initial_interval = "1s", max_interval = "5m"))]
pub async fn notify(cx: &StepCx<Shop>) -> Result<u64, ApiError> {
    cx.env().mock.post("notify", cx.key(), "").await
}

/// The environment of an engine. A step that takes `StepCx<T>` gets the field of type `T`.
#[derive(Environment)]
struct Services {
    shop: Shop,
    warehouse: Warehouse,
}

#[step(read_only, idempotent)]
pub async fn price(cx: &StepCx<Warehouse>, item: &str) -> Result<u64, ApiError> {
    cx.env().price(item).await
}

fn main() -> Result<(), Box<dyn Error>> {
    let contract = save_draft::CONTRACT;
    assert_eq!(contract.timeout, seconds(30));
    assert_eq!(contract.within, None);
    assert_eq!((contract.retry.times, contract.retry.base, contract.retry.cap), (5, millis(200), seconds(30)));
    assert!(contract.retry.jitter && contract.retry.factor == 2.0);
    assert_eq!((contract.undo_retry.times, contract.undo_retry.cap), (8, seconds(60)));
    let check = contract.verification.ok_or("the step is not verifiable")?;
    assert!(check.settle.is_zero());
    assert_eq!((check.retry.times, check.retry.base, check.retry.cap), (20, millis(500), seconds(60)));
    assert!(!contract.retriable && contract.unknown == OnUnknown::Resolve && contract.owner.is_none());
    assert_eq!((contract.retry, contract.timeout), (Retry::DEFAULT, DEFAULT_TIMEOUT));
    assert_eq!(contract.reversibility, Reversibility::Kept);
    const { assert!(mail::CONTRACT.may_be_left_unknown() && !save_draft::CONTRACT.may_be_left_unknown()) };

    assert_eq!(charge::CONTRACT.inputs, ["order", "cents"]);
    assert_eq!(buy_label::CONTRACT.undo_retry, Retry::DEFAULT_UNDO.max_attempts(4));
    assert!(reserve::CONTRACT.undo_is_safe_when_absent() && !charge::CONTRACT.undo_is_safe_when_absent());
    assert_eq!((ship::CONTRACT.timeout, ship::CONTRACT.unknown), (minutes(2), OnUnknown::Review));
    assert!(ship::CONTRACT.is_irreversible() && !ship::CONTRACT.may_be_sent_again());
    const { assert!(notify::CONTRACT.retriable) };
    assert_eq!(price::CONTRACT.reversibility, Reversibility::ReadOnly);
    let shop = Shop::default();
    let services = Services { warehouse: shop.warehouse.clone(), shop };
    let _: &Warehouse = typed_sagas::Provides::provide(&services);
    let shop: &Shop = typed_sagas::Provides::provide(&services);
    assert!(shop.mock.sent().is_empty());
    Ok(())
}

#[test]
fn contracts_have_the_documented_defaults() -> Result<(), Box<dyn Error>> {
    main()
}
