//! A repeated undo gets past its stored "not found", wherever its key is.

use crate::later_turns::ends;
use crate::replaying::Fault::{Late, Rejected};
use crate::replaying::{Service, URL, log_of, play, play_with, router};
use saga_core::http::{HttpFailure, Preset, Remote, RemoteBuilder, StatusCode, item_key};
use saga_core::simulate::explore;
use saga_core::{
    CheckResult, KeyForm, PlainFailure, Saga, StepCx, StepOutput, UndoCx, child, continue_as_new, saga, step,
};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Mutex;

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
enum Place {
    Header,
    OtherHeader,
    Traced,
    Items,
    HashedInJson,
    OrderInHeader,
    Json,
    ItemInJson,
    UuidInJson,
    Form,
    Query,
    SignedReference,
    SigningHash,
    OrderInJson,
    OrderWithReference,
}

const PLACES: [Place; 10] = [
    Place::Header,
    Place::OtherHeader,
    Place::OrderInHeader,
    Place::Json,
    Place::ItemInJson,
    Place::UuidInJson,
    Place::Form,
    Place::Query,
    Place::SignedReference,
    Place::SigningHash,
];

#[step(compensable(undo = release), idempotent(key), retry(max_attempts = 1))]
async fn hold(cx: &StepCx<Remote>, _place: Place) -> Result<(), HttpFailure> {
    cx.env().post("/hold").send(cx).await.map(drop)
}

async fn release(cx: &UndoCx<Remote>, place: Place, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    let request = cx.env().post("/release");
    let request = match place {
        Place::Header => request.header("idempotency-key", cx.undo_key()),
        Place::OrderInHeader => request.header("idempotency-key", "order-7"),
        Place::Json => request.json(&json!({ "key": cx.undo_key(), "hold": cx.effect_key() })),
        Place::ItemInJson => request.json(&json!({ "key": item_key(cx.undo_key(), 1), "hold": cx.effect_key() })),
        Place::UuidInJson => request.json(&json!({ "key": cx.undo_key_in(KeyForm::Uuid), "hold": cx.effect_key() })),
        Place::OrderInJson => request.json(&json!({ "key": "order-7" })),
        Place::OrderWithReference => request.query(&[("reference", cx.undo_key())]).json(&json!({ "key": "order-7" })),
        Place::Traced => request.header("x-correlation-id", cx.undo_key()).json(&json!({ "key": "order-7" })),
        Place::Items => {
            cx.env().post("/release").item(1).send_optional(cx).await?;
            request.item(2)
        }
        Place::SignedReference | Place::SigningHash => {
            let name = if matches!(place, Place::SigningHash) { "x-signing-hash" } else { "x-signature" };
            let body = json!([cx.undo_key(), cx.effect_key()]);
            request.header(name, body.to_string().to_uppercase()).json(&body)
        }
        Place::OtherHeader => request.header("x-dedup", cx.undo_key()).json(cx.effect_key()),
        Place::HashedInJson => request.json(&json!({ "key": item_key(cx.undo_key_in(KeyForm::Uuid), 1) })),
        Place::Form => request.form(&[("key", cx.undo_key()), ("hold", cx.effect_key())]),
        Place::Query => request.header("x-signup-id", "7").query(&[("key", cx.undo_key()), ("hold", cx.effect_key())]),
    };
    request.send_optional(cx).await.map(drop)
}

#[saga(version = 1, owner = "support")]
async fn visit(cx: &mut Saga, place: Place) -> Result<(), PlainFailure> {
    hold(cx, place).await?;
    Err(PlainFailure::refused("cancelled"))
}

#[tokio::test(start_paused = true)]
async fn a_late_hold_is_released() {
    for place in PLACES {
        assert_eq!(play(visit(place), Late("/hold")).await, "/hold /release", "{place:?}");
        assert_eq!(play(visit(place), Rejected("/hold", StatusCode::BAD_GATEWAY)).await, "", "{place:?}");
    }
}

