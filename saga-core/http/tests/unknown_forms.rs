//! An attempt logs a warning if the journal cannot hold it to the form in which its call has sent the key.

use crate::replaying::Fault::{self, Killed, Lost, Rejected};
use crate::replaying::{URL, log_of, play, router};
use saga_core::http::{HttpFailure, Remote, Request, StatusCode};
use saga_core::simulate::explore;
use saga_core::{
    CheckResult, KeyForm, PlainFailure, Saga, StepCx, StepOutput, UndoCx, child, continue_as_new, saga, step,
};
use serde::{Deserialize, Serialize};

const WARNING: &str = "may use another form of the key";

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
enum Client {
    BuiltIn,
    Other,
}

/// Another client is modelled by a read-only request, of which the engine records nothing.
fn post<'a>(remote: &'a Remote, client: Client, path: &str, key: &str) -> Request<'a> {
    let request = remote.post(path).header("idempotency-key", key);
    if client == Client::Other { request.read_only() } else { request }
}

#[step(compensable(undo = release), idempotent(key), timeout = "2m")]
async fn hold(cx: &StepCx<Remote>, client: Client, logs_key: bool) -> Result<(), HttpFailure> {
    let key = logs_key.then(|| cx.key());
    tracing::info!(key);
    post(cx.env(), client, "/hold", &cx.key_in(KeyForm::Uuid)).send(cx).await.map(drop)
}

async fn release(
    cx: &UndoCx<Remote>,
    client: Client,
    _logs_key: bool,
    _made: StepOutput<'_, ()>,
) -> Result<(), HttpFailure> {
    post(cx.env(), client, &format!("/release?{}", cx.effect_key_in(KeyForm::Uuid)), cx.undo_key())
        .send(cx)
        .await
        .map(drop)
}

#[saga(version = 1, owner = "support")]
async fn visit(cx: &mut Saga, client: Client, logs_key: bool) -> Result<(), PlainFailure> {
    hold(cx, client, logs_key).await?;
    Err(PlainFailure::refused("cancelled"))
}

async fn warnings(client: Client, logs_key: bool, fault: Fault) -> usize {
    let log = log_of(async { assert_eq!(play(visit(client, logs_key), fault).await, "/hold /release") }).await;
    log.matches(WARNING).count()
}

