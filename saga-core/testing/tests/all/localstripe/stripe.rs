//! Steps for Stripe's API, declared both for Stripe's documented behaviour and for what localstripe does.

use saga_core::http::{HttpFailure, Remote, segment};
use saga_core::{CheckResult, Done, KeyForm, StepCx, StepOutput, UndoCx, step};
use serde::Deserialize;
use std::collections::HashMap;

/// The fields that these steps read from any of Stripe's objects.
#[derive(Debug, Deserialize)]
pub struct Object {
    pub id: String,
    #[serde(default)]
    metadata: HashMap<String, String>,
    #[serde(default)]
    refunded: bool,
}

#[derive(Deserialize)]
struct Page {
    data: Vec<Object>,
    has_more: bool,
}

/// Reads all pages of a list.
pub async fn list(cx: &StepCx<Remote>, path: &str, filter: &[(&str, &str)]) -> Result<Vec<Object>, HttpFailure> {
    let mut objects: Vec<Object> = Vec::new();
    loop {
        let after = Vec::from_iter(objects.last().map(|last| ("starting_after", last.id.clone())));
        let page: Page = cx.env().get(path).query(filter).query(&after).send(cx).await?.json()?;
        objects.extend(page.data);
        if !page.has_more {
            return Ok(objects);
        }
    }
}

#[step(no_undo, not_idempotent)]
pub async fn create_customer(cx: &StepCx<Remote>) -> Result<String, HttpFailure> {
    Ok(cx.env().post("/customers").form(&[("name", "Ada")]).send(cx).await?.json::<Object>()?.id)
}

async fn create_charge(cx: &StepCx<Remote>, customer: &str, cents: u64, capture: bool) -> Result<String, HttpFailure> {
    let form = [
        ("amount", &*cents.to_string()),
        ("currency", "eur"),
        ("customer", customer),
        ("source", "pm_card_visa"),
        ("capture", &capture.to_string()),
        ("metadata[key]", cx.key()),
    ];
    Ok(cx.env().post("/charges").form(&form).send(cx).await?.json::<Object>()?.id)
}

// ANCHOR: documented
#[step(
    compensable(undo = refund, needs = output),
    verifiable(check = find_charge),
    idempotent(key, ttl = "24h")
)]
pub async fn charge(cx: &StepCx<Remote>, customer: &str, cents: u64) -> Result<String, HttpFailure> {
    create_charge(cx, customer, cents, true).await // sends `cx.key()` as `Idempotency-Key` and as metadata
}

async fn refund(cx: &UndoCx<Remote>, _customer: &str, _cents: u64, charge: &String) -> Result<(), HttpFailure> {
    cx.env().post("/refunds").form(&[("charge", charge)]).send(cx).await.map(drop)
}

async fn find_charge(cx: &StepCx<Remote>, customer: &str, _cents: u64) -> Result<CheckResult<String>, HttpFailure> {
    let charges = list(cx, "/charges", &[("customer", customer)]).await?;
    let own = charges.into_iter().find(|charge| charge.metadata.get("key").is_some_and(|key| key == cx.effect_key()));
    Ok(own.map_or(CheckResult::NotApplied, |charge| CheckResult::Applied(charge.id)))
}
// ANCHOR_END: documented

// ANCHOR: corrected
#[step(
    compensable(undo = refund_once, needs = output),
    verifiable(check = find_charge, settle = "200ms"),
    not_idempotent
)]
pub async fn charge_once(cx: &StepCx<Remote>, customer: &str, cents: u64) -> Result<String, HttpFailure> {
    create_charge(cx, customer, cents, true).await
}

async fn refund_once(cx: &UndoCx<Remote>, customer: &str, cents: u64, charge: &String) -> Result<(), HttpFailure> {
    let current: Object = cx.env().get(format!("/charges/{}", segment(charge))).send(cx).await?.json()?;
    if current.refunded { Ok(()) } else { refund(cx, customer, cents, charge).await }
}
// ANCHOR_END: corrected

#[step(
    compensable(undo = refund_once, needs = output),
    verifiable(check = find_charge, settle = "200ms"),
    not_idempotent
)]
pub async fn authorize(cx: &StepCx<Remote>, customer: &str, cents: u64) -> Result<String, HttpFailure> {
    create_charge(cx, customer, cents, false).await
}

#[step(irreversible, idempotent(key, ttl = "24h"))]
pub async fn capture(cx: &StepCx<Remote>, authorization: Done<authorize>) -> Result<(), HttpFailure> {
    cx.env().post(format!("/charges/{}/capture", segment(&*authorization))).send(cx).await.map(drop)
}

/// The client chooses a coupon's ID, so the key can serve as that ID.
const COUPON_ID: KeyForm = KeyForm::Short;

async fn create_coupon(cx: &StepCx<Remote>, percent: u8) -> Result<(), HttpFailure> {
    let form = [("id", &*cx.key_in(COUPON_ID)), ("duration", "once"), ("percent_off", &percent.to_string())];
    cx.env().post("/coupons").form(&form).send(cx).await.map(drop)
}

#[step(
    compensable(undo = delete_coupon),
    verifiable(check = find_coupon, settle = "200ms"),
    idempotent(key, ttl = "24h")
)]
pub async fn coupon(cx: &StepCx<Remote>, percent: u8) -> Result<(), HttpFailure> {
    create_coupon(cx, percent).await
}

#[step(compensable(undo = delete_coupon), verifiable(check = find_coupon, settle = "200ms"), not_idempotent)]
pub async fn coupon_once(cx: &StepCx<Remote>, percent: u8) -> Result<(), HttpFailure> {
    create_coupon(cx, percent).await
}

async fn delete_coupon(cx: &UndoCx<Remote>, _percent: u8, _: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    cx.env().delete(format!("/coupons/{}", cx.effect_key_in(COUPON_ID))).send_optional(cx).await.map(drop)
}

async fn find_coupon(cx: &StepCx<Remote>, _percent: u8) -> Result<CheckResult<()>, HttpFailure> {
    let coupon = cx.env().get(format!("/coupons/{}", cx.effect_key_in(COUPON_ID))).send_optional(cx).await?;
    Ok(coupon.map_or(CheckResult::NotApplied, |_| CheckResult::Applied(())))
}
