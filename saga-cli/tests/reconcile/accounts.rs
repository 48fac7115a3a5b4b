//! Realistic statements: references other than effect keys, several files, unrelated transactions, and other stores.

use super::{Shop, findings};
use saga_cluster::Cluster;
use saga_core::{Engine, KeyForm, Saga, StepCx, StepError, UndoCx, saga, step};
use saga_faults::{Act, FakeRemote, RemoteError};
use saga_postgres::PgStore;
use saga_programs::skip_without;
use saga_sqlite::SqliteStore;
use serde_json::{Value, json};
use std::sync::Arc;

#[step(compensable(undo = cancel), idempotent(key), unknown = review, amount(value = cents, currency = "EUR"))]
pub async fn collect(cx: &StepCx<FakeRemote>, cents: u64) -> Result<Value, RemoteError> {
    cx.env().act("collect", &cx.key_in(KeyForm::Short), 1).await?;
    Ok(json!({"intent": {"id": format!("pi_{cents}")}}))
}
pub async fn cancel(cx: &UndoCx<FakeRemote>, _cents: u64, _made: Option<&Value>) -> Result<(), RemoteError> {
    cx.env().act("cancel", &cx.undo_key_in(KeyForm::Short), -1).await.map(drop)
}

#[saga(version = 1, owner = "shop", labels(invoice: String = number))]
pub async fn invoice(cx: &mut Saga, number: String, cents: u64) -> Result<u64, StepError<RemoteError>> {
    let _ = number;
    let _collected = collect(cx, cents).await?;
    Ok(super::reserve(cx).await?.into_inner())
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_match_by_short_key_label_or_output_across_shards() {
    skip_without!(Postgres);
    let (shop, cluster) = (Shop::new().await, Cluster::start().unwrap());
    let (url, file) = (cluster.url(), shop.folder.path().join("two.db"));
    let shards =
        json!({"shards": [{"name": "one", "address": url}, {"name": "two", "address": file, "tenants": ["south"]}]});
    std::fs::write(shop.folder.path().join("shards.json"), shards.to_string()).unwrap();
    let stores: [Arc<dyn saga_core::store::Store>; 2] =
        [Arc::new(PgStore::open(&url).await.unwrap()), Arc::new(SqliteStore::open(file).unwrap())];
    let mut engines = Vec::new();
    for (store, tenant, cents) in [(&stores[0], "north", 100), (&stores[1], "south", 200)] {
        let engine = Engine::builder(store.clone(), shop.remote.clone()).saga::<invoice>().start().await.unwrap();
        drop(engine.start(invoice(format!("INV-{cents}"), cents)).tenant(tenant).await.unwrap().outcome().await);
        engines.push(engine);
    }
    shop.remote.script("reserve", &[Act::Refuse]);
    drop(engines[0].start(invoice("INV-300".to_owned(), 300)).tenant("north").await.unwrap().outcome().await);

    let reconcile = |store: &[&str], references: [&str; 4], amount: &str, more: &[&str]| {
        let [one, two, three, undo] = references;
        let lines = format!("{{0}},{one},{amount}\n{{0}},{two},2\n{{0}},{three},3\n{{1}},{undo},-3");
        shop.statement(&format!("date,ref,amount EUR\n{lines}"));
        let mut command = shop.command(env!("CARGO_BIN_EXE_saga"));
        let output =
            command.env_remove("SAGA_STORE").args(store).args(["reconcile", "--step", "collect", "statement.csv"]);
        let output = output.args(["--output", "json"]).args(more).output().unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
        (serde_json::from_slice(&output.stdout).unwrap_or(Value::Null), stderr)
    };
    let (keys, undo) = (shop.remote.keys("collect"), shop.remote.keys("cancel").remove(0));
    let address = format!("{url}{}schema=sekret", if url.contains('?') { '&' } else { '?' });
    let (_, shown, warned) = shop.saga(&["--store", &address, "run", "show", &keys[0]]);
    assert!(shown.contains(&format!("short {}, UUID ", keys[0])), "{shown}");
    assert!(warned.contains("`schema`") && !warned.contains("sekret"), "{warned}");
    let split = format!("Ref {} {}", keys[0][..20].to_lowercase(), &keys[0][20..]);
    let (short, on_shards) = ([&split, &keys[1], &keys[2], &undo].map(String::as_str), ["--shards", "shards.json"]);
    let (labels, outputs) =
        (["Invoice INV-100: thanks", "inv-200", "INV-300", "INV-300"], ["pi_100", "pi_200", "pi_300", "pi_300"]);
    for (references, more) in [
        (short, &[][..]),
        (labels, &["--key-column", "ref", "--match", "label:invoice"]),
        (outputs, &["--key-column", "ref", "--match", "output:intent.id"]),
    ] {
        let (found, stderr) = reconcile(&on_shards, references, "1", more);
        assert_eq!((&found["agrees"], &found["agreeing"]), (&json!(true), &json!(3)), "{found} {stderr}");
    }
    let open = ["--open-reviews", "--reason", "March", "--yes"];
    let (found, stderr) = reconcile(&["--store", &url], short, "1.01", &open);
    assert_eq!(
        (&found["counts"], &found["reviews"]["opened"]),
        (&json!({"amount_differs": 1, "of_no_run": 1}), &json!(1)),
        "{stderr}"
    );

    let (found, stderr) = reconcile(&on_shards, labels, "1", &[&open[..], &["--key-column", "ref"]].concat());
    assert!(found["reviews"]["opened"] == 0 && stderr.contains("no line of the statement matches"), "{found} {stderr}");
    let (_, stderr) = reconcile(&on_shards, labels, "1", &["--key-column", "ref", "--match", "label:nothing"]);
    assert!(stderr.contains("no effect of the period has the label `nothing`"), "{stderr}");
}

#[tokio::test(flavor = "multi_thread")]
async fn fees_and_unrelated_lines_are_skipped_and_matches_listed() {
    let mut shop = Shop::new().await;
    shop.order("order-1", "north", 1_000, None).await;
    shop.order("order-2", "north", 2_000, None).await;
    let cut = &shop.keys["order-2"][..35];
    shop.statement(&format!(
        "date;text;amount EUR\n{{0}};order-1;10\n{{0}};{cut};20\n{{1}};Kontoführungsgebühr;-4,90\n{{1}};rent;-500"
    ));
    assert_eq!(findings(&shop.json(&["--key-column", "text"]).1), ["of_no_run rent"]);
    let flags = ["--key-column", "text", "--other-lines", "ignore", "--matched"];
    let (code, found) = shop.json(&flags);
    assert_eq!(
        (code, &found["passed_over_totals"]),
        (0, &json!({"fee": {"EUR": -490}, "other_line": {"EUR": -50_000}}))
    );
    let (_, table, _) = shop.reconcile(&[&flags[..], &["--output", "csv"]].concat());
    let rows: Vec<&str> = table.lines().skip(1).collect();
    assert!(rows.len() == 2 && rows[1].starts_with(r#""matched""#) && rows[1].contains(r#",20.00,"EUR","#), "{table}");

    shop.statement("date;key;amount EUR\n{0};{order-1};1000\n{1};{order-2};2000");
    let (code, _, stderr) = shop.reconcile(&[]);
    assert!(code == 2 && stderr.contains("--unit minor"), "{stderr}");
    assert_eq!((shop.reconcile(&["--unit", "minor"]).0, shop.reconcile(&["--unit", "major"]).0), (0, 4));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_late_duplicate_is_found_even_without_the_earlier_file() {
    let mut shop = Shop::new().await;
    shop.order("a", "north", 1_000, None).await;
    let line = |day| format!("date,key,amount EUR\n{},{},10\n", shop.day(day), shop.keys["a"]);
    std::fs::write(shop.folder.path().join("earlier.csv"), line(0)).unwrap();
    shop.statement(&line(30));
    assert_eq!(findings(&shop.json(&[]).1), ["booked_late a"]);
    assert_eq!(shop.json(&["--booked-within", "31"]).1["sent_earlier"], 1);
    let (_, found) = shop.json(&["earlier.csv"]);
    assert_eq!(
        (findings(&found), &found["findings"][0]["places"][1]["source"]),
        (vec!["twice a".to_owned()], &json!("earlier.csv"))
    );
    assert!(shop.reconcile(&["statement.csv"]).2.contains("given twice"));
}
