//! The recipes of "HTTP steps" and of the module `http`: a service's own settings, several writes, and OAuth tokens.

use axum::http::{HeaderMap, StatusCode};
use axum::routing::{MethodRouter, post};
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::Instant;
use typed_sagas::http::{
    Class, HttpContext, HttpFailure, Preset, Remote, RemoteBuilder, Request, Response, item_key, segment,
};
use typed_sagas::testing::TestCx;
use typed_sagas::{StepOutput, prelude::*};

// ANCHOR: settings
fn venue(url: &str) -> RemoteBuilder {
    Remote::builder(url)
        .not_found(|response| response.json::<Value>().is_ok_and(|body| body["code"] == "no_such_hold"))
        .classify(|response| (response.status() == StatusCode::ACCEPTED).then_some(Class::Unknown))
}
// ANCHOR_END: settings

// ANCHOR: union
fn shop(url: &str) -> RemoteBuilder {
    Remote::builder(url).preset(Preset::GraphQl).classify(|response| {
        let body: Value = response.json().ok()?;
        // Each mutation selects `... on ErrorResult { errorCode }`.
        let has_failed = body["data"].as_object()?.values().any(|result| result["errorCode"].is_string());
        has_failed.then_some(Class::Unknown)
    })
}
// ANCHOR_END: union

#[tokio::test]
async fn an_error_in_a_union_fails_the_request() {
    for (result, is_ok) in [(json!({ "errorCode": "NOT_REFUNDABLE" }), false), (json!({ "id": "1" }), true)] {
        let api = Router::new().fallback(async move || Json(json!({ "data": { "refundOrder": result } })));
        let remote = shop("https://shop.example").service(api).build().unwrap();
        assert_eq!(remote.post("/graphql").send(&TestCx::new(()).undo_cx::<()>()).await.is_ok(), is_ok);
    }
}

// ANCHOR: items
#[step(compensable(undo = release), idempotent(key))]
async fn hold(cx: &StepCx<Remote>, seats: &[u32]) -> Result<(), HttpFailure> {
    for seat in seats {
        cx.env().post("/holds").json(seat).item(seat).send(cx).await?;
    }
    Ok(())
}

async fn release(cx: &UndoCx<Remote>, seats: &[u32], _made: StepOutput<'_, ()>) -> Result<(), HttpFailure> {
    for seat in seats {
        let key = item_key(cx.effect_key(), seat);
        cx.env().post("/releases").json(&key).item(seat).send_optional(cx).await?;
    }
    Ok(())
}
// ANCHOR_END: items

#[tokio::test]
async fn only_a_finished_release_or_a_missing_hold_completes_the_undo() {
    for (status, code, is_undone) in [(200, "", true), (202, "", false), (404, "no_such_hold", true), (404, "", false)]
    {
        let answer = async move || (StatusCode::from_u16(status).unwrap(), Json(json!({ "code": code })));
        let remote = venue("https://venue.example").service(Router::new().fallback(answer)).build().unwrap();
        let call = TestCx::new(remote).call(|cx| hold(cx, &[1, 2]));
        assert_eq!(call.undo(StepOutput::Unknown).await.is_ok(), is_undone, "{status} {code}");
    }
}

#[tokio::test]
async fn each_seat_is_held_and_released_under_its_own_key() {
    let holds = Arc::new(Mutex::new(BTreeSet::new()));
    let (added, removed) = (Arc::clone(&holds), Arc::clone(&holds));
    let add = async move |headers: HeaderMap| {
        added.lock().await.insert(headers["idempotency-key"].to_str().unwrap().to_owned());
    };
    let remove = async move |Json(key): Json<String>| Json(removed.lock().await.remove(&key));
    let mock = Router::new().route("/holds", post(add)).route("/releases", post(remove));
    let call = TestCx::new(venue("https://venue.example").service(mock).build().unwrap()).call(|cx| hold(cx, &[1, 2]));
    call.run().await.unwrap();
    assert_eq!(holds.lock().await.len(), 2);
    call.undo(StepOutput::Unknown).await.unwrap();
    assert!(holds.lock().await.is_empty());
}

// ANCHOR: oauth
struct Bank {
    api: Remote,
    /// The authorization server, from `login`.
    login: Remote,
    /// The current token, and the time to renew it.
    token: Mutex<Option<(String, Instant)>>,
}

fn login(url: &str, client_id: &str, secret: &str) -> RemoteBuilder {
    // OAuth requires both values to be URL-encoded.
    Remote::builder(url).basic_auth(segment(client_id), segment(secret))
}

#[derive(Deserialize)]
struct Grant {
    access_token: String,
    /// The lifetime in seconds. Some servers omit it, or send it as text.
    #[serde(default)]
    expires_in: Value,
}