#[tokio::test(start_paused = true)]
async fn only_an_unknown_form_logs_a_warning() {
    for (logs_key, fault, expected) in [
        (false, Killed("/hold"), 1),
        (false, Killed("/release"), 1),
        (false, Lost("/hold"), 0),
        (false, Lost("/release"), 0),
        (false, Rejected("/hold", StatusCode::TOO_MANY_REQUESTS), 0),
        (false, Rejected("/release", StatusCode::TOO_MANY_REQUESTS), 0),
        // Both the retry and the undo could choose the wrong one of two forms.
        (true, Lost("/hold"), 2),
    ] {
        assert_eq!(warnings(Client::Other, logs_key, fault).await, expected, "{logs_key} {fault:?}");
        assert_eq!(warnings(Client::BuiltIn, logs_key, fault).await, 0, "{logs_key} {fault:?}");
    }
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
enum Change {
    None,
    ToBuiltIn,
    ToOther,
    /// Another client changes its form, after a write of the built-in client.
    AfterNote(bool),
}

/// The retry runs code that a deploy has changed.
#[step(irreversible, idempotent(key), timeout = "2m")]
async fn pay(cx: &StepCx<Remote>, change: Change) -> Result<(), HttpFailure> {
    let other = |form| post(cx.env(), Client::Other, "/pay", &cx.key_in(form));
    let request = match (change, cx.attempt() == 1) {
        (Change::ToBuiltIn, true) | (Change::ToOther, false) => other(KeyForm::Short),
        (Change::AfterNote(was_short), is_old) => {
            cx.env().post("/note").item("note").send(cx).await?;
            other(if was_short == is_old { KeyForm::Short } else { KeyForm::Long })
        }
        _ => cx.env().post("/pay"),
    };
    request.send(cx).await?;
    // A retry that only gets further than its predecessor has changed nothing.
    let key = matches!(change, Change::None).then(|| cx.key_in(KeyForm::Uuid));
    tracing::info!(key);
    Ok(())
}

#[saga(version = 1, owner = "support")]
async fn payment(cx: &mut Saga, change: Change) -> Result<(), PlainFailure> {
    pay(cx, change).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_form_that_changes_with_its_client_logs_a_warning() {
    for (change, fault, effects, warnings) in [
        (Change::None, Lost("/pay"), "/pay", 0),
        (Change::ToBuiltIn, Lost("/pay"), "/pay /pay", 1),
        (Change::ToOther, Lost("/pay"), "/pay /pay", 1),
        (Change::AfterNote(true), Killed("/pay"), "/note /pay /pay", 1),
        (Change::AfterNote(false), Killed("/pay"), "/note /pay /pay", 1),
    ] {
        let log = log_of(async { assert_eq!(play(payment(change), fault).await, effects) }).await;
        assert_eq!(log.matches(WARNING).count(), warnings, "{change:?}: {log}");
    }
}

#[step(irreversible, verifiable(check = find, settle = "1s"), not_idempotent, timeout = "2m")]
async fn transfer(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post("/note").send(cx).await?;
    let key = cx.key_in(KeyForm::Short);
    post(cx.env(), Client::Other, "/transfer", &format!("{key} {}", cx.attempt())).send(cx).await.map(drop)
}

/// The service knows the transfer only by its short key.
async fn find(cx: &StepCx<Remote>) -> Result<CheckResult<()>, HttpFailure> {
    let is_short = KeyForm::of(&cx.key_in(KeyForm::Short)) == Some(KeyForm::Short);
    Ok(if is_short { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[saga(version = 1, owner = "support")]
async fn payout(cx: &mut Saga) -> Result<(), PlainFailure> {
    transfer(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn the_default_header_of_a_lost_attempt_does_not_replace_the_form_of_a_check() {
    assert_eq!(play(payout(), Killed("/transfer")).await, "/note /transfer");
}

#[step(compensable(undo = void), idempotent(key), retry(max_attempts = 1), timeout = "2m")]
async fn reserve(cx: &StepCx<Remote>, is_item: bool) -> Result<(), HttpFailure> {
    // After a lookup, the form is stored ahead of the write, also in a simulation.
    cx.env().get("/price").send(cx).await?;
    let request = cx.env().post("/hold");
    if is_item { request.item(1) } else { request }.send(cx).await.map(drop)
}

async fn void(cx: &UndoCx<Remote>, _is_item: bool, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    cx.env().post("/release").json(&cx.effect_key_in(KeyForm::Short)).send_optional(cx).await.map(drop)
}

/// The deadline passes before a lost attempt can be retried.
#[saga(version = 1, owner = "support", deadline = "2s", allow(outlasts_deadline))]
async fn reservation(cx: &mut Saga, is_item: bool) -> Result<(), PlainFailure> {
    reserve(cx, is_item).await?;
    Err(PlainFailure::refused("cancelled"))
}

#[tokio::test(start_paused = true)]
async fn a_wrong_form_that_is_not_replaced_opens_a_review() {
    assert_eq!(play(reservation(false), Killed("/hold")).await, "/hold key_mismatch");
    assert_eq!(play(reservation(true), Killed("/hold")).await, "/hold /release");
    assert_eq!(play(reservation(false), Lost("/hold")).await, "/hold /release");
    assert_eq!(play(reservation(false), Rejected("/hold", StatusCode::CONFLICT)).await, "");
}

#[saga(version = 1, owner = "support")]
async fn season(cx: &mut Saga, is_first: bool) -> Result<(), PlainFailure> {
    if is_first {
        return continue_as_new(cx, season(false)).await;
    }
    child(cx, reservation(false)).await?;
    Ok(())
}

#[test]
fn the_simulator_finds_that_form_in_the_child_of_a_later_turn() {
    let setup = explore(|| season(true)).environment(|_| Remote::new(URL).unwrap()).child::<reservation>();
    let found = setup.mock(URL, |world| router(world.state())).replay("v2 4=die-after").unwrap_err();
    assert!(found.fault.contains("sends POST /release with a key that the step has not sent"), "{found}");
    assert!(found.to_string().contains("review_opened"), "{found}");
}
