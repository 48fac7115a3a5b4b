//! Sagas whose steps use the HTTP client, and the mock of the bank that they call. All but `logged` are correct.
#![allow(missing_docs, unreachable_pub, reason = "the names and attributes of these items describe them")]

use axum::Router;
use axum::extract::{Path, State};
use axum::routing::{delete, get, post};
use saga_core::decide::State as RunState;
use saga_core::http::{HeaderMap, HttpFailure, Remote, StatusCode, item_key, segment};
use saga_core::simulate::{End, Explore};
use saga_core::{KeyForm, PlainFailure, RunsOn, Saga, StepCx, UndoCx, saga, step};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

const URL: &str = "https://bank.test";

const SEATS: [&str; 2] = ["A-1", "A-2"];

#[derive(Default)]
struct Bank(Mutex<Ledger>);

impl Bank {
    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[derive(Default)]
struct Ledger {
    /// The ID and the kind of the object that was created under each key.
    objects: BTreeMap<String, (usize, &'static str)>,
    /// The keys of the released holds. A late request cannot use them.
    released: BTreeSet<String>,
    has_throttled: bool,
}

impl Ledger {
    /// Creates an object. A request with a known key gets the first response again, whatever it asks for.
    fn create(&mut self, kind: &'static str, headers: &HeaderMap) -> Result<String, StatusCode> {
        // The first request for a card is throttled, so an attempt ends between its two writes without any fault.
        if kind == "card" && !self.has_throttled {
            self.has_throttled = true;
            return Err(StatusCode::TOO_MANY_REQUESTS);
        }
        let new_id = self.objects.len();
        let key = match headers.get("idempotency-key").and_then(|key| key.to_str().ok()) {
            Some(key) => key.to_owned(),
            None => new_id.to_string(),
        };
        if self.released.contains(&key) {
            return Err(StatusCode::GONE);
        }
        let (id, _) = self.objects.entry(key).or_insert((new_id, kind));
        Ok(format!(r#"{{"id":{id}}}"#))
    }

    fn has(&self, kind: &str) -> bool {
        self.objects.iter().any(|(key, (_, known))| *known == kind && !self.released.contains(key))
    }
}

fn router(bank: Arc<Bank>) -> Router {
    let create = |kind| {
        post(async move |State(bank): State<Arc<Bank>>, headers: HeaderMap| bank.ledger().create(kind, &headers))
    };
    let release = async |State(bank): State<Arc<Bank>>, Path(key): Path<String>| {
        bank.ledger().released.insert(key);
    };
    let has_account = async |State(bank): State<Arc<Bank>>| bank.ledger().has("account").to_string();
    Router::new()
        .route("/holds", create("hold"))
        .route("/holds/{key}", delete(release))
        .route("/accounts", create("account"))
        .route("/accounts/anna", get(has_account))
        .route("/accounts/anna/cards", create("card"))
        .with_state(bank)
}

/// Gives the steps a client that sends its keys in this form, and answers its requests with the mock.
#[allow(clippy::expect_used, reason = "the URL is a valid constant")]
pub fn with_bank<S: RunsOn<Remote>>(setup: Explore<S>, form: KeyForm) -> Explore<S, Remote> {
    let client = move || Remote::builder(URL).key_form(form).build().expect("the URL is valid");
    setup.environment(move |_| client()).mock(URL, |world| router(world.state()))
}

/// Applies to the sagas that always unwind.
pub fn has_no_unnoticed_hold(end: &End) -> bool {
    end.review.is_some() || !end.world.state::<Bank>().ledger().has("hold")
}

pub fn has_card_if_completed(end: &End) -> bool {
    end.state != RunState::Completed || end.world.state::<Bank>().ledger().has("card")
}

#[step(compensable(undo = release_funds), idempotent(key), retry(max_attempts = 2))]
pub async fn hold_funds(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().post("/holds").send(cx).await?;
    Ok(())
}

/// Takes the bank's "not found" to mean that there is nothing to release.
async fn release_funds(cx: &UndoCx<Remote>) -> Result<(), HttpFailure> {
    cx.env().delete(format!("/holds/{}", segment(cx.effect_key()))).send_optional(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn withdrawn(cx: &mut Saga) -> Result<(), PlainFailure> {
    hold_funds(cx).await?;
    Err(PlainFailure::refused("the offer was withdrawn"))
}

#[step(compensable(undo = release_seats), idempotent(key), retry(max_attempts = 2))]
pub async fn hold_seats(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    for seat in SEATS {
        cx.env().post("/holds").json(seat).item(seat).send(cx).await?;
    }
    Ok(())
}

async fn release_seats(cx: &UndoCx<Remote>) -> Result<(), HttpFailure> {
    for seat in SEATS {
        let key = item_key(cx.effect_key(), seat);
        cx.env().delete(format!("/holds/{}", segment(key))).item(seat).send(cx).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn called_off(cx: &mut Saga) -> Result<(), PlainFailure> {
    hold_seats(cx).await?;
    Err(PlainFailure::refused("the show is off"))
}

/// Has a mistake if its client sends UUIDs. It reads the long key for a log, so its undo gets that form too.
#[step(compensable(undo = release_funds), idempotent(key))]
pub async fn hold_and_log(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    let _log_line = format!("holding funds under {}", cx.key());
    cx.env().post("/holds").send(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn logged(cx: &mut Saga) -> Result<(), PlainFailure> {
    hold_and_log(cx).await?;
    Err(PlainFailure::refused("the offer was withdrawn"))
}

/// Its retry skips the account if that exists, and so starts with another write than the first attempt did.
#[step(irreversible, idempotent, retry(max_attempts = 3))]
pub async fn open_account(cx: &StepCx<Remote>) -> Result<(), HttpFailure> {
    let has_account: bool = cx.env().get("/accounts/anna").send(cx).await?.json()?;
    if !has_account {
        cx.env().post("/accounts").send(cx).await?;
    }
    cx.env().post("/accounts/anna/cards").send(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn onboarding(cx: &mut Saga) -> Result<(), PlainFailure> {
    open_account(cx).await?;
    Ok(())
}
