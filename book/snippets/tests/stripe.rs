//! The book's check for Stripe, against a mock that replays a stored 500 for each retry.

use axum::http::{StatusCode, Uri};
use axum::{Json, Router, routing::post};
use serde_json::{Value, json};
use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use typed_sagas::http::{HttpFailure, Preset, Remote};
use typed_sagas::{CheckResult, prelude::*};

#[step(irreversible, verifiable(check = find_payment), idempotent(key))]
async fn charge(cx: &StepCx<Remote>, customer: &str) -> Result<String, HttpFailure> {
    let form = json!({ "customer": customer, "confirm": true, "metadata": { "effect_key": cx.key() } });
    let intent: Intent = cx.env().post("/payment_intents").form(&form).send(cx).await?.json()?;
    Ok(intent.id)
}

// ANCHOR: check
async fn find_payment(cx: &StepCx<Remote>, customer: &str) -> Result<CheckResult<String>, HttpFailure> {
    let mut last_id = None;
    loop {
        let query = json!({ "customer": customer, "limit": 100, "starting_after": last_id });
        let page: Page = cx.env().get("/payment_intents").query(&query).send(cx).await?.json()?;
        if let Some(intent) = page.data.iter().find(|intent| intent.metadata["effect_key"] == cx.effect_key()) {
            return Ok(match intent.status.as_str() {
                "succeeded" | "requires_capture" => CheckResult::Applied(intent.id.clone()),
                // The card was declined, and only this step would confirm the intent again.
                "requires_payment_method" | "canceled" => CheckResult::NotApplied,
                _ => CheckResult::Pending,
            });
        }
        if !page.has_more {
            return Ok(CheckResult::NotApplied);
        }
        last_id = page.data.last().map(|intent| intent.id.clone());
    }
}
// ANCHOR_END: check

#[derive(serde::Deserialize)]
struct Page {
    data: Vec<Intent>,
    has_more: bool,
}

#[derive(serde::Deserialize)]
struct Intent {
    id: String,
    status: String,
    metadata: Value,
}

#[saga(version = 1, owner = "payments")]
async fn checkout(cx: &mut Saga) -> Result<String, PlainFailure> {
    Ok(charge(cx, "cus_1").await?.into_inner())
}

fn intent(id: &str, status: &str, metadata: Value) -> Value {
    json!({ "object": "payment_intent", "id": id, "status": status, "metadata": metadata })
}

fn fields(encoded: &str) -> HashMap<String, String> {
    reqwest::Url::parse(&format!("https://stripe.example/?{encoded}")).unwrap().query_pairs().into_owned().collect()
}

/// The customer has 250 other payments. If the step's request has created one, it is on the second page.
fn stripe(status: Option<&'static str>) -> Router {
    let key = Arc::new(OnceLock::new());
    let received = key.clone();
    let create = async move |form: String| {
        received.get_or_init(|| fields(&form)["metadata[effect_key]"].clone());
        (StatusCode::INTERNAL_SERVER_ERROR, Json(json!({ "error": { "type": "api_error" } })))
    };
    let list = async move |uri: Uri| {
        let query = fields(uri.query().unwrap());
        let others = ["succeeded", "processing", "canceled"];
        let mut all = Vec::from_iter((0..250).map(|n| intent(&format!("pi_{n}"), others[n % 3], json!({}))));
        if let Some(status) = status {
            all.insert(150, intent("pi_own", status, json!({ "effect_key": key.get() })));
        }
        let after = query.get("starting_after").map(|id| all.iter().position(|known| known["id"] == *id).unwrap());
        let (rest, limit) = (&all[after.map_or(0, |index| index + 1)..], query["limit"].parse::<usize>().unwrap());
        Json(json!({ "object": "list", "data": rest[..limit.min(rest.len())], "has_more": rest.len() > limit }))
    };
    Router::new().route("/v1/payment_intents", post(create).get(list))
}

#[tokio::test(start_paused = true)]
async fn the_check_resolves_a_stored_500() {
    for (status, expected) in [
        (Some("succeeded"), "pi_own"),
        (Some("requires_payment_method"), "refused"),
        (Some("canceled"), "refused"),
        (None, "refused"),
        (Some("requires_action"), "review"),
    ] {
        let remote = Remote::builder("https://stripe.example/v1").preset(Preset::Stripe).service(stripe(status));
        let engine = Engine::builder(Arc::new(MemoryStore::new()), remote.build().unwrap());
        let engine = engine.saga::<checkout>().start().await.unwrap();
        let end = match engine.start(checkout()).await.unwrap().outcome_or_review().await.unwrap() {
            OutcomeOrReview::Outcome(RunOutcome::Completed(id)) => id,
            OutcomeOrReview::Outcome(_) => "refused".to_owned(),
            OutcomeOrReview::Review(_) => "review".to_owned(),
        };
        assert_eq!(end, expected, "{status:?}");
    }
}
