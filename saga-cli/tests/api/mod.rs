//! The HTTP API.

mod breakers;
mod client_role;
mod deploys;
mod failures;
mod idempotency;
mod javascript;
mod progress;
mod python;
mod requests;
mod retention;
mod revealed;
mod schemas;
pub mod stores;
mod unreadable_signals;

use crate::company::sagas::{Proceed, card, trip};
use crate::company::{ADMIN, Company, Response};
use saga_core::{Engine, EngineBuilder, RunId, Settings};
use saga_faults::{Act, FakeRemote, wait_until};
use serde_json::{Value, json};

const PROGRAM: &str = "program/operator//";
const SHOP: &str = "webshop/operator/acme/";

/// Asserts that the response is problem details of this kind.
#[track_caller]
fn assert_problem(response: &Response, status: u16, kind: &str) {
    assert_eq!(response.headers["content-type"], "application/problem+json", "{response:?}");
    let problem = response.json();
    let expected = (status, &json!(status), &json!(format!("urn:typed-sagas:problem:{kind}")));
    assert_eq!((response.status, &problem["status"], &problem["type"]), expected, "{problem}");
}

/// Returns the builder of another worker of the company.
fn worker(company: &Company) -> EngineBuilder<FakeRemote> {
    let mut settings = Settings::default();
    settings.poll = std::time::Duration::from_millis(20);
    Engine::builder(company.store.clone(), company.bank.clone()).settings(settings)
}

/// Returns settings under which a worker soon stops waiting for another one that can read a value.
fn short_search() -> Settings {
    let mut settings = Settings::default();
    settings.poll = std::time::Duration::from_millis(20);
    settings.missing_after = std::time::Duration::from_millis(200);
    settings
}

/// Starts a run.
async fn start(company: &Company, user: &str, saga: &str, input: Value) -> RunId {
    let started = ok(company, user, &format!("POST /v1/sagas/{saga}/runs {}", json!({"input": input}))).await;
    started["run"].as_str().unwrap().parse().unwrap()
}

/// Waits for the end of a run.
async fn outcome(company: &Company, user: &str, run: RunId) -> Value {
    ok(company, user, &format!("GET /v1/runs/{run}/outcome?wait=30")).await
}

