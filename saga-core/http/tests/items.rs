//! Several writes of one attempt need a key each.

use axum::extract::Path;
use axum::routing::{delete, get, patch, post};
use axum::{Json, Router};
use saga_core::http::{HeaderMap, HttpFailure, Remote, StatusCode, item_key};
use saga_core::store::{MemoryStore, VirtualClock};
use saga_core::testing::TestCx;
use saga_core::{
    CheckResult, Engine, Failure, KeyForm, OutcomeOrReview, PlainFailure, Saga, StepCx, StepOutput, UndoCx, saga, step,
};
use std::sync::{Arc, Mutex};

#[derive(Debug, Clone, Copy, PartialEq)]
enum Style {
    SharedKey,
    IgnoredErrors,
    SameRequest,
    Deletes,
    Puts,
    ListedDeletes,
    Items,
    LaterItems,
}

struct Venue(Remote, Style);

#[step(compensable(undo = release), idempotent(key))]
async fn hold(cx: &StepCx<Venue>) -> Result<(), HttpFailure> {
    cx.env().0.post("/holds").send(cx).await.map(drop)
}

async fn release(cx: &UndoCx<Venue>, _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    let Venue(remote, style) = cx.env();
    let is_listed = *style == Style::ListedDeletes;
    let seats: Vec<u32> = if is_listed { remote.get("/seats").send(cx).await?.json()? } else { vec![1, 2, 3] };
    for seat in seats {
        let request = match style {
            Style::SharedKey | Style::IgnoredErrors => remote.post("/releases").json(&seat),
            Style::LaterItems if seat == 1 => remote.post("/releases").json(&seat),
            Style::Items | Style::LaterItems => remote.post("/releases").json(&seat).item(seat),
            Style::SameRequest => remote.post("/releases"),
            Style::Puts => remote.put(format!("/seats/{seat}")),
            Style::Deletes | Style::ListedDeletes => remote.delete(format!("/seats/{seat}")),
        };
        let result = request.send(cx).await;
        if *style != Style::IgnoredErrors {
            result?;
        }
    }
    Ok(())
}

#[saga(version = 1, owner = "support")]
async fn booking(cx: &mut Saga) -> Result<(), PlainFailure> {
    hold(cx).await?;
    Err(PlainFailure::refused("cancelled"))
}

type Keys = Arc<Mutex<Vec<String>>>;

/// A service that records the key of each request.
fn venue(keys: &Keys) -> saga_core::http::RemoteBuilder {
    let keys = Arc::clone(keys);
    Remote::builder("https://venue.test").service(Router::new().fallback(async move |headers: HeaderMap| {
        keys.lock().unwrap().push(headers["idempotency-key"].to_str().unwrap().to_owned());
    }))
}

