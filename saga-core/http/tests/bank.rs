//! A mock of a bank, and a saga whose real steps call it. Each `Quirk` changes how the steps or the bank behave.

use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::{get, post};
use axum::{Json, Router};
use saga_core::http::{HttpFailure, Remote, segment};
use saga_core::simulate::{Explore, explore};
use saga_core::{CheckResult, Done, KeyForm, Saga, StepCx, StepError, StepOutput, UndoCx, saga, step};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::SystemTime;

pub(crate) const URL: &str = "https://bank.test";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Quirk {
    None,
    DeclinesWithOk,
    FailsAfterTheEffect,
    EveryErrorIsARefusal,
    ServerErrorIsTransient,
    ThrottlingIsARefusal,
    StepSwallowsErrors,
    UndoSwallowsErrors,
    UndoSendsItsOwnKey,
    UndoSendsAnotherForm,
    UndoNeedsTheOutput,
    UndoNamesAnotherRecord,
    KeyIsNotSent,
    KeyIsInAnotherHeader,
    KeyChanges,
    BodyChanges,
    BodyHasUnixTime,
    BodyHasClockTime,
    BodyHasFixedTime,
    TwoRequestsShareAKey,
    CheckSwallowsErrors,
    CheckAlwaysFinds,
    CheckUsesAnotherForm,
}

#[derive(Debug, Default)]
pub(crate) struct Ledger {
    /// The ID of each hold, by key.
    holds: BTreeMap<String, usize>,
    released: BTreeSet<String>,
    created: usize,
}

impl Ledger {
    pub(crate) fn held(&self) -> usize {
        self.holds.keys().filter(|key| !self.released.contains(*key)).count()
    }
}

type Bank = State<(Arc<Mutex<Ledger>>, Quirk)>;

pub(crate) fn router(ledger: Arc<Mutex<Ledger>>, quirk: Quirk) -> Router {
    Router::new()
        .route("/holds", post(create))
        .route("/holds/{key}", get(find).delete(remove))
        .route("/payments", post(async || Json(json!({ "id": "paid" }))))
        .with_state((ledger, quirk))
}

async fn create(State((ledger, quirk)): Bank, headers: HeaderMap) -> Result<Json<Value>, StatusCode> {
    let mut ledger = ledger.lock().unwrap();
    if quirk == Quirk::DeclinesWithOk {
        return Ok(Json(json!({ "declined": true })));
    }
    ledger.created += 1;
    let new_id = ledger.created;
    let key = headers.get("idempotency-key").map_or(new_id.to_string(), |key| key.to_str().unwrap().to_owned());
    if ledger.released.contains(&key) {
        return Err(StatusCode::GONE);
    }
    let id = *ledger.holds.entry(key).or_insert(new_id);
    if quirk == Quirk::FailsAfterTheEffect { Err(StatusCode::BAD_GATEWAY) } else { Ok(Json(json!({ "id": id }))) }
}

async fn find(State((ledger, _)): Bank, Path(key): Path<String>) -> Result<Json<usize>, StatusCode> {
    let ledger = ledger.lock().unwrap();
    ledger.holds.get(&key).filter(|_| !ledger.released.contains(&key)).map(|id| Json(*id)).ok_or(StatusCode::NOT_FOUND)
}

async fn remove(State((ledger, _)): Bank, Path(key): Path<String>) {
    ledger.lock().unwrap().released.insert(key);
}

pub(crate) struct Shop {
    bank: Remote,
    quirk: Quirk,
}

impl Shop {
    pub(crate) fn new(quirk: Quirk) -> Shop {
        let builder = match quirk {
            Quirk::KeyIsNotSent => Remote::builder(URL).no_key_header(),
            Quirk::KeyIsInAnotherHeader => Remote::builder(URL).key_header("x-key"),
            _ => Remote::builder(URL),
        };
        Shop { bank: builder.build().unwrap(), quirk }
    }
}