impl Bank {
    async fn send(&self, cx: &impl HttpContext, request: Request<'_>) -> Result<Response, HttpFailure> {
        // Without a token, the request is not sent, so a retry is safe.
        let token = self.token(cx).await.map_err(|failure| failure.with_class(Class::Transient))?;
        let result = request.bearer(&token).send(cx).await;
        if result.as_ref().is_err_and(HttpFailure::is_unauthorized) {
            self.token.lock().await.take_if(|(current, _)| *current == token);
        }
        result
    }

    async fn token(&self, cx: &impl HttpContext) -> Result<String, HttpFailure> {
        let mut cached = self.token.lock().await;
        if let Some((token, _)) = cached.as_ref().filter(|(_, renew_at)| Instant::now() < *renew_at) {
            return Ok(token.clone());
        }
        let request = self.login.post("/token").form(&[("grant_type", "client_credentials")]);
        let grant: Grant = request.read_only().send(cx).await?.json()?;
        let lifetime = grant.expires_in.as_u64().unwrap_or(300).min(86_400);
        let renew_at = Instant::now() + Duration::from_secs(lifetime) * 9 / 10;
        *cached = Some((grant.access_token.clone(), renew_at));
        Ok(grant.access_token)
    }
}

#[step(irreversible, not_idempotent, unknown = review)]
async fn transfer(cx: &StepCx<Bank>, cents: u64) -> Result<(), HttpFailure> {
    cx.env().send(cx, cx.env().api.post("/transfers").json(&cents)).await.map(drop)
}
// ANCHOR_END: oauth

#[tokio::test(start_paused = true)]
async fn a_token_is_renewed_after_an_outage_a_revocation_and_its_expiry() {
    let logins = Arc::new(AtomicU32::new(0));
    let counter = Arc::clone(&logins);
    let grant = async move || match counter.fetch_add(1, Ordering::Relaxed) {
        0 => Err(StatusCode::BAD_GATEWAY),
        number => Ok(Json(json!({ "access_token": number.to_string(), "expires_in": 100 }))),
    };
    let pay = async |headers: HeaderMap| {
        if headers["authorization"] == "Bearer 1" { StatusCode::UNAUTHORIZED } else { StatusCode::CREATED }
    };
    let mock = Router::new().route("/token", post(grant)).route("/transfers", post(pay));
    let api = Remote::builder("https://bank.example").service(mock).build().unwrap();
    let test = TestCx::new(Bank { login: api.clone(), api, token: Mutex::default() });
    let retry = Some(Class::Transient);
    for (wait, class, expected_logins) in [(0, retry, 1), (0, retry, 2), (0, None, 3), (80, None, 3), (15, None, 4)] {
        tokio::time::sleep(Duration::from_secs(wait)).await;
        let call = test.call(|cx| transfer(cx, 500));
        assert_eq!(call.run().await.err().map(|failure| failure.class()), class);
        assert_eq!((call.has_possible_effect(), logins.load(Ordering::Relaxed)), (class.is_none(), expected_logins));
    }
}

/// Returns a bank whose authorization server is `token`, and which accepts every transfer.
fn bank(client_id: &str, secret: &str, token: MethodRouter) -> Bank {
    let mock = Router::new().route("/token", token).route("/transfers", post(async || StatusCode::CREATED));
    Bank {
        api: Remote::builder("https://bank.example").service(mock.clone()).build().unwrap(),
        login: login("https://login.example", client_id, secret).service(mock).build().unwrap(),
        token: Mutex::default(),
    }
}

#[tokio::test(start_paused = true)]
async fn a_token_without_a_numeric_lifetime_is_kept_for_some_minutes() {
    for grant in [json!({ "access_token": "1" }), json!({ "access_token": "1", "expires_in": "3599" })] {
        let logins = Arc::new(AtomicU32::new(0));
        let counter = Arc::clone(&logins);
        let token = async move || {
            counter.fetch_add(1, Ordering::Relaxed);
            Json(grant)
        };
        let test = TestCx::new(bank("shop", "secret", post(token)));
        for (wait, expected_logins) in [(0, 1), (260, 1), (20, 2)] {
            tokio::time::sleep(Duration::from_secs(wait)).await;
            test.call(|cx| transfer(cx, 500)).run().await.unwrap();
            assert_eq!(logins.load(Ordering::Relaxed), expected_logins);
        }
    }
}

#[tokio::test]
async fn the_clients_id_and_secret_are_form_encoded() {
    let token = async |headers: HeaderMap| {
        // `shop%3Aeu:a%2Bb%2Fc%25d` in Base64, as section 2.3.1 of RFC 6749 requires.
        if headers["authorization"] != "Basic c2hvcCUzQWV1OmElMkJiJTJGYyUyNWQ=" {
            return Err(StatusCode::UNAUTHORIZED);
        }
        Ok(Json(json!({ "access_token": "1", "expires_in": 100 })))
    };
    TestCx::new(bank("shop:eu", "a+b/c%d", post(token))).call(|cx| transfer(cx, 500)).run().await.unwrap();
}
