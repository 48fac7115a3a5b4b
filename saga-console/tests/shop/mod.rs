//! The shared fixture: a small shop on a SQLite file whose bank can lose replies, and helpers that send requests to its
//! console.
#![allow(dead_code, unreachable_pub, missing_docs, reason = "each test file uses its own part")]

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, Request, StatusCode, header};
use saga_console::Console;
use saga_core::operator::{Operator, OperatorClient, Principal, ReviewView, Role};
use saga_core::store::audit::{Actor, ActorKind, AuditFilter, Recorded};
use saga_core::store::{OperatorStore, Page, ReviewFilter};
use saga_core::time::days;
use saga_core::{
    CheckResult, Done, Engine, Failure, RunId, Saga, Settings, Signal, StepCx, StepError, UndoCx, saga, signal, sleep,
    step,
};
use saga_faults::wait_for;
pub use saga_faults::{Act, FakeRemote, RemoteError};
use saga_sqlite::SqliteStore;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;
use tower::ServiceExt;

/// The errors of the fake bank.
#[derive(Debug, Clone, PartialEq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum BankError {
    #[failure(unknown, code = "timeout", reference = reference)]
    #[error("the bank took the request and did not answer")]
    NoReply { reference: String },
    #[failure(refused, code = "refused")]
    #[error("{0}")]
    Refused(String),
}

/// Converts a result of the fake remote service to a bank result.
fn bank(result: Result<u64, RemoteError>, key: &str) -> Result<u64, BankError> {
    result.map_err(|error| match error {
        RemoteError::Lost => BankError::NoReply { reference: format!("pay_{}", key.get(24..36).unwrap_or("0")) },
        other => BankError::Refused(format!("the bank says: {other}")),
    })
}

#[step(compensable(undo = free_table), idempotent(key), timeout = "2s")]
pub async fn reserve_table(cx: &StepCx<FakeRemote>, guests: u32) -> Result<u64, RemoteError> {
    let _ = guests;
    cx.env().act("reserve_table", cx.key(), 1).await
}
pub async fn free_table(cx: &UndoCx<FakeRemote>, _guests: u32, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("free_table", cx.undo_key(), -1).await.map(drop)
}

// Some tests retry this step from a day-old review, so its idempotency key must stay valid longer than a day.
#[step(compensable(undo = refund), verifiable(check = find_charge), idempotent(key, ttl = "7d"), unknown = review, owner = "payments", redact(card), timeout = "2s")]
pub async fn charge_card(cx: &StepCx<FakeRemote>, card: &str, cents: u64) -> Result<u64, BankError> {
    let _ = (card, cents);
    bank(cx.env().act("charge_card", cx.key(), 1).await, cx.key())
}
pub async fn refund(cx: &UndoCx<FakeRemote>, _card: &str, _cents: u64, _made: Option<&u64>) -> Result<(), BankError> {
    bank(cx.env().act("refund", cx.undo_key(), -1).await, cx.undo_key()).map(drop)
}
pub async fn find_charge(cx: &StepCx<FakeRemote>, _card: &str, _cents: u64) -> Result<CheckResult<u64>, BankError> {
    cx.env().look("charge_card", cx.key()).await.map_err(|error| BankError::Refused(error.to_string()))
}

#[step(irreversible, idempotent(key), retriable, timeout = "2s")]
pub async fn tell_kitchen(cx: &StepCx<FakeRemote>, charge: Done<charge_card>) -> Result<u64, RemoteError> {
    let _ = charge;
    cx.env().act("tell_kitchen", cx.key(), 1).await
}

