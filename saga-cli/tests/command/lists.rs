//! Lists of runs: amounts, links, CSV, date filters, and batches of named runs.

use super::shop::{Shop, complaint};
use super::{Cli, order};
use saga_core::Client;
use saga_faults::{Act, wait_until};
use saga_sqlite::SqliteStore;
use serde_json::json;
use std::sync::Arc;

#[tokio::test(flavor = "multi_thread")]
async fn output_shows_amounts_held_in_doubt_and_left_behind() {
    let shop = Shop::open().await;
    let saga = &shop.saga;
    shop.engine.start(complaint()).key("free").await.unwrap();
    wait_until!(shop.open_reviews().await == 1);
    assert!(!saga.expect_exit(0, "run list").contains("AMOUNT"));
    shop.sell("held", 1_250).await;
    shop.bank.script("charge", &[Act::LoseReply, Act::LoseReply]);
    shop.sell("doubt", 300).await;
    shop.sell("left", 7).await;
    saga.expect_exit(0, "review resolve left --with abandon --reason x --yes");
    wait_until!(saga.json_line("run show left")["status"]["state"] == "abandoned");

    let total = json!([{"saga": "sale", "currency": "EUR", "held": 1_250, "in_doubt": 300, "left_behind": 7}]);
    assert_eq!(saga.json_line("run amounts"), total);
    assert_eq!(saga.json_line("run amounts --tenant acme"), json!([]));
    saga.expect_output(0, "run amounts --output csv", &["\"sale\",\"EUR\",12.50,3.00,0.07\r\n"]);
    saga.expect_output(0, "run list --all", &["AMOUNT", "12.50 EUR held", "3.00 EUR in doubt", "0.07 EUR left behind"]);
    assert_eq!(saga.column("run list", "/amounts/EUR/held"), ["0", "1250", ""]);
    let link = format!("https://bank.example/payments?key={}", shop.bank.keys("charge")[0].replace(':', "%3A"));
    saga.expect_output(0, "run show held", &["amount    12.50 EUR held", "amount  12.50 EUR", &link]);
    assert_eq!(saga.json_line("run show held")["step_facts"]["0"]["link"], link);
}

#[tokio::test(flavor = "multi_thread")]
async fn csv_keeps_long_text_and_escapes_formulas() {
    let shop = Shop::open().await;
    let keys = ["=1+1", "+49", "-2", "@SUM(A1)", " =1", "a;=1,\"b\""];
    for key in keys {
        shop.sell(key, 1).await;
    }
    let column = |line: &str, name: &str| -> Vec<String> {
        let printed = shop.saga.expect_exit(0, &format!("{line} --output csv"));
        let mut reader = csv::Reader::from_reader(printed.as_bytes());
        let index = reader.headers().unwrap().iter().position(|known| known == name).unwrap();
        reader.records().map(|record| record.unwrap()[index].to_owned()).collect()
    };
    let mut cells = ["'=1+1", "'+49", "'-2", "'@SUM(A1)", "' =1", "a;=1,\"b\""];
    assert_eq!(column("review list", "key"), cells);
    cells.reverse();
    assert_eq!(column("run list", "key"), cells);
    assert_eq!(column("run list", "created"), shop.saga.column("run list", "/created"));
    assert!(column("run list --key none", "key").is_empty());

    let long = format!("two\nlines {}", "x".repeat(300));
    for note in ["\t=1", "\r=1", &long] {
        shop.saga.json(&["run", "note", "+49", note]);
    }
    assert_eq!(column("audit list", "reason"), ["'\\u{9}=1", "'\\u{d}=1", &long]);
}

#[tokio::test(flavor = "multi_thread")]
async fn periods_are_inclusive_and_batches_accept_named_runs() {
    let shop = Shop::open().await;
    let saga = &shop.saga;
    for key in ["a", "b", "c"] {
        shop.sell(key, 1).await;
    }
    let created = saga.column("run list", "/created");
    let keys = |flags: String| saga.column(&format!("run list {flags}"), "/key");
    assert_eq!(keys(format!("--from {}", created[1])), ["c", "b"]);
    assert_eq!(keys(format!("--to {}", created[1])), ["b", "a"]);
    assert_eq!(keys(format!("--from {} --to {}", &created[2][..10], &created[0][..10])), ["c", "b", "a"]);
    assert_eq!(saga.json_line("run count --to 2020-01-01"), json!([]));
    assert_eq!(saga.json_line(&format!("batch start cancel --until {} --reason x --dry-run", created[2]))["count"], 1);
    saga.expect_output(2, "run list --from 2026-03-02 --to 2026-03-01", &["ends before"]);
    saga.expect_output(2, "run list --from 1.3.2026", &["expected 2026-03-01"]);

    saga.expect_exit(2, "batch start cancel --run a --saga sale --reason x --yes");
    saga.expect_output(3, "batch start cancel --run a --run nobody --reason x --yes", &["`nobody`"]);
    saga.expect_output(3, "batch start retry --run a --reason x --yes", &["no chosen run allows retry"]);
    assert_eq!(saga.json_line("batch start cancel --run a --run a --reason x --yes")["runs"], 1);
    saga.expect_output(4, "batch start cancel --run a --run c --reason x --yes", &["skipped: `a`", "1 of 1 accepted"]);
    wait_until!(saga.column("run list", "/key") == ["b"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_list_can_exceed_the_store_page_size() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sagas.db");
    let (client, mut starts) = (Client::new(Arc::new(SqliteStore::open(&path).unwrap())), tokio::task::JoinSet::new());
    for cents in 0..1_050 {
        let client = client.clone();
        starts.spawn(async move { client.start(order("4111".to_owned(), cents)).await.map(drop).unwrap() });
    }
    starts.join_all().await;
    let saga = Cli { store: path.to_str().unwrap().to_owned() };
    let printed = saga.expect_exit(0, "run list --limit 5000 --output csv");
    assert_eq!(printed.lines().collect::<std::collections::BTreeSet<_>>().len(), 1 + 1_050);
    saga.expect_output(0, "run list --limit 1020 --output csv", &["there may be more"]);
}
