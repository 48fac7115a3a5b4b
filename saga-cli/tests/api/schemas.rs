//! Tagged and untagged enums and flattened structs, with and without a declared schema.

use super::{SHOP, assert_problem, ok, outcome, short_search, start, worker};
use crate::company::Company;
use saga_core::{PlainFailure, Saga, Signal, StepCx, StepError, answer_request, request, saga, signal, step};
use saga_faults::{Act, FakeRemote, RemoteError};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Method {
    Card {
        token: String,
        months: Option<u8>,
    },
    Transfer(Account),
    #[serde(alias = "coins")]
    Cash,
    Split {
        parts: Vec<Method>,
    },
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Account {
    id: u64,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", content = "with")]
pub enum Discount {
    Percent(u8),
    #[serde(other)]
    Free,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum Customer {
    Number(u64),
    Named { name: String },
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Refund {
    cents: u32,
    #[serde(flatten)]
    to: Method,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Metadata {
    source: String,
    #[serde(flatten)]
    rest: BTreeMap<String, Value>,
}

/// Its schema is the only one that is declared for `Customer`.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Buyer {
    #[serde(alias = "who")]
    customer: Customer,
    age: u8,
}

/// It has no schema itself.
#[derive(Debug, Serialize, Deserialize)]
pub struct Basket {
    methods: Option<Vec<Method>>,
    discount: Option<Discount>,
    buyer: Option<Buyer>,
    refund: Option<Box<Refund>>,
    metadata: Option<Metadata>,
}

#[saga(version = 1, owner = "shop")]
pub async fn checkout(cx: &mut Saga, basket: Basket) -> Result<Basket, PlainFailure> {
    let _ = saga_core::now(cx).await;
    Ok(basket)
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "shop")]
pub struct Chosen {
    method: Method,
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(answer = Method)]
pub struct Swap(Method);

#[step(irreversible, idempotent(key), unknown = review, timeout = "1h")]
async fn collect(cx: &StepCx<FakeRemote>) -> Result<Method, RemoteError> {
    cx.env().act("collect", cx.key(), 1).await.map(|_| Method::Cash)
}

#[saga(version = 1, owner = "shop")]
pub async fn choose(cx: &mut Saga) -> Result<Method, StepError<RemoteError>> {
    let chosen = signal::<Chosen>(cx).forever().await;
    let (_, reply) = request::<Swap>(cx).forever().await;
    answer_request(cx, reply, chosen.method).await;
    Ok(collect(cx).await?.into_inner())
}

async fn assert_invalid(company: &Company, basket: Value, message: &str) {
    let line = format!("POST /v1/sagas/checkout/runs {}", json!({"input": {"basket": basket}}));
    let response = company.call(SHOP, &line).await;
    assert_problem(&response, 422, "invalid");
    assert!(response.text.contains(message) && !response.text.contains("paypal"), "{basket}: {}", response.text);
}

async fn assert_valid_baskets_complete(company: &Company) {
    for basket in [
        json!({"methods": [{"type": "card", "token": "t"}, {"type": "transfer", "id": 1}, {"type": "coins"}]}),
        json!({"methods": [{"type": "split", "parts": [{"type": "cash"}]}], "discount": null, "refund": null}),
        json!({"discount": {"kind": "Percent", "with": 5}, "buyer": {"who": 7, "age": 30}}),
        json!({"discount": {"kind": "Voucher"}, "buyer": {"customer": {"name": "Ida"}, "age": 30}}),
        json!({"refund": {"cents": 1, "type": "transfer", "id": 1}, "metadata": {"source": "web", "more": [1]}}),
    ] {
        let run = start(company, SHOP, "checkout", json!({"basket": basket})).await;
        assert_eq!(outcome(company, SHOP, run).await["state"], "completed", "{basket}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_schema_the_tag_is_checked_and_the_worker_names_an_invalid_parameter() {
    let company = Company::open().await;
    let _worker = worker(&company).settings(short_search()).saga::<checkout>().start().await.unwrap();
    assert_valid_baskets_complete(&company).await;
    for (basket, message) in [
        (json!({"methods": [{"type": "paypal"}]}), "`basket.methods.0.type` must be one of"),
        (json!({"methods": [{"token": "t"}]}), "`basket.methods.0.type` is missing"),
        (json!({"methods": [5]}), "`basket.methods.0` must be an object"),
        (json!({"discount": {"with": 5}}), "`basket.discount.kind` is missing"),
    ] {
        assert_invalid(&company, basket, message).await;
    }
    let run = start(&company, SHOP, "checkout", json!({"basket": {"methods": [{"type": "card", "token": 5}]}})).await;
    let message = company.review(run).await.last.message;
    assert!(message.starts_with("invalid input: `basket`") && message.contains("cancel it"), "{message}");
    ok(&company, SHOP, &format!(r#"POST /v1/runs/{run}/cancel {{"reason":"invalid"}}"#)).await;
    assert_eq!(outcome(&company, SHOP, run).await["state"], "cancelled");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_declared_schema_checks_the_fields_wherever_its_type_occurs_in_an_input() {
    let company = Company::open().await;
    let builder = worker(&company).saga::<checkout>().schema::<Method>().schema::<Discount>().schema::<Buyer>();
    let _worker = builder.schema::<Refund>().schema::<Metadata>().start().await.unwrap();
    assert_valid_baskets_complete(&company).await;
    for (basket, message) in [
        (json!({"methods": [{"type": "paypal"}]}), "`basket.methods.0` must be like one of"),
        (json!({"methods": [null]}), "`basket.methods.0` must be like one of"),
        (json!({"methods": [{"type": "card"}]}), "`basket.methods.0.token` is missing"),
        (json!({"methods": [{"type": "card", "token": "t", "months": 256}]}), "from 0 to 255"),
        (json!({"methods": [{"type": "card", "token": "t", "month": 1}]}), "has an unknown field"),
        (json!({"methods": [{"type": "transfer", "id": -1}]}), "`basket.methods.0.id` must be a whole number"),
        (json!({"discount": {"kind": "Percent", "with": "5"}}), "`basket.discount.with` must be a whole number"),
        (json!({"buyer": {"customer": true, "age": 30}}), "`basket.buyer.customer` must be like one of"),
        (json!({"buyer": {"customer": 7}}), "`basket.buyer.age` is missing"),
        (json!({"refund": {"type": "cash"}}), "`basket.refund.cents` is missing"),
        (json!({"refund": {"cents": 1, "type": "card"}}), "`basket.refund.token` is missing"),
        (json!({"metadata": {"more": 1}}), "`basket.metadata.source` is missing"),
    ] {
        assert_invalid(&company, basket, message).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_declared_schema_applies_to_signals_answers_and_outputs() {
    let company = Company::open().await;
    let _worker = worker(&company).saga::<choose>().schema::<Method>().start().await.unwrap();
    company.bank.script("collect", &[Act::LoseReply]);
    let run = start(&company, SHOP, "choose", json!({})).await;
    for (path, body, status) in [
        ("answers/Chosen", r#""value":{"method":METHOD}"#, 422),
        ("requests/Swap", r#""value":METHOD"#, 422),
        ("reviews/1/decisions/mark_applied", r#""output":METHOD"#, 409),
    ] {
        if !path.starts_with("requests") {
            company.review(run).await;
        }
        let line = |method| format!(r#"POST /v1/runs/{run}/{path} {{{body},"reason":"r"}}"#).replace("METHOD", method);
        let refused = company.call(SHOP, &line(r#"{"type":"card"}"#)).await;
        assert!(refused.status == status && refused.text.contains("token` is missing"), "{refused:?}");
        ok(&company, SHOP, &line(r#"{"type":"transfer","id":7.0}"#)).await;
    }
    assert_eq!(outcome(&company, SHOP, run).await["result"]["value"], json!({"type": "transfer", "id": 7}));

    let document = ok(&company, SHOP, "GET /v1/openapi.json").await;
    let schema = |name: &str| document["components"]["schemas"][name]["properties"]["value"].clone();
    assert_eq!(schema("ChooseOutput")["anyOf"][0]["properties"]["token"], json!({"type": "string"}));
    assert_eq!(schema("SwapAnswer"), schema("ChooseOutput"));
    assert_eq!(schema("OrderOutput"), json!({"type": "string"}));
    assert_eq!(schema("OrderError")["oneOf"][0]["required"], json!(["Failed"]));
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
struct Stock {
    depot: String,
    #[serde(flatten)]
    counts: BTreeMap<String, u64>,
}

#[saga(version = 1, owner = "shop")]
async fn stocktake(cx: &mut Saga, stock: Stock) -> Result<Stock, PlainFailure> {
    let _ = saga_core::now(cx).await;
    Ok(stock)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_declared_schema_checks_the_values_of_a_flattened_map() {
    let company = Company::open().await;
    let _worker = worker(&company).saga::<stocktake>().schema::<Stock>().start().await.unwrap();
    let line = r#"POST /v1/sagas/stocktake/runs {"input":{"stock":{"depot":"d","lamps":"many"}}}"#;
    let refused = company.call(SHOP, line).await;
    assert_problem(&refused, 422, "invalid");
    assert!(
        refused.text.contains("`stock.1` must be a whole number") && !refused.text.contains("lamps"),
        "{refused:?}"
    );
    let run = start(&company, SHOP, "stocktake", json!({"stock": {"depot": "d", "lamps": u64::MAX.to_string()}})).await;
    assert_eq!(outcome(&company, SHOP, run).await["result"]["value"], json!({"depot": "d", "lamps": u64::MAX}));
}