#[tokio::test(start_paused = true)]
async fn an_undo_with_different_writes_under_one_key_opens_a_review() {
    for (style, expected) in [
        (Style::SharedKey, (1, true)),
        (Style::IgnoredErrors, (1, true)),
        (Style::SameRequest, (3, false)),
        (Style::Items, (3, false)),
        (Style::LaterItems, (3, false)),
        (Style::Deletes, (3, false)),
        (Style::Puts, (3, false)),
    ] {
        let (keys, store) = (Keys::default(), Arc::new(MemoryStore::with_clock(VirtualClock::start())));
        let venue = Venue(venue(&keys).build().unwrap(), style);
        let engine = Engine::builder(store, venue).saga::<booking>().start().await.unwrap();
        let end = engine.start(booking()).await.unwrap().outcome_or_review().await.unwrap();
        let releases = keys.lock().unwrap().len() - 1;
        assert_eq!((releases, matches!(end, OutcomeOrReview::Review(_))), expected, "{style:?}");
        let distinct = std::collections::BTreeSet::from_iter(keys.lock().unwrap().clone()).len() - 1;
        assert_eq!(distinct, if style == Style::SameRequest { 1 } else { releases }, "{style:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_retried_undo_does_not_reuse_a_key_for_the_next_listed_item() {
    static SEATS: Mutex<Vec<u32>> = Mutex::new(Vec::new());
    static SEEN: Mutex<Vec<HeaderMap>> = Mutex::new(Vec::new());
    // Deduplicates by key alone, and loses its first reply.
    let free = async |Path(seat): Path<u32>, headers: HeaderMap| {
        let mut seen = SEEN.lock().unwrap();
        if seen.iter().all(|earlier| earlier["idempotency-key"] != headers["idempotency-key"]) {
            SEATS.lock().unwrap().retain(|held| *held != seat);
        }
        seen.push(headers);
        if seen.len() == 1 { StatusCode::BAD_GATEWAY } else { StatusCode::OK }
    };
    let router = Router::new()
        .route("/holds", post(async || SEATS.lock().unwrap().extend([1, 2, 3])))
        .route("/seats", get(async || Json(SEATS.lock().unwrap().clone())))
        .route("/seats/{seat}", delete(free));
    let venue = Venue(Remote::builder("https://venue.test").service(router).build().unwrap(), Style::ListedDeletes);
    let store = Arc::new(MemoryStore::with_clock(VirtualClock::start()));
    let engine = Engine::builder(store, venue).saga::<booking>().start().await.unwrap();
    let end = engine.start(booking()).await.unwrap().outcome_or_review().await.unwrap();
    assert!(!matches!(end, OutcomeOrReview::Review(_)), "{end:?}");
    assert_eq!((SEATS.lock().unwrap().len(), SEEN.lock().unwrap().len()), (0, 3));
}

/// Finds the first ticket.
async fn find(cx: &StepCx<Remote>, _has_items: bool) -> Result<CheckResult<()>, HttpFailure> {
    let found = cx.env().get("/tickets").header("idempotency-key", cx.key()).send_optional(cx).await?;
    Ok(found.map_or(CheckResult::NotApplied, |_| CheckResult::Applied(())))
}

#[saga(version = 1, owner = "support")]
async fn issuing(cx: &mut Saga) -> Result<(), PlainFailure> {
    issue(cx, false).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_check_does_not_complete_a_step_whose_second_write_was_not_sent() {
    let (keys, store) = (Keys::default(), Arc::new(MemoryStore::with_clock(VirtualClock::start())));
    let engine = Engine::builder(store, venue(&keys).build().unwrap()).saga::<issuing>().start().await.unwrap();
    let end = engine.start(issuing()).await.unwrap().outcome_or_review().await.unwrap();
    assert!(matches!(end, OutcomeOrReview::Review(_)), "{end:?}");
    assert_eq!(keys.lock().unwrap().len(), 1);
}

#[step(irreversible, verifiable(check = find), idempotent(key))]
async fn issue(cx: &StepCx<Remote>, has_items: bool) -> Result<(), HttpFailure> {
    for seat in ["1", "é 2"] {
        let request = cx.env().post("/tickets").json(seat);
        if has_items { request.item(seat) } else { request }.send(cx).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_step_with_different_writes_under_one_key_is_in_doubt() {
    let keys = Keys::default();
    let call = TestCx::new(venue(&keys).build().unwrap()).call(|cx| issue(cx, false));
    assert_eq!(call.run().await.unwrap_err().code(), Some("key_reused"));
    assert_eq!((keys.lock().unwrap().len(), call.has_possible_effect()), (1, true));
}

#[tokio::test]
async fn an_undo_can_derive_the_keys_that_its_step_sent() {
    for form in [KeyForm::Long, KeyForm::Short, KeyForm::Uuid] {
        let keys = Keys::default();
        let call = TestCx::new(venue(&keys).key_form(form).build().unwrap()).call(|cx| issue(cx, true));
        call.run().await.unwrap();
        assert_eq!(*keys.lock().unwrap(), ["1", "é 2"].map(|seat| item_key(call.undo_cx().effect_key_in(form), seat)));
    }
}

#[step(irreversible, idempotent)]
async fn upsert(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    match cx.env().post("/seats").send(cx).await {
        Err(failure) if failure.is_refusal() => cx.env().patch("/seats").send(cx).await.map(drop),
        result => result.map(drop),
    }
}

#[tokio::test]
async fn a_step_that_needs_no_key_can_fall_back_after_a_rejection() {
    let venue = Router::new().route("/seats", patch(async || {}));
    let remote = Remote::builder("https://venue.test").service(venue).build().unwrap();
    TestCx::new(remote).call(upsert).run().await.unwrap();
}

#[step(irreversible, idempotent)]
async fn index(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post("/documents").send(cx).await?;
    cx.env().post("/refresh").send(cx).await.map(drop)
}

#[tokio::test]
async fn only_the_first_write_of_a_step_that_needs_no_key_has_the_key_of_the_step() {
    let keys = Keys::default();
    let call = TestCx::new(venue(&keys).build().unwrap()).call(index);
    call.run().await.unwrap();
    let has_key = |sent: &String| *sent == call.undo_cx().effect_key_in(KeyForm::Long);
    assert_eq!(Vec::from_iter(keys.lock().unwrap().iter().map(has_key)), [true, false]);
}

/// If this test fails, unfinished runs would repeat their effects after an upgrade.
#[test]
fn the_keys_of_items_never_change() {
    assert_eq!(item_key("key", "a:1"), "key:item:a%3A1");
    assert_eq!(item_key("XX7T00G1MA1ZBS68E699ANPNQBZ6RJG4", 7), "409995E1A30EBF901F4CC3191CFBEFB3");
    assert_eq!(item_key("19675345-07eb-4c99-83d6-b6028db38a7c", 7), "2c534a02-1a74-4454-9039-4e5910badd6f");
}

#[step(irreversible, idempotent(key))]
async fn void_or_refund(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post("/token").form(&[("grant_type", "client_credentials")]).send(cx).await?;
    match cx.env().post("/voids").send(cx).await {
        Err(failure) if failure.is_refusal() => cx.env().post("/refunds").send(cx).await.map(drop),
        result => result.map(drop),
    }
}

#[tokio::test]
async fn neither_a_token_request_nor_a_refused_write_uses_up_the_key() {
    let bank = Router::new().route("/voids", get(async || {})).fallback(async || {});
    let remote = Remote::builder("https://bank.test").service(bank).build().unwrap();
    TestCx::new(remote).call(void_or_refund).run().await.unwrap();
}