/// Makes a call that must succeed.
async fn ok(company: &Company, user: &str, line: &str) -> Value {
    let response = company.call(user, line).await;
    assert_eq!(response.status, 200, "{line}: {}", response.text);
    response.json()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_starts_an_order_answers_its_review_and_reads_the_outcome() {
    let company = Company::open().await;
    let start = r#"POST /v1/sagas/order/runs {"input":{"customer":"Ida","cents":18446744073709551615},"key":"o-1"}"#;
    let run = ok(&company, SHOP, start).await["run"].as_str().unwrap().to_owned();
    let taken = company.call(SHOP, start).await;
    assert_problem(&taken, 409, "run-key-taken");
    assert_eq!(taken.json()["run"], run);
    company.review(run.parse().unwrap()).await;
    let pending = ok(&company, SHOP, &format!("GET /v1/runs/{run}/outcome?wait=1")).await;
    assert_eq!(
        (&pending["ended"], &pending["tenant"], &pending["result"]),
        (&json!(false), &json!("acme"), &Value::Null)
    );
    assert_eq!(ok(&company, SHOP, &format!("GET /v1/runs/{run}")).await["input"]["value"]["cents"], u64::MAX);

    let answer = |value: &str| format!(r#"POST /v1/runs/{run}/answers/Verdict {{"value":{value},"reason":"checked"}}"#);
    assert_problem(&company.call(SHOP, &answer(r#"{"Hold":{"days":300}}"#)).await, 422, "invalid");
    assert_problem(&company.call("vera/viewer//", &answer("\"Ship\"")).await, 403, "forbidden");
    let (waiting, answering) = (format!("GET /v1/runs/{run}/outcome?wait=60"), answer("\"Ship\""));
    let (outcome, answered) = tokio::join!(ok(&company, SHOP, &waiting), ok(&company, SHOP, &answering));
    assert_eq!((&answered["result"], &outcome["state"]), (&json!("carried_out"), &json!("completed")));
    assert_eq!(outcome["result"], json!({"visible": true, "value": "Ida: Ship"}));
    assert_eq!(
        ok(&company, "vera/viewer//", &waiting).await["result"],
        json!({"visible": false, "placeholder": "[not shown]"})
    );
    let records = company.records("answer").await;
    let actors = Vec::from_iter(records.iter().map(|record| (record.deed.actor.id.as_str(), record.refused.is_some())));
    assert_eq!(actors, [("webshop", true), ("vera", true), ("webshop", false)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_is_answered_and_a_plain_signal_cannot_be_asked() {
    let company = Company::open().await;
    let run = ok(&company, SHOP, r#"POST /v1/sagas/tab/runs {"input":{}}"#).await["run"].as_str().unwrap().to_owned();
    let add = |wait: u32| format!(r#"POST /v1/runs/{run}/requests/Add {{"value":{{"cents":2.50e2}},"wait":{wait}.0}}"#);
    assert_eq!(ok(&company, SHOP, &add(30)).await["reply"]["answer"]["value"], 250);

    let admin = company.operator(ADMIN);
    assert!(admin.pause_run(run.parse().unwrap(), "r").await.unwrap().is_accepted());
    wait_until!(ok(&company, SHOP, &format!("GET /v1/runs/{run}")).await["state"] == "paused");
    let (second, third) = (ok(&company, SHOP, &add(0)).await, ok(&company, SHOP, &add(0)).await);
    assert_eq!(second["reply"]["state"], "pending");
    assert!(admin.resume_run(run.parse().unwrap(), "").await.unwrap().is_accepted());
    let reply =
        |asked: &Value| format!("GET /v1/runs/{run}/replies/{}?wait=30", asked["reply"]["request"].as_str().unwrap());
    assert_eq!(ok(&company, SHOP, &reply(&second)).await["answer"]["value"], 500);
    assert_eq!(ok(&company, SHOP, &reply(&third)).await["state"], "unanswered");
    assert_problem(&company.call(SHOP, &format!("GET /v1/runs/{run}/replies/{run}")).await, 404, "not-found");

    let trip = company.engine.start(trip(1)).await.unwrap().id();
    let asked =
        company.call(ADMIN, &format!(r#"POST /v1/runs/{trip}/requests/Proceed {{"value":{{"note":""}}}}"#)).await;
    assert_problem(&asked, 404, "not-found");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_action_with_a_plan_does_nothing_once_the_plan_has_changed() {
    let company = Company::open().await;
    let handle = company.engine.start(trip(500_000)).await.unwrap();
    let cancel = |rest: Value| format!("POST /v1/runs/{}/cancel {rest}", handle.id());
    let plan = async || ok(&company, ADMIN, &cancel(json!({"reason": "r", "dry_run": true}))).await["plan"].clone();
    let early = plan().await;
    assert_eq!(early["effects"], json!([]));
    handle.send(Proceed { note: String::new() }).await.unwrap();
    let charge = json!({"step": "charge", "fate": "is undone", "amount": {"units": 500_000, "currency": "EUR"}});
    wait_until!(
        plan().await["effects"][1] == charge
            && handle.status().await.unwrap().why.is_some_and(|why| why.contains("Proceed"))
    );
    assert_problem(&company.call(ADMIN, &cancel(json!({"reason": "r", "plan": early["token"]}))).await, 409, "stale");
    assert!(!handle.status().await.unwrap().cancel_requested);
    let accepted = ok(&company, ADMIN, &cancel(json!({"reason": "r", "plan": plan().await["token"]}))).await;
    assert_eq!(accepted["result"], "accepted");
    assert_eq!(company.records("cancel").await.len(), 2, "dry runs are not audited");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_person_must_enter_a_redacted_output() {
    let company = Company::open().await;
    company.bank.script("issue_card", &[Act::LoseReply]);
    let handle = company.engine.start(card()).await.unwrap();
    let path = format!("/v1/runs/{}/reviews/{}", handle.id(), company.review(handle.id()).await.review);
    let propose = format!(r#"POST {path}/decisions/mark_applied {{"output":4111,"reason":"r"}}"#);
    assert_eq!(ok(&company, ADMIN, &propose).await["result"], "proposed");
    let proposal = ok(&company, ADMIN, &format!("GET {path}")).await["proposal"].clone();
    assert_eq!(proposal["output"], json!({"visible": false, "placeholder": "[redacted]"}));
    let approve = |output: &str| format!(r#"POST {path}/approval {{"proposed_at":{}{output}}}"#, proposal["at"]);
    assert_problem(&company.call(ADMIN, &approve(r#","output":4111"#)).await, 403, "forbidden");
    assert_problem(&company.call("carl/approver//", &approve("")).await, 409, "output-required");
    assert_problem(&company.call("carl/approver//", &approve(r#","output":4112"#)).await, 409, "output-mismatch");
    let guess = ok(&company, "carl/approver//", &approve(r#","output":4112,"dry_run":true"#)).await;
    assert_eq!(guess["result"], "planned", "a dry run is not audited, so it must not test a guess");
    let blind = company.command("carl/approver//", &format!("review approve {} --yes", handle.id()));
    assert!(blind.status == 3 && blind.text.contains("with `--result`"), "{blind:?}");
    assert_eq!(ok(&company, "carl/approver//", &approve(r#","output":4111"#)).await["result"], "carried_out");
    let outcome = ok(&company, ADMIN, &format!("GET /v1/runs/{}/outcome?wait=30", handle.id())).await;
    assert_eq!(outcome["result"]["placeholder"], "[redacted]");
    assert!(!company.command(ADMIN, "audit export").text.contains(":411"));
}

#[tokio::test(flavor = "multi_thread")]
async fn cursors_visit_everything_once_while_runs_come_and_go() {
    let company = Company::open().await;
    for key in ["a", "b", "c", "d", "e"] {
        company.asking("acme", key, 100).await;
    }
    for (list, expected) in [("runs", "edcba"), ("reviews", "abcde")] {
        let (mut cursor, mut keys) = (Some(String::new()), String::new());
        while let Some(after) = cursor {
            let page = ok(&company, SHOP, &format!("GET /v1/{list}?saga=order&limit=2{after}")).await;
            keys.extend(page[list].as_array().unwrap().iter().map(|item| item["key"].as_str().unwrap()));
            cursor = page["next"].as_str().map(|next| format!("&cursor={next}"));
            if list == "reviews" {
                let run = page[list][0]["run"].as_str().unwrap();
                ok(&company, SHOP, &format!(r#"POST /v1/runs/{run}/answers/Verdict {{"value":"Ship","reason":"r"}}"#))
                    .await;
            }
        }
        assert_eq!(keys, expected);
    }
    let count =
        async |query: &str| ok(&company, SHOP, &format!("GET /v1/{query}")).await["runs"].as_array().unwrap().len();
    assert_eq!(count("runs?label=customer%3DCustomer-acme&state=waiting&state=paused").await, 2);
    assert_eq!(count("runs?created_from=2999-01-01T00:00:00%2B01:00").await, 0);
    assert_eq!(count("runs?saga=").await, 0, "an empty filter must not match everything");
    assert_eq!(count("search?text=CUSTOMER-ACME").await, 5);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_document_has_the_schemas_of_the_registered_sagas() {
    let company = Company::open().await;
    let mounted = axum::Router::new().nest_service("/sagas", company.api.clone());
    let document =
        crate::company::send(&mounted, crate::company::request(SHOP, "GET /sagas/v1/openapi.json")).await.json();
    assert_eq!(document["servers"], json!([{"url": "/sagas"}]));
    let body = |path: &str| &document["paths"][path]["post"]["requestBody"]["content"]["application/json"]["schema"]["properties"];
    assert_eq!(body("/v1/sagas/order/runs")["input"]["properties"]["cents"]["type"], "integer");
    assert_eq!(body("/v1/runs/{run}/requests/Add")["value"]["required"], json!(["cents"]));
    assert!(body("/v1/runs/{run}/answers/Verdict")["value"].to_string().contains("Hold"));
    assert!(body("/v1/runs/{run}/requests/Verdict").is_null() && body("/v1/runs/{run}/answers/Proceed").is_null());
}

#[tokio::test(flavor = "multi_thread")]
async fn each_front_end_warns_of_a_request_in_progress() {
    let company = Company::open().await;
    company.bank.script("issue_card", &[Act::LoseReply]);
    let run = company.engine.start(card()).await.unwrap().id();
    let path = format!("/runs/{run}/reviews/{}", company.review(run).await.review);
    let warning = ok(&company, ADMIN, &format!("GET /v1{path}")).await["warning"].as_str().unwrap().to_owned();
    let mark = format!(r#"POST /v1{path}/decisions/mark_not_applied {{"reason":"r","dry_run":true}}"#);
    assert_eq!(ok(&company, ADMIN, &mark).await["plan"]["warnings"], json!([warning]));
    for shown in [
        company.page(ADMIN, &format!("GET {path}")).await,
        company.command(ADMIN, &format!("review show {run}")),
        company.command(ADMIN, &format!("review resolve {run} --with not-applied --reason r --yes")),
        company.command("carl/approver//", &format!("review approve {run} --yes")),
    ] {
        assert!(shown.text.contains(&warning), "{shown:?}");
    }
}
