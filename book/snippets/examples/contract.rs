//! One step of each class, and the defaults of a contract.

use book_snippets::{Gateway, GatewayError};
use std::error::Error;
use typed_sagas::{
    CheckResult, Environment, Step, StepCx, UndoCx,
    contract::{DEFAULT_TIMEOUT, OnUnknown, Retry, Reversibility},
    step,
    time::{millis, minutes, seconds},
};

// ANCHOR: compensable
/// Compensable: `release` succeeds even if nothing was reserved.
#[step(compensable(undo = release, retry(max_attempts = 4)), idempotent(key))]
pub async fn reserve(cx: &StepCx<Gateway>, title: &str, copies: u32) -> Result<u64, GatewayError> {
    cx.env().post("reserve", cx.key(), &format!("{copies} copies of {title}")).await
}

pub async fn release(cx: &UndoCx<Gateway>) -> Result<(), GatewayError> {
    cx.env().revert("release", cx.effect_key()).await
}
// ANCHOR_END: compensable

// ANCHOR: needs_output
/// `refund` needs the payment's ID. If the reply is lost, the engine must look up that ID before it can undo the step.
#[step(compensable(undo = refund, needs = output), verifiable(check = find_payment), idempotent(key))]
pub async fn charge(cx: &StepCx<Gateway>, cents: u64) -> Result<u64, GatewayError> {
    cx.env().post("charge", cx.key(), &format!("{cents} cents")).await
}

pub async fn refund(cx: &UndoCx<Gateway>, payment: &u64) -> Result<(), GatewayError> {
    cx.env().post("refund", cx.undo_key(), &format!("payment {payment}")).await?;
    Ok(())
}

pub async fn find_payment(cx: &StepCx<Gateway>) -> Result<CheckResult<u64>, GatewayError> {
    let payment = cx.env().find("find_payment", cx.effect_key()).await?;
    Ok(payment.map_or(CheckResult::NotApplied, CheckResult::Applied))
}
// ANCHOR_END: needs_output

/// Never undone: an unused draft does no harm.
#[step(verifiable(check = find_draft), idempotent)]
pub async fn save_draft(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("save_draft", cx.key()).await
}

pub async fn find_draft(cx: &StepCx<Gateway>) -> Result<CheckResult<u64>, GatewayError> {
    let draft = cx.env().query("find_draft").await?;
    Ok(if cx.env().has(cx.effect_key()) { CheckResult::Applied(draft) } else { CheckResult::NotApplied })
}

/// An email can be neither undone nor looked up. It is not idempotent, so it is sent at most once.
#[step(no_undo, not_idempotent)]
pub async fn mail(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("mail", cx.key()).await
}

// ANCHOR: pivot
/// A pivot that must not be sent twice: an unknown outcome opens a review.
#[step(irreversible, not_idempotent, unknown = review, owner = "printers", timeout = "2m")]
pub async fn print(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("print", cx.key()).await
}
// ANCHOR_END: pivot

// ANCHOR: after
/// May follow a pivot: it is retried until it succeeds or opens a review.
#[step(verifiable(check = find_notice), idempotent, retriable, retry(max_attempts = 20, initial_interval = "1s", max_interval = "5m"))]
pub async fn notify(cx: &StepCx<Gateway>) -> Result<u64, GatewayError> {
    cx.env().apply("notify", cx.key()).await
}
// ANCHOR_END: after

pub async fn find_notice(cx: &StepCx<Gateway>) -> Result<CheckResult<u64>, GatewayError> {
    let notice = cx.env().query("find_notice").await?;
    Ok(if cx.env().has(cx.effect_key()) { CheckResult::Applied(notice) } else { CheckResult::NotApplied })
}

// ANCHOR: environment
pub struct Mailer {
    pub unread: u64,
}

/// The environment of an engine. A step that takes `StepCx<T>` gets the field of type `T`.
#[derive(Environment)]
pub struct Services {
    pub gateway: Gateway,
    pub mailer: Mailer,
}

#[step(read_only, idempotent)]
pub async fn unread(cx: &StepCx<Mailer>) -> Result<u64, GatewayError> {
    Ok(cx.env().unread)
}
// ANCHOR_END: environment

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

    assert_eq!(reserve::CONTRACT.inputs, ["title", "copies"]);
    assert_eq!(reserve::CONTRACT.undo_retry, Retry::DEFAULT_UNDO.max_attempts(4));
    assert!(reserve::CONTRACT.undo_is_safe_when_absent() && !charge::CONTRACT.undo_is_safe_when_absent());
    assert_eq!((print::CONTRACT.timeout, print::CONTRACT.unknown), (minutes(2), OnUnknown::Review));
    assert!(print::CONTRACT.is_irreversible() && !print::CONTRACT.may_be_sent_again());
    const { assert!(notify::CONTRACT.retriable) };
    assert_eq!(unread::CONTRACT.reversibility, Reversibility::ReadOnly);
    let services = Services { gateway: Gateway::default(), mailer: Mailer { unread: 0 } };
    let _: &Mailer = typed_sagas::Provides::provide(&services);
    let gateway: &Gateway = typed_sagas::Provides::provide(&services);
    assert!(gateway.sent().is_empty());
    Ok(())
}

#[test]
fn contracts_have_the_documented_defaults() -> Result<(), Box<dyn Error>> {
    main()
}
