//! Errors of other crates: how they are converted, and that a converted error never rules out a step's effect.

use anyhow::Context;
use saga_core::contract::Class;
use saga_core::store::{MemoryStore, Page, VirtualClock};
use saga_core::testing::{BodyOutcome, TestCx, body};
use saga_core::{
    CheckResult, Classify, Engine, Failure, PlainFailure, Saga, StepCx, StepError, StepOutput, UndoCx, saga, step,
};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};

async fn fetch_price(item: &str) -> anyhow::Result<u64> {
    item.parse().context("reading the reply").context("fetching the price")
}

#[step(read_only, idempotent)]
pub async fn price(_cx: &StepCx, item: &str) -> Result<u64, PlainFailure> {
    fetch_price(item).await.or_transient() // returns an `anyhow::Result`
}

#[tokio::test]
async fn anyhow_errors_keep_their_causes_in_each_class() {
    let message = "fetching the price: reading the reply: invalid digit found in string";
    assert_eq!(fetch_price("x").await.or_transient(), Err(PlainFailure::transient(message)));
    assert_eq!(fetch_price("x").await.or_refused(), Err(PlainFailure::refused(message)));
    assert_eq!(fetch_price("x").await.or_unknown(), Err(PlainFailure::unknown(message)));
    assert_eq!(fetch_price("7").await.or_unknown(), Ok(7));
}

#[test]
fn strings_and_boxed_errors_convert() {
    let boxed: Box<dyn std::error::Error + Send + Sync> = "gone".into();
    assert_eq!(Err::<(), _>(boxed).or_refused(), Err::<(), _>("gone").or_refused());
    assert!(Err::<(), _>("x".repeat(9_000)).or_unknown().unwrap_err().to_string().len() <= 2_048);
}

#[derive(Debug, Clone, thiserror::Error, Serialize, Deserialize)]
pub enum SdkError {
    #[error("declined: {0}")]
    CardDeclined(String),
    #[error("no connection")]
    NotConnected,
    #[error("a request with this key is in progress")]
    KeyInUse,
    #[error("the request timed out")]
    TimedOut,
}

/// A vendor's SDK, whose calls the engine does not see.
#[derive(Clone, Default)]
pub struct Sdk {
    calls: Arc<Mutex<Vec<&'static str>>>,
    error: Option<SdkError>,
}

impl Sdk {
    async fn call(&self, name: &'static str) -> Result<(), SdkError> {
        self.calls.lock().unwrap().push(name);
        self.error.clone().map_or(Ok(()), Err)
    }

    async fn charge(&self, _key: &str, _cents: u64) -> Result<String, SdkError> {
        self.call("charge").await.map(|()| "ch_1".to_owned())
    }

    async fn refund(&self, _key: &str) -> Result<(), SdkError> {
        self.calls.lock().unwrap().push("refund");
        Ok(())
    }
}

async fn save_receipt(_id: &str) -> std::io::Result<()> {
    Err(std::io::Error::other("the pool timed out"))
}

// ANCHOR: sdk
#[step(compensable(undo = refund), idempotent(key))]
pub async fn charge(cx: &StepCx<Sdk>, cents: u64) -> anyhow::Result<String> {
    let id = match cx.env().charge(cx.key(), cents).await {
        Err(SdkError::CardDeclined(reason)) => return Err(PlainFailure::refused(reason).into()),
        Err(SdkError::NotConnected) => return Err(PlainFailure::transient("no connection").into()),
        Err(SdkError::KeyInUse) => return Err(PlainFailure::in_progress("the charge is in progress").into()),
        other => other?, // any other error is unknown
    };
    save_receipt(&id).await?; // and so is this one
    Ok(id)
}

async fn refund(cx: &UndoCx<Sdk>) -> anyhow::Result<()> {
    Ok(cx.env().refund(cx.effect_key()).await?)
}
// ANCHOR_END: sdk

#[saga(version = 1, owner = "shop")]
pub async fn checkout(cx: &mut Saga) -> Result<(), StepError<PlainFailure>> {
    charge(cx, 100).await?;
    Ok(())
}

