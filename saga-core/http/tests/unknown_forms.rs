//! Calls whose key has left the context in a form that the journal does not know.

use crate::replaying::Fault::{Killed, Lost, Rejected};
use crate::replaying::{URL, log_of, play, router};
use saga_core::http::{HttpFailure, Remote, Request, StatusCode};
use saga_core::simulate::explore;
use saga_core::{
    CheckResult, KeyForm, PlainFailure, Saga, StepCx, StepOutput, UndoCx, child, continue_as_new, saga, step,
};
use serde::{Deserialize, Serialize};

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

#[tokio::test(start_paused = true)]
async fn code_that_keeps_its_forms_has_one_effect_and_asks_for_nothing() {
    for client in [Client::BuiltIn, Client::Other] {
        for (logs_key, fault) in [
            (false, Killed("/hold")),
            (false, Killed("/release")),
            (false, Lost("/hold")),
            (false, Lost("/release")),
            (true, Lost("/hold")),
        ] {
            let run = async { assert_eq!(play(visit(client, logs_key), fault).await, "/hold /release") };
            let log = log_of(run).await;
            assert!(!log.contains("look for"), "{client:?} {logs_key} {fault:?}: {log}");
        }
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