#[step(compensable(undo = release), verifiable(check = find_hold, settle = "10s"), idempotent(key), retry(max_attempts = 2), allow(misused_key))]
async fn hold(cx: &StepCx<Shop>) -> Result<u64, HttpFailure> {
    let Shop { bank, quirk } = cx.env();
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs();
    let request = match quirk {
        Quirk::KeyChanges => bank.post("/holds").header("idempotency-key", format!("{}-{}", cx.key(), cx.attempt())),
        Quirk::BodyChanges => bank.post("/holds").json(&json!({ "attempt": cx.attempt() })),
        Quirk::BodyHasUnixTime => bank.post("/holds").json(&json!({ "expires": now + 3_600 })),
        Quirk::BodyHasClockTime => {
            bank.post("/holds").form(&[("at", format!("2026-01-01T10:{:02}:{:02}Z", now / 60 % 60, now % 60))])
        }
        Quirk::BodyHasFixedTime => bank.post("/holds").json(&json!({ "at": 1_800_000_000 })),
        _ => bank.post("/holds"),
    };
    let status = |failure: &HttpFailure| failure.status().map(|status| status.as_u16());
    let response: Value = match (request.send(cx).await, quirk) {
        (Err(failure), Quirk::EveryErrorIsARefusal) => return Err(HttpFailure::refused(failure.to_string())),
        (Err(failure), Quirk::ServerErrorIsTransient) if status(&failure) == Some(500) => {
            return Err(HttpFailure::transient(failure.to_string()));
        }
        (Err(failure), Quirk::ThrottlingIsARefusal) if status(&failure) == Some(429) => {
            return Err(HttpFailure::refused(failure.to_string()));
        }
        (Err(_), Quirk::StepSwallowsErrors) => return Ok(0),
        (result, _) => result?.json()?,
    };
    if *quirk == Quirk::TwoRequestsShareAKey {
        bank.post("/payments").send(cx).await?;
    }
    response["id"].as_u64().ok_or_else(|| HttpFailure::refused("declined"))
}

async fn find_hold(cx: &StepCx<Shop>) -> Result<CheckResult<u64>, HttpFailure> {
    let Shop { bank, quirk } = cx.env();
    let form = if *quirk == Quirk::CheckUsesAnotherForm { KeyForm::Short } else { KeyForm::Long };
    match (bank.get(format!("/holds/{}", segment(cx.key_in(form)))).send_optional(cx).await, quirk) {
        (Err(_), Quirk::CheckSwallowsErrors) => Ok(CheckResult::NotApplied),
        (Ok(None), Quirk::CheckAlwaysFinds) => Ok(CheckResult::Applied(1)),
        (_, Quirk::KeyIsNotSent | Quirk::KeyIsInAnotherHeader | Quirk::KeyChanges) => Ok(CheckResult::CannotTell),
        (_, Quirk::UndoNeedsTheOutput) => Ok(CheckResult::CannotTell),
        (result, _) => {
            Ok(result?.map(|found| found.json()).transpose()?.map_or(CheckResult::NotApplied, CheckResult::Applied))
        }
    }
}

async fn release(cx: &UndoCx<Shop>, made: StepOutput<'_, u64>) -> Result<(), HttpFailure> {
    let Shop { bank, quirk } = cx.env();
    let key = match (quirk, made) {
        (Quirk::UndoSendsItsOwnKey, _) => cx.undo_key().to_owned(),
        (Quirk::UndoSendsAnotherForm, _) => cx.effect_key_in(KeyForm::Uuid),
        (Quirk::UndoNamesAnotherRecord, _) => "basket".to_owned(),
        (Quirk::UndoNeedsTheOutput, StepOutput::Unknown) => return Ok(()),
        _ => cx.effect_key().to_owned(),
    };
    match bank.delete(format!("/holds/{}", segment(key))).send(cx).await {
        Err(failure) if *quirk != Quirk::UndoSwallowsErrors => Err(failure),
        _ => Ok(()),
    }
}

#[step(irreversible, idempotent(key), retry(max_attempts = 2))]
async fn pay(cx: &StepCx<Shop>, _hold: Done<hold>) -> Result<(), HttpFailure> {
    cx.env().bank.post("/payments").send(cx).await.map(drop)
}

#[saga(version = 1, owner = "support")]
pub(crate) async fn purchase(cx: &mut Saga) -> Result<(), StepError<HttpFailure>> {
    let held = hold(cx).await?;
    pay(cx, held).await?;
    Ok(())
}

pub(crate) fn simulation(quirk: Quirk) -> Explore<purchase, Shop> {
    explore(purchase).environment(move |_| Shop::new(quirk)).mock(URL, move |world| router(world.state(), quirk))
}