/// Runs a saga, and returns the SDK's calls, followed by the reason of the review if one opens.
macro_rules! play {
    ($saga:ident($($input:expr)?), $sdk:expr, $env:expr) => {{
        let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
        let engine = Engine::builder(store, $env).saga::<$saga>().start().await.unwrap();
        drop(engine.start($saga($($input)?)).await.unwrap().outcome_or_review().await.unwrap());
        let reviews = engine.reviews(Page::first(9)).await.unwrap();
        let mut calls = $sdk.calls.lock().unwrap().clone();
        calls.extend(reviews.iter().map(|review| review.reason.name()));
        calls.join(" ")
    }};
}

#[tokio::test(start_paused = true)]
async fn a_step_that_returns_anyhow_is_undone_after_any_error_that_it_does_not_classify() {
    let undone = "charge charge charge charge charge refund";
    let declined = SdkError::CardDeclined("no funds".to_owned());
    // An undo could overtake a request that stays in progress, so the engine keeps asking, and then asks a person.
    let reviewed = "charge ".repeat(35) + "unknown_outcome";
    for (error, expected) in [
        (None, undone),
        (Some(SdkError::TimedOut), undone),
        (Some(declined), "charge"),
        (Some(SdkError::NotConnected), "charge charge charge charge charge"),
        (Some(SdkError::KeyInUse), &reviewed),
    ] {
        let sdk = Sdk { error, ..Sdk::default() };
        assert_eq!(play!(checkout(), sdk, sdk.clone()), expected);
    }
}

/// Leaves retries to its SDK, which gives up while the service is still working on the request.
#[step(compensable(undo = refund), idempotent(key), retry(max_attempts = 1))]
pub async fn slow_charge(cx: &StepCx<Sdk>) -> anyhow::Result<String> {
    let id = cx.env().charge(cx.key(), 100).await?;
    if cx.attempt() < 3 { Err(PlainFailure::in_progress("the charge is in progress").into()) } else { Ok(id) }
}

