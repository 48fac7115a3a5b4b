//! Idempotency keys.

use super::{SHOP, assert_problem};
use crate::company::sagas::{Proceed, account, tab, trip};
use crate::company::{ADMIN, Company, Response, identify, request, send};
use axum::Router;
use saga_api::Api;
use saga_core::journal::Discrepancy;
use saga_core::operator::OperatorClient;
use saga_core::store::{OperatorStore, Page, RunFilter, Store};
use saga_faults::wait_until;
use saga_sqlite::SqliteStore;
use std::sync::Arc;

pub async fn keyed(api: &Router, user: &str, key: &str, line: &str) -> Response {
    let mut request = request(user, line);
    request.headers_mut().insert("idempotency-key", key.parse().unwrap());
    send(api, request).await
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_repeats_on_two_servers_perform_each_action_once() {
    let company = Company::open().await;
    let second = OperatorClient::new(Arc::new(SqliteStore::open(company.path("company.db")).unwrap()));
    let servers = [company.api.clone(), Api::new(second, identify).router()];
    let (asking, large) = (company.asking("", "a", 100).await.run, company.in_doubt("", "b", 240_000).await.run);
    let (small, disputed) = (company.in_doubt("", "c", 100).await.run, company.asking("", "d", 100).await.run);
    let (trip, tab) = (company.engine.start(trip(1)).await.unwrap(), company.engine.start(tab()).await.unwrap().id());
    let admin = company.operator(ADMIN);
    let effect = admin.effect(&admin.run(disputed, false).await.unwrap().steps[0].key).await.unwrap().unwrap();
    assert!(admin.dispute(&effect, Discrepancy::AmountDiffers, "differs", "r").await.unwrap().is_accepted());
    let dispute = company.records("dispute").await[0].deed.review.unwrap();
    for (action, line) in [
        ("start", r#"POST /v1/sagas/tab/runs {"input":{}}"#.to_owned()),
        ("send", format!(r#"POST /v1/runs/{}/signals/Proceed {{"value":{{"note":"first"}}}}"#, trip.id())),
        ("ask", format!(r#"POST /v1/runs/{tab}/requests/Add {{"value":{{"cents":5}},"wait":30}}"#)),
        ("answer", format!(r#"POST /v1/runs/{asking}/answers/Verdict {{"value":"Ship","reason":"r"}}"#)),
        ("propose", format!(r#"POST /v1/runs/{large}/reviews/1/decisions/compensate {{"reason":"r"}}"#)),
        ("retry", format!(r#"POST /v1/runs/{small}/reviews/1/decisions/retry {{"reason":"r"}}"#)),
        (
            "escalate",
            format!(r#"POST /v1/runs/{disputed}/reviews/{dispute}/decisions/escalate {{"owner":"bank","reason":"r"}}"#),
        ),
        ("cancel", format!(r#"POST /v1/runs/{disputed}/cancel {{"reason":"r"}}"#)),
    ] {
        let mut calls = tokio::task::JoinSet::new();
        for (api, line) in servers.iter().cycle().take(6).map(|api| (api.clone(), line.clone())) {
            calls.spawn(async move { keyed(&api, ADMIN, action, &line).await });
        }
        let (mut responses, late) = (calls.join_all().await, keyed(&servers[1], ADMIN, action, &line).await);
        assert_eq!(late.json()["replayed"], true, "{action}: {late:?}");
        let performers = responses.iter().filter(|response| response.json()["replayed"] == false).count();
        assert_eq!(performers, 1, "{action}: {responses:?}");
        let result =
            |response: Response| (response.status, response.json()["run"].clone(), response.json()["reply"].clone());
        let expected = result(late);
        assert_eq!(Vec::from_iter(responses.drain(..).map(result)), vec![expected; 6], "{action}");
        assert_eq!(
            company.records(action).await.iter().filter(|record| record.refused.is_none()).count(),
            1,
            "{action}"
        );
    }
    // The run would have ended if it had received the first signal twice.
    trip.send(Proceed { note: "second".to_owned() }).await.unwrap();
    assert_eq!(
        company.call(ADMIN, &format!("GET /v1/runs/{}/outcome?wait=30", trip.id())).await.json()["result"]["value"],
        "second"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_belongs_to_one_accepted_request_of_one_principal() {
    let (company, start) = (Company::open().await, r#"POST /v1/sagas/trip/runs {"input":{"cents":1}}"#);
    let api = &company.api;
    assert_problem(&keyed(api, SHOP, "k", &start.replace(":1", ":1.5")).await, 422, "invalid");
    assert_eq!(keyed(api, SHOP, "k", &start.replace("}}", r#"},"dry_run":true}"#)).await.json()["result"], "planned");
    assert_eq!(keyed(api, SHOP, "k", start).await.json()["replayed"], false);
    assert_problem(&keyed(api, SHOP, "k", &start.replace(":1", ":2")).await, 409, "idempotency-key-reused");
    assert_problem(&keyed(api, "webshop/operator/globex/", "k", start).await, 409, "idempotency-key-reused");
    assert_eq!(keyed(api, "other/operator/globex/", "k", start).await.json()["replayed"], false);
    assert_problem(&keyed(api, SHOP, "two words", start).await, 400, "malformed");
    assert_eq!(company.store.list(RunFilter::default(), Page::first(9)).await.unwrap().len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn later_requests_delete_expired_keys() {
    let (company, start) = (Company::open().await, r#"POST /v1/sagas/tab/runs {"input":{}}"#);
    let registers = company.store.registers().unwrap();
    let receipts =
        async || company.store.operator_state().unwrap().states_from("operator-state receipt", 999).await.unwrap();
    for key in ["old", "recent"] {
        keyed(&company.api, SHOP, key, start).await;
        for (name, text) in receipts().await.into_iter().filter(|_| key == "old") {
            let mut receipt: serde_json::Value = serde_json::from_str(&text).unwrap();
            receipt["at"] = "1999-01-01T00:00:00.000000Z".into();
            let aged = receipt.to_string();
            assert!(registers.swap_register(&name, Some(text), Some(aged)).await.unwrap());
        }
    }
    let mut keys = 0..;
    wait_until!({
        keyed(&company.api, SHOP, &keys.next().unwrap().to_string(), start).await;
        receipts().await.iter().all(|(_, text)| !text.contains("\"at\":\"19"))
    });
    assert_eq!(keyed(&company.api, SHOP, "recent", start).await.json()["replayed"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_reach_an_endless_saga_once_while_its_turns_end() {
    let company = Company::open().await;
    let first = company.engine.start(account(0)).await.unwrap().id();
    let add = format!(r#"POST /v1/runs/{first}/requests/Add {{"value":{{"cents":1}},"wait":30}}"#);
    let mut callers = tokio::task::JoinSet::new();
    // Each pair of callers sends the same keys.
    for (caller, api, add) in (0..6).map(|caller| (caller, company.api.clone(), add.clone())) {
        callers.spawn(async move {
            let mut balances = Vec::new();
            for call in 0..15 {
                let response = keyed(&api, ADMIN, &format!("{}-{call}", caller / 2), &add).await;
                let balance = response.json()["reply"]["answer"]["value"].as_u64();
                balances.push(balance.unwrap_or_else(|| panic!("{response:?}")));
            }
            balances
        });
    }
    let mut balances = callers.join_all().await.concat();
    balances.sort_unstable();
    assert_eq!(balances, Vec::from_iter((1..=45).flat_map(|balance| [balance; 2])));
    assert!(company.call(ADMIN, &format!("GET /v1/runs/{first}")).await.json()["next_turn"].is_string());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repeated_start_may_have_another_context() {
    let company = Company::open().await;
    let start = |id: &str| format!(r#"POST /v1/sagas/tab/runs {{"input":{{}},"context":{{"request":"{id}"}}}}"#);
    let first = keyed(&company.api, ADMIN, "k", &start("first")).await.json();
    let again = keyed(&company.api, ADMIN, "k", &start("retry")).await.json();
    assert_eq!((&again["run"], &again["replayed"]), (&first["run"], &true.into()), "{again}");
    let show = format!("GET /v1/runs/{}", first["run"].as_str().unwrap());
    assert_eq!(send(&company.api, request(ADMIN, &show)).await.json()["context"]["value"]["request"], "first");
    let long = keyed(&company.api, ADMIN, "other", &start(&"x".repeat(256))).await;
    assert!(long.status == 422 && long.json().to_string().contains("255 bytes"), "{long:?}");
}
