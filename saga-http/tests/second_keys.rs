//! A repeated undo gets past its stored "not found", wherever its key is.

use crate::later_turns::ends;
use crate::replaying::Fault::{Late, Rejected};
use crate::replaying::{Service, URL, log_of, play, play_with, router};
use saga_core::http::{HttpFailure, Preset, Remote, StatusCode, item_key};
use saga_core::simulate::explore;
use saga_core::{Found, KeyForm, Made, PlainFailure, Saga, StepCx, UndoCx, again, child, saga, step};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Mutex;

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
enum Place {
    Header,
    OtherHeader,
    HashedInJson,
    OrderInHeader,
    Json,
    ItemInJson,
    UuidInJson,
    Form,
    Query,
    SignedReference,
    OrderInJson,
}

const PLACES: [Place; 9] = [
    Place::Header,
    Place::OtherHeader,
    Place::OrderInHeader,
    Place::Json,
    Place::ItemInJson,
    Place::UuidInJson,
    Place::Form,
    Place::Query,
    Place::SignedReference,
];

#[step(compensable(undo = release), idempotent(key), retry(times = 1))]
async fn hold(cx: &StepCx<Remote>, _place: Place) -> Result<(), HttpFailure> {
    cx.env().post("/hold").send(cx).await.map(drop)
}

async fn release(cx: &UndoCx<Remote>, place: Place, _made: Made<'_, ()>) -> Result<(), HttpFailure> {
    let request = cx.env().post("/release");
    let request = match place {
        Place::Header => request.header("idempotency-key", cx.undo_key()),
        Place::OrderInHeader => request.header("idempotency-key", "order-7"),
        Place::Json => request.json(&json!({ "key": cx.undo_key(), "hold": cx.effect_key() })),
        Place::ItemInJson => request.json(&json!({ "key": item_key(cx.undo_key(), 1), "hold": cx.effect_key() })),
        Place::UuidInJson => request.json(&json!({ "key": cx.undo_key_in(KeyForm::Uuid), "hold": cx.effect_key() })),
        Place::OrderInJson => request.json(&json!({ "key": "order-7" })),
        Place::SignedReference => {
            let body = json!([cx.undo_key(), cx.effect_key()]);
            request.header("x-signature", body.to_string().to_uppercase()).json(&body)
        }
        Place::OtherHeader => request.header("x-dedup", cx.undo_key()).json(cx.effect_key()),
        Place::HashedInJson => request.json(&json!({ "key": item_key(cx.undo_key_in(KeyForm::Uuid), 1) })),
        Place::Form => request.form(&[("key", cx.undo_key()), ("hold", cx.effect_key())]),
        Place::Query => request.query(&[("key", cx.undo_key()), ("hold", cx.effect_key())]),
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

#[saga(version = 1, owner = "support")]
async fn season(cx: &mut Saga, place: Place, is_first: bool) -> Result<(), PlainFailure> {
    if is_first {
        return again(cx, season(place, false)).await;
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

#[step(compensable(undo = release), verifiable(check = find), idempotent(key), retry(times = 1))]
async fn checked_hold(cx: &StepCx<Remote>, _place: Place) -> Result<(), HttpFailure> {
    cx.env().post("/hold").send(cx).await.map(drop)
}

async fn find(cx: &StepCx<Remote>, _place: Place) -> Result<Found<()>, HttpFailure> {
    let holds: u32 = cx.env().get("/hold").send(cx).await?.json()?;
    Ok(if holds == 0 { Found::NotApplied } else { Found::Applied(()) })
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

#[tokio::test(start_paused = true)]
async fn a_key_that_cannot_be_renewed_logs_a_warning() {
    use Place::{HashedInJson, Header, Json, OrderInJson, SignedReference};
    for (place, expected) in
        [(HashedInJson, true), (SignedReference, true), (OrderInJson, true), (Header, false), (Json, false)]
    {
        let log = log_of(play(visit(place), Rejected("/hold", StatusCode::BAD_GATEWAY))).await;
        assert_eq!(log.contains("may not have renewed its key"), expected, "{place:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_declared_header_is_trusted_unless_the_undo_reads_its_key() {
    for (place, expected) in [(Place::OrderInJson, false), (Place::HashedInJson, true)] {
        let remote = || Remote::builder(URL);
        for remote in [remote().key_header("idempotency-key"), remote().preset(Preset::Stripe).not_found(|_| true)] {
            let log = log_of(play_with(remote, visit(place), Rejected("/hold", StatusCode::BAD_GATEWAY))).await;
            assert_eq!(log.contains("may not have renewed its key"), expected, "{place:?}");
        }
    }
}
