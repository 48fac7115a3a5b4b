//! The values that operators enter are validated before anything is stored, and reach the saga unchanged.

mod browser;
mod decisions;
mod terms;

use crate::shop::{TestResponse, TestShop, get, post, principal, shop};
use axum::http::StatusCode;
use saga_console::Console;
use saga_core::operator::{Access, Identity, NewStart, OperatorAction, Role};
use saga_core::store::{Page, RunFilter};
use serde_json::{Value, json};
use terms::{MISTAKES, assert_received, random_terms};

async fn start_quote(shop: &TestShop, typed: Vec<(String, String)>) -> TestResponse {
    // A browser sends CRLF for a line break.
    let control = |(path, text): (String, String)| (format!("value.{path}"), text.replace('\n', "\r\n"));
    let controls: Vec<(String, String)> = typed.into_iter().map(control).collect();
    let form = controls.iter().map(|(name, text)| (name.as_str(), text.as_str())).chain([("why", "by phone")]);
    post(&shop.app, "anna operator", "/sagas/quote/1/start", &form.collect::<Vec<_>>()).await
}

#[tokio::test]
async fn random_values_reach_the_saga_unchanged_through_the_start_and_restart_forms() {
    let shop = shop().await;
    let engine = terms::engine(shop.store.clone()).await;
    for terms in random_terms(32) {
        let run_of = |response: TestResponse| response.location().trim_start_matches("/runs/").parse().unwrap();
        let run = run_of(start_quote(&shop, terms.typed()).await);
        assert_received(&engine, run, &terms).await;
        let form = [("inputs", &*terms.json()), ("why", "again")];
        let again = run_of(post(&shop.app, "anna operator", &format!("/runs/{run}/restart"), &form).await);
        assert_received(&engine, again, &terms).await;
    }
}

#[tokio::test]
async fn invalid_values_are_refused_in_the_form_and_as_json() {
    let shop = shop().await;
    let _engine = terms::engine(shop.store.clone()).await;
    let (anna, mut terms) = (shop.operator("anna", Role::Operator), random_terms(1).remove(0));
    (terms.numbers.big, terms.numbers.signed) = (1, 1);
    terms.stock.clear();
    let refusal = async |json: String| {
        let plan = anna.plan(OperatorAction::Start(NewStart::new("quote", json))).await.unwrap();
        plan.refusal.map(|refusal| refusal.to_string()).unwrap_or_default()
    };
    let valid = json!({"terms": serde_json::from_str::<Value>(&serde_json::to_string(&terms).unwrap()).unwrap()});
    assert_eq!(refusal(valid.to_string()).await, "");
    for (path, text, expected) in MISTAKES {
        let mut typed = terms.typed();
        typed.iter_mut().find(|(known, _)| known == path).unwrap().1 = text.to_owned();
        let page = start_quote(&shop, typed).await;
        assert_eq!(page.status, StatusCode::UNPROCESSABLE_ENTITY, "{path}");
        let errors: Vec<&str> = page.text.split("class=\"wrong\"").skip(1).collect();
        assert!(matches!(errors[..], [error] if error.split('<').next().unwrap().contains(expected)), "{path}");
        assert!(page.text.contains(&format!("\"{text}\"")) || page.text.contains(&format!(">{text}<")), "{path}");

        let mut input = valid.clone();
        let value = serde_json::from_str(text).unwrap_or_else(|_| json!(text));
        *input.pointer_mut(&format!("/{}", path.replace('.', "/"))).unwrap() = value;
        let message = refusal(input.to_string()).await;
        assert!(message.starts_with(&format!("`{path}` must be")) && message.contains(expected), "{message}");
    }
    let with = |name: &str, json: &str| {
        let mut input = valid.clone();
        input["terms"][name] = json!("HERE");
        input.to_string().replace("\"HERE\"", json)
    };
    for (name, json, expected) in [
        ("prices", r#"{"a":"1","a":"2"}"#, "duplicate key"),
        ("prices", r#"{"a":"0.12345678901234567890123456789"}"#, "would be rounded"),
        ("stock", r#"{"x":[]}"#, "each key of `terms.stock` must be a whole number"),
        ("pair", "[1]", "`terms.pair` must be a list of 2"),
    ] {
        let message = refusal(with(name, json)).await;
        assert!(message.contains(expected), "{message}");
    }
    let mut typed = terms.typed();
    typed.retain(|(path, _)| !path.starts_with("terms.prices"));
    let rows = [("#rows", "2"), ("0.key", "a"), ("0.value", "1"), ("1.key", "a"), ("1.value", "2")];
    typed.extend(rows.map(|(path, text)| (format!("terms.prices.{path}"), text.to_owned())));
    assert!(start_quote(&shop, typed).await.text.contains("must differ from the other keys"));
    assert!(anna.runs(RunFilter::default(), Page::first(1)).await.unwrap().is_empty());
}

#[tokio::test]
async fn the_start_form_offers_only_the_tenants_of_a_limited_user() {
    let shop = shop().await;
    let anna = Identity::new(principal("anna", Role::Operator), Access::all().with_tenants(["acme", "globex"]));
    let app = Console::with_identity(shop.client.clone(), move |_| Some(anna.clone())).router();
    let page = get(&app, "anna", "/sagas/reminder/3/start").await;
    let options = page.text.split("<option value=\"").skip(1).filter_map(|option| option.split('"').next());
    assert_eq!(Vec::from_iter(options), ["", "acme", "globex"]);
    // A tenant from the list cannot be mistyped, so its first run needs no confirmation.
    let form = [("once", &*page.hidden("once")), ("value.guest", "Lind"), ("tenant", "acme"), ("why", "by phone")];
    post(&app, "anna", "/sagas/reminder/3/start", &form).await.location();
}

#[tokio::test]
async fn schemas_have_formats_ranges_and_descriptions() {
    let shop = shop().await;
    let _engine = terms::engine(shop.store.clone()).await;
    let anna = shop.operator("anna", Role::Viewer);
    let definitions = anna.client().store().machines().await.unwrap();
    let row = |saga: &str| &definitions.iter().find(|row| row.definition.saga == saga).unwrap().definition;
    let identity = &anna.signal_schemas(row("apply")).await.unwrap()["Identity"];
    assert_eq!(identity["description"], "Is the customer who they say?");
    assert_eq!(identity["required"], json!(["born", "fee", "code"]));
    let born = json!({"type": "string", "format": "date", "description": "As on the passport."});
    assert_eq!((&identity["properties"]["born"], &identity["additionalProperties"]), (&born, &json!(false)));
    let input = anna.input_schema(row("quote")).await.unwrap();
    let terms = &input["properties"]["terms"]["properties"];
    assert_eq!(terms["id"]["format"], "uuid");
    assert_eq!(terms["pair"]["prefixItems"][0], json!({"type": "integer", "minimum": 0, "maximum": 255}));
    assert_eq!(terms["payments"]["items"]["oneOf"][0], json!({"type": "string", "enum": ["Cash"]}));
}