#[derive(Debug, Serialize, Deserialize, Signal)]
pub enum Guests {
    Arrived,
    Cancelled,
}

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize)]
pub enum NoDinner {
    #[error("the guests did not come")]
    NoGuests,
    #[error(transparent)]
    FakeRemote(#[from] StepError<RemoteError>),
    #[error(transparent)]
    Bank(#[from] StepError<BankError>),
}

/// Reserves a table, charges the card, waits for the guests, and notifies the kitchen.
#[saga(version = 1, owner = "restaurant", deadline = "30d")]
pub async fn dinner(cx: &mut Saga, guests: u32, card: String, cents: u64) -> Result<u64, NoDinner> {
    reserve_table(cx, guests).await?;
    let charge = charge_card(cx, &card, cents).await?;
    match signal::<Guests>(cx).within(days(2)).await {
        Some(Guests::Arrived) => {}
        Some(Guests::Cancelled) | None => return Err(NoDinner::NoGuests),
    }
    Ok(tell_kitchen(cx, charge).await?.into_inner())
}

#[step(compensable(undo = take_back), idempotent(key), unknown = review, approval = "two", timeout = "2s")]
pub async fn transfer(cx: &StepCx<FakeRemote>, amount: f64, account: u64, to: &str) -> Result<u64, BankError> {
    let _ = (amount, account);
    if to.contains('<') {
        return Err(BankError::Refused(format!("no such account: {to}")));
    }
    bank(cx.env().act("transfer", cx.key(), 1).await, cx.key())
}
pub async fn take_back(
    cx: &UndoCx<FakeRemote>,
    _amount: f64,
    _account: u64,
    _to: &str,
    _made: Option<&u64>,
) -> Result<(), BankError> {
    bank(cx.env().act("take_back", cx.undo_key(), -1).await, cx.undo_key()).map(drop)
}

/// Pays a supplier. Decisions on its review need a second person.
#[saga(version = 1, owner = "payments")]
pub async fn payout(cx: &mut Saga, amount: f64, account: u64, to: String) -> Result<u64, StepError<BankError>> {
    Ok(transfer(cx, amount, account, &to).await?.into_inner())
}

/// A saga that only sleeps.
#[saga(version = 3, owner = "restaurant")]
pub async fn reminder(cx: &mut Saga, guest: String) -> Result<String, StepError<RemoteError>> {
    sleep(cx, days(1)).await;
    Ok(guest)
}

pub struct TestShop {
    pub folder: TempDir,
    pub remote: FakeRemote,
    pub store: Arc<SqliteStore>,
    pub engine: Engine<FakeRemote>,
    pub client: OperatorClient,
    pub app: Router,
}

fn settings() -> Settings {
    let mut settings = Settings::default();
    settings.poll = Duration::from_millis(50);
    settings
}

/// Starts a worker for the shop's sagas.
pub async fn engine(store: &Arc<SqliteStore>, remote: &FakeRemote) -> Engine<FakeRemote> {
    let engine = Engine::builder(store.clone(), remote.clone()).saga::<dinner>().saga::<payout>().saga::<reminder>();
    engine.settings(settings()).start().await.unwrap()
}

/// Creates the shop. Its console takes the user from the `x-from` header.
pub async fn shop() -> TestShop {
    let folder = tempfile::tempdir().unwrap();
    let (remote, store) = (FakeRemote::default(), Arc::new(SqliteStore::open(folder.path().join("shop.db")).unwrap()));
    let engine = engine(&store, &remote).await;
    let client = OperatorClient::new(store.clone());
    let app = Console::new(client.clone(), authenticate).router();
    TestShop { folder, remote, store, engine, client, app }
}

/// Returns the principal named by the `x-from` header, such as `anna operator`.
pub fn authenticate(request: &axum::http::request::Parts) -> Option<Principal> {
    let (name, role) = request.headers.get("x-from")?.to_str().ok()?.split_once(' ')?;
    Some(principal(name, Role::named(role)?))
}

pub fn principal(name: &str, role: Role) -> Principal {
    let actor = Actor { id: name.to_owned(), name: name.to_uppercase(), kind: ActorKind::Person };
    Principal { actor, role, payloads: role != Role::Viewer, origin: "a test".to_owned() }
}

/// A response with its body read as text.
#[derive(Debug)]
pub struct TestResponse {
    pub status: StatusCode,
    pub headers: HeaderMap,
    pub text: String,
}

impl TestResponse {
    /// Asserts that the response is a redirect, and returns its location.
    pub fn location(&self) -> &str {
        assert_eq!(self.status, StatusCode::SEE_OTHER, "{}", self.text);
        self.headers[header::LOCATION].to_str().unwrap()
    }

    /// Returns the value of a hidden field.
    pub fn hidden(&self, name: &str) -> String {
        let start = format!("name=\"{name}\" value=\"");
        let (_, after) = self.text.split_once(&start).unwrap_or_else(|| panic!("no {name} in {}", self.text));
        after.split_once('"').unwrap().0.to_owned()
    }
}

pub async fn send(app: &Router, request: Request<Body>) -> TestResponse {
    let response = app.clone().oneshot(request).await.unwrap();
    let (parts, body) = response.into_parts();
    let body = to_bytes(body, usize::MAX).await.unwrap();
    TestResponse { status: parts.status, headers: parts.headers, text: String::from_utf8(body.to_vec()).unwrap() }
}

/// Sends a GET request as the user `from`.
pub async fn get(app: &Router, from: &str, path: &str) -> TestResponse {
    send(app, Request::get(path).header("x-from", from).body(Body::empty()).unwrap()).await
}

/// Submits a form from the same origin, as the user `from`.
pub async fn post(app: &Router, from: &str, path: &str, form: &[(&str, &str)]) -> TestResponse {
    let body = form_urlencoded::Serializer::new(String::new()).extend_pairs(form).finish();
    let request = Request::post(path).header("x-from", from).header("sec-fetch-site", "same-origin");
    send(app, request.body(Body::from(body)).unwrap()).await
}

impl TestShop {
    pub fn operator(&self, name: &str, role: Role) -> Operator {
        self.client.operator(principal(name, role))
    }

    /// Starts a dinner whose charge gets no reply, and waits for its review.
    pub async fn dinner_in_review(&self, key: &str) -> ReviewView {
        self.remote.script("charge_card", &[Act::LoseReply]);
        let run = self.engine.start(dinner(4, "4111".to_owned(), 18_000)).key(key).await.unwrap().id();
        self.open_review(run).await
    }

    pub async fn open_review(&self, run: RunId) -> ReviewView {
        let filter = ReviewFilter { run: Some(run), ..ReviewFilter::default() };
        let anna = self.operator("anna", Role::Operator);
        let open = async || anna.reviews(filter.clone(), Page::first(9)).await.unwrap();
        wait_for!(open().await.into_iter().find(|review| review.decided.is_none()), seconds = 10)
    }

    /// Returns the audit records, oldest first.
    pub async fn audit_records(&self) -> Vec<Recorded> {
        let entries = self.store.audit(AuditFilter::default(), 0, 1_000).await.unwrap();
        entries.into_iter().map(|entry| entry.recorded).collect()
    }
}

/// Returns the path of a review, followed by `suffix`.
pub fn path(review: &ReviewView, suffix: &str) -> String {
    format!("/runs/{}/reviews/{}{suffix}", review.run, review.review)
}