#[saga(version = 1, owner = "shop")]
pub async fn slow_checkout(cx: &mut Saga) -> Result<(), StepError<PlainFailure>> {
    slow_charge(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_step_with_one_attempt_keeps_asking_while_its_request_is_in_progress() {
    let sdk = Sdk::default();
    assert_eq!(play!(slow_checkout(), sdk, sdk.clone()), "charge charge charge");
}

#[derive(Debug, Clone, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum PayError {
    #[failure(transient)]
    #[error("not connected")]
    NotConnected,
    #[failure(refused)]
    #[error("declined: {0}")]
    Declined(SdkError),
    #[failure(refused)]
    #[error("the SDK failed")]
    From(#[from] SdkError),
    #[failure(transient)]
    #[error("the SDK failed")]
    Source { source: Box<SdkError> },
    #[failure(transient)]
    #[error(transparent)]
    Transparent(SdkError),
    #[failure(transient, allow(overridden_class))]
    #[error("overridden")]
    Overridden(#[source] PlainFailure),
    #[failure(inner)]
    #[error(transparent)]
    Plain(#[from] PlainFailure),
}

/// The SDK, and the error that follows a call to it.
pub struct Shop(Sdk, PayError);

impl Shop {
    async fn fail_after(&self, call: &'static str) -> Result<(), PayError> {
        self.0.call(call).await?;
        Err(self.1.clone())
    }
}

#[step(irreversible, not_idempotent, unknown = review, retry(max_attempts = 2))]
pub async fn wire(cx: &StepCx<Shop>) -> Result<(), PayError> {
    cx.env().fail_after("wire").await
}

#[step(compensable(undo = release), idempotent, retry(max_attempts = 2))]
pub async fn hold(cx: &StepCx<Shop>) -> Result<(), PayError> {
    cx.env().fail_after("hold").await
}

async fn release(cx: &UndoCx<Shop>) -> Result<(), SharedError> {
    Ok(cx.env().0.call("release").await?)
}

#[step(read_only, idempotent, retry(max_attempts = 2))]
pub async fn look(cx: &StepCx<Shop>) -> Result<(), PayError> {
    cx.env().fail_after("look").await
}

#[step(compensable(undo = unbook, retry(max_attempts = 2)), idempotent)]
pub async fn book(_cx: &StepCx<Shop>) -> Result<(), PayError> {
    Ok(())
}

async fn unbook(cx: &UndoCx<Shop>) -> Result<(), PayError> {
    cx.env().fail_after("unbook").await
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, step: String) -> Result<(), PlainFailure> {
    if step == "wire" {
        wire(cx).await?;
    } else if step == "hold" {
        hold(cx).await?;
    } else if step == "look" {
        look(cx).await?;
    } else {
        book(cx).await?;
        return Err(PlainFailure::refused("sold out"));
    }
    Ok(())
}

async fn play(step: &str, error: &PayError) -> String {
    let sdk = Sdk::default();
    play!(order(step.to_owned()), sdk, Shop(sdk.clone(), error.clone()))
}

fn converted_transient() -> PayError {
    Err::<(), _>("the pool timed out").or_transient().unwrap_err().into()
}

fn converted_refusal() -> PayError {
    Err::<(), _>("the receipt is too long").or_refused().unwrap_err().into()
}

#[tokio::test(start_paused = true)]
async fn a_converted_error_neither_repeats_a_wire_nor_leaves_a_hold() {
    for error in [
        converted_transient(),
        converted_refusal(),
        PayError::From(SdkError::TimedOut),
        PayError::Source { source: Box::new(SdkError::TimedOut) },
        PayError::Transparent(SdkError::TimedOut),
        PayError::Overridden(PlainFailure::unknown("no reply")),
        PayError::Overridden(Err::<(), _>("the pool timed out").or_transient().unwrap_err()),
        PlainFailure::from(StepError::Failed("another run failed")).into(),
    ] {
        assert_eq!(play("wire", &error).await, "wire unknown_outcome", "{error:?}");
        assert_eq!(play("hold", &error).await, "hold hold release", "{error:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_explicit_statement_rules_out_the_effect() {
    for (error, expected) in [
        (PayError::NotConnected, "wire wire"),
        (PlainFailure::transient("not connected").into(), "wire wire"),
        (PayError::Overridden(PlainFailure::refused("too many requests")), "wire wire"),
        (PayError::Declined(SdkError::CardDeclined("no funds".to_owned())), "wire"),
        (PlainFailure::refused("no funds").into(), "wire"),
    ] {
        assert_eq!(play("wire", &error).await, expected, "{error:?}");
    }
}

/// An error type that is stored cannot hold an `io::Error`, so its author converts that by hand.
#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum PayoutError {
    #[failure(transient)]
    #[error("{0}")]
    Unavailable(String),
    #[failure(refused)]
    #[error("declined: {0}")]
    Declined(String),
    #[failure(inner)]
    #[error(transparent)]
    Plain(#[from] PlainFailure),
}

impl From<std::io::Error> for PayoutError {
    fn from(error: std::io::Error) -> PayoutError {
        PayoutError::Unavailable(error.to_string())
    }
}

impl From<SdkError> for PayoutError {
    fn from(error: SdkError) -> PayoutError {
        match error {
            SdkError::CardDeclined(reason) => PayoutError::Declined(reason),
            other => PlainFailure::unknown(other.to_string()).into(),
        }
    }
}

impl From<std::num::ParseIntError> for PayoutError {
    fn from(error: std::num::ParseIntError) -> PayoutError {
        PayoutError::Declined(error.to_string())
    }
}

#[step(irreversible, not_idempotent, unknown = review, retry(max_attempts = 2))]
#[tracing::instrument(skip(cx))]
pub async fn pay_out(cx: &StepCx<Sdk>, failure: &str) -> Result<u64, PayoutError> {
    // The body may shadow its context, leave a type to be inferred later, and use `?` on a `Poll`.
    let cx = cx.env().clone();
    let cents: u64 = "100".parse()?;
    assert!(std::task::Poll::Ready(std::io::Result::Ok(()))?.is_ready());
    cx.call("wire").await?;
    let author = || Some(failure.strip_suffix(" statement")?.to_owned());
    match author().as_deref() {
        Some("own") => Err(PayoutError::Unavailable("not connected".to_owned()))?,
        Some("inner") => Err(PlainFailure::transient("not connected"))?,
        _ => save_receipt("wire").await?,
    }
    Ok(cents)
}

#[saga(version = 1, owner = "finance")]
pub async fn payout(cx: &mut Saga, failure: String) -> Result<(), PlainFailure> {
    pay_out(cx, &failure).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_hand_written_conversion_does_not_repeat_a_wire_but_can_report_a_decline() {
    let declined = SdkError::CardDeclined("no funds".to_owned());
    for (error, failure, expected) in [
        (None, "receipt", "wire unknown_outcome"),
        (None, "own statement", "wire wire"),
        (None, "inner statement", "wire wire"),
        (Some(declined), "", "wire"),
    ] {
        let sdk = Sdk { error, ..Sdk::default() };
        assert_eq!(play!(payout(failure.to_owned()), sdk, sdk.clone()), expected, "{failure}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_converted_refusal_is_final_in_a_lookup_and_in_an_undo() {
    assert_eq!(play("look", &converted_refusal()).await, "look");
    assert_eq!(play("book", &converted_refusal()).await, "unbook undo_refused");
    assert_eq!(play("book", &converted_transient()).await, "unbook unbook undo_failed");
}

#[tokio::test]
async fn a_unit_test_classifies_as_the_engine_does() {
    for (error, is_in_doubt) in [(converted_transient(), true), (PayError::NotConnected, false)] {
        let call = TestCx::new(Shop(Sdk::default(), error)).call(wire);
        call.run().await.unwrap_err();
        assert_eq!(call.has_possible_effect(), is_in_doubt);
    }
}

#[test]
fn a_stub_is_classified_as_the_engine_does() {
    for (error, is_in_review) in [(converted_refusal(), true), (PlainFailure::refused("no funds").into(), false)] {
        let run = body(order("wire".to_owned())).returns::<wire>(Err(error)).run();
        assert_eq!(matches!(run.outcome, BodyOutcome::InReview(_)), is_in_review);
    }
}

type SharedError = Box<dyn std::error::Error + Send + Sync>;
type Fallible<T> = anyhow::Result<T>;

/// Makes the error that the functions below return.
pub struct Failing(fn() -> anyhow::Error);

#[step(compensable(undo = retract), verifiable(check = find), idempotent)]
pub async fn publish(cx: &StepCx<Failing>) -> Fallible<()> {
    Err(cx.env().0())
}

async fn find(cx: &StepCx<Failing>) -> anyhow::Result<CheckResult<()>> {
    Err(cx.env().0())
}

async fn retract(cx: &UndoCx<Failing>) -> Result<(), anyhow::Error> {
    Err(cx.env().0())
}

#[step(wraps = publish)]
pub async fn republish(cx: &StepCx<Failing>) -> anyhow::Result<()>;

#[tokio::test]
async fn only_the_outermost_failure_of_an_anyhow_error_keeps_its_class() {
    let cases: [(fn() -> anyhow::Error, _); 4] = [
        (|| PlainFailure::refused("no").into(), PlainFailure::refused("no")),
        (|| PlainFailure::transient("busy").into(), PlainFailure::transient("busy")),
        (|| anyhow::Error::new(PlainFailure::refused("no")).context("saving"), PlainFailure::unknown("saving: no")),
        (|| PayError::NotConnected.into(), PlainFailure::unknown("not connected")),
    ];
    for (error, expected) in cases {
        let call = TestCx::new(Failing(error)).call(republish);
        assert_eq!(call.run().await.unwrap_err(), expected);
        assert_eq!(call.has_possible_effect(), expected.class() == Class::Unknown);
        assert_eq!(call.check().await.unwrap_err(), expected);
        assert_eq!(call.undo(StepOutput::Unknown).await.unwrap_err(), expected);
    }
}

#[step(irreversible, idempotent)]
pub async fn count(_cx: &StepCx, text: &str) -> Result<u64, SharedError> {
    let number = text.parse::<u64>()?;
    if number == 0 {
        return Err(PlainFailure::refused("empty").into());
    }
    Err(converted_refusal_of(number).into())
}

fn converted_refusal_of(number: u64) -> PlainFailure {
    Err::<(), _>(format!("{number} is too large")).or_refused().unwrap_err()
}

#[tokio::test]
async fn a_boxed_error_is_unknown_unless_it_is_an_explicit_failure() {
    for (text, is_in_doubt) in [("x", true), ("0", false), ("7", true)] {
        let call = TestCx::new(()).call(|cx| count(cx, text));
        call.run().await.unwrap_err();
        assert_eq!(call.has_possible_effect(), is_in_doubt, "{text}");
    }
}