#[test]
fn the_simulator_plays_the_second_key() {
    for place in PLACES {
        let setup = explore(move || visit(place)).environment(|_| Remote::new(URL).unwrap());
        let replayed = setup.mock(URL, |world| router(world.state())).replay("v2 2=in-progress");
        replayed.unwrap_or_else(|found| panic!("{place:?}: {found}"));
    }
}

#[saga(version = 1, owner = "support")]
async fn season(cx: &mut Saga, place: Place, is_first: bool) -> Result<(), PlainFailure> {
    if is_first {
        return continue_as_new(cx, season(place, false)).await;
    }
    child(cx, visit(place)).await?;
    Ok(())
}

#[test]
fn the_simulator_plays_the_second_key_in_the_child_of_a_later_turn() {
    for place in PLACES {
        let setup = || {
            let setup = explore(move || season(place, true)).environment(|_| Remote::new(URL).unwrap());
            setup.child::<visit>().mock(URL, |world| router(world.state())).check("the hold is released once", |end| {
                end.world.state::<Mutex<Service>>().lock().unwrap().count("/release") == 1
            })
        };
        assert_eq!(ends(&setup, &["in-progress"]), ["refused, there: nothing"], "{place:?}");
    }
}

#[step(compensable(undo = release), verifiable(check = find), idempotent(key), retry(max_attempts = 1))]
async fn checked_hold(cx: &StepCx<Remote>, _place: Place) -> Result<(), HttpFailure> {
    cx.env().post("/hold").send(cx).await.map(drop)
}

async fn find(cx: &StepCx<Remote>, _place: Place) -> Result<CheckResult<()>, HttpFailure> {
    let holds: u32 = cx.env().get("/hold").send(cx).await?.json()?;
    Ok(if holds == 0 { CheckResult::NotApplied } else { CheckResult::Applied(()) })
}

#[saga(version = 1, owner = "support")]
async fn checked_visit(cx: &mut Saga) -> Result<(), PlainFailure> {
    checked_hold(cx, Place::OrderInJson).await?;
    Err(PlainFailure::refused("cancelled"))
}

#[tokio::test(start_paused = true)]
async fn a_check_delays_an_undo_whose_key_the_client_cannot_find() {
    assert_eq!(play(checked_visit(), Late("/hold")).await, "/hold /release");
}

async fn warnings(remote: RemoteBuilder, place: Place) -> usize {
    let log = log_of(play_with(remote, visit(place), Rejected("/hold", StatusCode::BAD_GATEWAY))).await;
    log.matches("may not have renewed its key").count()
}

#[tokio::test(start_paused = true)]
async fn an_undeclared_header_logs_one_warning() {
    for place in [Place::OrderInJson, Place::Traced, Place::Header, Place::Items] {
        assert_eq!(warnings(Remote::builder(URL), place).await, 1, "{place:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_declared_key_logs_a_warning_only_if_it_cannot_be_renewed() {
    use Place::{HashedInJson, Header, Items, SignedReference, SigningHash};
    let remote = || Remote::builder(URL);
    for (place, expected) in [(Header, 0), (Items, 0), (HashedInJson, 1), (SignedReference, 1), (SigningHash, 1)] {
        assert_eq!(warnings(remote().key_header("idempotency-key"), place).await, expected, "{place:?}");
        assert_eq!(warnings(remote().preset(Preset::Stripe).not_found(|_| true), place).await, expected, "{place:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_key_outside_the_headers_logs_a_warning_unless_the_undo_finds_its_effect() {
    let remote = || Remote::builder(URL).no_key_header();
    for place in [Place::Json, Place::OrderInJson, Place::Traced, Place::OrderWithReference] {
        assert_eq!(warnings(remote(), place).await, 1, "{place:?}");
        let log = log_of(play_with(remote(), visit(place), Late("/hold"))).await;
        assert_eq!(log.contains("may not have renewed its key"), !matches!(place, Place::Json), "{place:?}");
    }
}
