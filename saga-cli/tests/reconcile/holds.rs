//! Pending lines, and the authorizations of a `provisional` step.

use super::{Shop, UNKNOWN_KEY, findings, refund, reserve};
use saga_core::{Engine, Saga, StepCx, StepError, saga, step};
use saga_faults::{Act, FakeRemote, RemoteError};
use saga_sqlite::SqliteStore;
use serde_json::{Value, json};
use std::sync::Arc;

#[step(compensable(undo = refund), provisional, idempotent(key), amount(value = cents, currency = "EUR"))]
pub async fn authorize(cx: &StepCx<FakeRemote>, cents: u64) -> Result<u64, RemoteError> {
    let _ = cents;
    cx.env().act("authorize", cx.key(), 1).await
}

#[saga(version = 1, owner = "shop", keeps(authorize))]
pub async fn deposit(cx: &mut Saga, cents: u64) -> Result<u64, StepError<RemoteError>> {
    let _held = authorize(cx, cents).await?;
    Ok(reserve(cx).await?.into_inner())
}

const LOST_KEY: &str = "0199aaaa-0000-7000-8000-000000000001:0:authorize";

/// Creates a store with three holds of 30 EUR: `{held}` exists, `{voided}` was undone, and `{declined}` was refused.
async fn shop() -> Shop {
    let mut shop = Shop::new().await;
    let store = Arc::new(SqliteStore::open(shop.folder.path().join("shop.db")).unwrap());
    shop.engine = Engine::builder(store, shop.remote.clone()).saga::<deposit>().start().await.unwrap();
    for (name, refused_step) in [("held", None), ("voided", Some("reserve")), ("declined", Some("authorize"))] {
        if let Some(step) = refused_step {
            shop.remote.script(step, &[Act::Refuse]);
        }
        drop(shop.engine.start(deposit(3_000)).key(name).await.unwrap().outcome().await);
        shop.keys.insert(name.to_owned(), shop.remote.keys("authorize").pop().unwrap());
    }
    shop
}

/// Reconciles `authorize` with lines of the form `key,amount,value`, separated by `;`. The value is in `column`.
fn reconcile(shop: &Shop, column: &str, lines: &str) -> Value {
    let lines: String = lines.split(';').map(|line| format!("\n{{0}},{line}")).collect();
    shop.statement(&format!("date,reference,amount EUR,{column}{lines}"));
    let to = shop.day(1);
    let (_, printed, stderr) =
        shop.saga(&["reconcile", "--step", "authorize", "statement.csv", "--to", &to, "--output", "json"]);
    serde_json::from_str(&printed).unwrap_or_else(|error| panic!("{lines}: {error}: {stderr}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pending_line_with_the_key_of_no_run_is_a_finding() {
    let mut shop = Shop::new().await;
    shop.order("a", "north", 3_000, None).await;
    for (line, expected) in [
        (format!("{UNKNOWN_KEY},55,authorised"), vec![format!("of_no_run {UNKNOWN_KEY}")]),
        (format!("{UNKNOWN_KEY},55,processing"), vec![format!("of_no_run {UNKNOWN_KEY}")]),
        (format!("{UNKNOWN_KEY},55,cancelled"), vec![]),
        ("rent,55,pending".to_owned(), vec![]),
    ] {
        shop.statement(&format!("date,reference,amount EUR,status\n{{0}},{{a}},30,captured\n{{0}},{line}"));
        let (code, found) = shop.json(&["--to", &shop.day(1)]);
        assert_eq!(findings(&found), expected, "{line}");
        let (expected_code, passed_over) = if expected.is_empty() { (0, 1) } else { (4, 0) };
        assert_eq!((code, found["passed_over"].as_array().unwrap().len()), (expected_code, passed_over), "{line}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_authorization_is_the_effect_of_a_provisional_step() {
    let shop = shop().await;
    let lost = format!("{{held}},30,authorised;{LOST_KEY},55,authorised");
    let cases: [(&str, &[&str]); 10] = [
        ("{held},30,authorised;{voided},30,cancelled;{declined},30,requires_payment_method", &[]),
        ("{held},30,requires_capture", &[]),
        ("{held},30,captured", &[]),
        ("voided,30,cancelled;held,30,authorised", &[]),
        ("{held},30,authorization pending", &["only_here held"]),
        ("{held},31,authorised", &["amount_differs held"]),
        ("{held},30,authorised;{held},30,authorised", &["twice held"]),
        ("{held},30,authorised;{voided},30,authorised", &["only_there voided"]),
        ("held,30,authorised;order-9,55,authorised", &["of_no_run order-9"]),
        (&lost, &[&format!("of_no_run {LOST_KEY}")]),
    ];
    for (lines, expected) in cases {
        assert_eq!(findings(&reconcile(&shop, "status", lines)), expected, "{lines}");
    }

    let found = reconcile(&shop, "status", "{held},30,authorised;{declined},30,authorised");
    let words = "the statement has an authorization of 30.00 EUR; the journal has 30.00 EUR as not applied";
    assert_eq!(found["findings"][0]["words"], words);
    assert_eq!((&found["lines"], &found["passed_over_totals"]), (&json!(2), &json!({})));
    assert_eq!(found["totals"]["EUR"]["difference"], 3_000);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hold_counts_once_in_an_export_with_a_line_for_each_event() {
    let shop = shop().await;
    let cases: [(&str, &[&str]); 7] = [
        ("{held},30,Authorised;{held},30,SentForSettle;{held},30,Settled", &[]),
        ("{held},30,Capture;{held},30,Authorization", &[]),
        ("{held},30,Authorised;{voided},30,Authorised;{voided},30,Cancelled", &[]),
        ("{held},30,Authorization;{voided},30,Authorization;{voided}:undo,30,Void", &[]),
        ("{voided},30,Void;{voided},30,Authorization;{held},30,Authorization", &[]),
        ("{held},30,Authorization;{voided},30,Authorization;{voided},-30,Void of Authorization", &[]),
        ("{held},30,Authorised;{held},30,Expired", &["only_here held"]),
    ];
    for (lines, expected) in cases {
        assert_eq!(findings(&reconcile(&shop, "type", lines)), expected, "{lines}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_authorization_is_not_the_effect_of_a_charge() {
    let mut shop = Shop::new().await;
    shop.order("a", "north", 3_000, None).await;
    shop.statement("date,reference,amount EUR,status\n{0},{a},30,authorised");
    assert_eq!(findings(&shop.json(&["--to", &shop.day(1)]).1), ["only_here a"]);
}
