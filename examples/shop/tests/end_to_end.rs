//! Tests of the real binaries, on a real PostgreSQL server.

use crate::process::{Shop, Surroundings, WEBHOOK_SECRET, eventually, send, status};
use serde_json::json;
use std::process::Command;
use std::sync::Arc;
use typed_sagas::journal::{Decision, Reason};
use typed_sagas::{Client, Page, PgStore};

async fn execute(outside: &Surroundings, sql: &'static str) {
    sqlx::raw_sql(sql).execute(&outside.pool).await.unwrap();
}

/// Returns the numbers of order rows and of order runs.
async fn rows_and_runs(outside: &Surroundings) -> (i64, i64) {
    let sql = "SELECT (SELECT count(*) FROM orders), (SELECT count(*) FROM saga.saga_runs WHERE saga = 'order')";
    sqlx::query_as(sql).fetch_one(&outside.pool).await.unwrap()
}

fn payments(outside: &Surroundings) -> Vec<&'static str> {
    outside.provider.ledger().payments.iter().map(|payment| payment.state).collect()
}

fn labels(outside: &Surroundings) -> Vec<String> {
    let ledger = outside.depot.ledger();
    let mut labels = Vec::from_iter(ledger.labels.iter().map(|label| format!("{} {}", label.item, label.state)));
    labels.sort();
    labels
}

#[tokio::test]
async fn takes_orders_behind_pgbouncer() {
    saga_programs::skip_without!(PgBouncer);
    let outside = Surroundings::start().await;
    let bouncer = saga_cluster::Bouncer::before(&outside.database, &["pool_mode = session"]).unwrap();
    let shop = Shop::start(outside.command().env("DATABASE_URL", bouncer.url()));
    shop.place("a", "visa", &["book"]).await;
    eventually("the card is authorized", async || !payments(&outside).is_empty()).await;
    assert_eq!(rows_and_runs(&outside).await, (1, 1));
}

#[tokio::test]
async fn an_order_is_placed_once_or_not_at_all() {
    let outside = Surroundings::start().await;
    let shop = Shop::start(&mut outside.command());

    assert_eq!(shop.place("a/b", "visa", &["book"]).await, 422);
    assert_eq!(shop.place("a", "", &["book"]).await, 422);
    for items in [&[][..], &["book"; 21], &["unicorn"], &["\0"]] {
        assert_eq!(shop.place("a", "visa", items).await, 422, "{items:?}");
    }
    let incomplete = send(shop.post("/orders").json(&json!({ "id": "a" }))).await;
    assert!(incomplete.text().await.unwrap().contains("missing field `card`"));
    assert_eq!(status(shop.get("/orders/%00")).await, 404);
    assert_eq!(status(shop.post("/orders/a/cancel")).await, 404);

    // The insert fails after the run was started in the same transaction.
    execute(&outside, "ALTER TABLE orders ADD CHECK (id <> 'broken')").await;
    assert_eq!(shop.place("broken", "visa", &["book"]).await, 500);
    assert_eq!(rows_and_runs(&outside).await, (0, 0));

    let (first, second) = tokio::join!(shop.place("a", "visa", &["book"]), shop.place("a", "visa", &["book"]));
    assert_eq!((first.min(second), first.max(second)), (200, 201));
    execute(&outside, "UPDATE products SET cents = cents + 1").await;
    assert_eq!(shop.place("a", "visa", &["book"]).await, 200);
    assert_eq!(shop.place("a", "visa", &["lamp"]).await, 409);
    execute(&outside, "DELETE FROM products").await;
    assert_eq!(shop.place("a", "visa", &["book"]).await, 200);
    assert_eq!(rows_and_runs(&outside).await, (1, 1));

    assert_eq!(shop.fraud_check(WEBHOOK_SECRET, "a", true).await, 200);
    shop.wait_for("a", "/progress/state", "completed").await;
    execute(&outside, "DELETE FROM saga.saga_runs").await; // as a purge does
    assert_eq!(shop.place("a", "visa", &["book"]).await, 200);
    assert_eq!(rows_and_runs(&outside).await, (1, 0));
    assert_eq!(shop.order("a").await["status"], "shipped");
    assert_eq!(payments(&outside), ["captured"]);
}

#[tokio::test]
async fn each_ending_updates_the_row_and_settles_the_payment() {
    let outside = Surroundings::start().await;
    let shop = Shop::start(&mut outside.command());

    shop.place("partly", "visa", &["book", "piano"]).await;
    shop.wait_for("partly", "/progress/waiting_for/0", "payments.fraud_check").await;
    assert_eq!(shop.order("partly").await["message"], "checking your payment");
    assert_eq!(shop.fraud_check("whsec_c29tZWJvZHkgZWxzZSdzIHNlY3JldCEh", "partly", false).await, 400);
    assert_eq!(status(shop.post("/webhooks/payments").body("{}")).await, 400);
    assert_eq!(shop.fraud_check(WEBHOOK_SECRET, "partly", true).await, 200);
    shop.wait_for("partly", "/progress/state", "completed").await;
    let order = shop.order("partly").await;
    assert_eq!(order["status"], "partly_shipped");
    assert_eq!(order["message"], "on its way");
    assert_eq!(order["progress"]["children"][1]["state"], "refused");
    assert_eq!(labels(&outside), ["book dispatched", "piano cancelled"]);
    assert_eq!(status(shop.post("/orders/partly/cancel")).await, 409);
    for order_id in ["partly", "unknown"] {
        assert_eq!(shop.fraud_check(WEBHOOK_SECRET, order_id, false).await, 200);
    }

    shop.place("refunded", "visa", &["piano"]).await;
    shop.fraud_check(WEBHOOK_SECRET, "refunded", true).await;
    shop.wait_for("refunded", "/status", "refunded").await;
    assert_eq!(Vec::from_iter(outside.provider.ledger().refunds.iter().map(|refund| refund.cents)), [250_000; 2]);

    shop.place("declined", "declined", &["book"]).await;
    shop.wait_for("declined", "/status", "declined").await;

    shop.place("fraud", "visa", &["book"]).await;
    shop.fraud_check(WEBHOOK_SECRET, "fraud", false).await;
    shop.wait_for("fraud", "/status", "declined").await;

    shop.place("cancelled", "visa", &["book"]).await;
    shop.wait_for("cancelled", "/progress/waiting_for/0", "payments.fraud_check").await;
    assert_eq!(status(shop.post("/orders/cancelled/cancel")).await, 202);
    shop.wait_for("cancelled", "/status", "cancelled").await;
    assert_eq!(status(shop.post("/orders/cancelled/cancel")).await, 200);

    shop.place("stuck", "stuck", &["book"]).await;
    shop.fraud_check(WEBHOOK_SECRET, "stuck", false).await;
    shop.wait_for("stuck", "/progress/state", "review").await;
    assert_eq!(shop.order("stuck").await["status"], "open");
    assert_eq!(shop.order("stuck").await["message"], "our staff are looking into it");
    let client = Client::new(Arc::new(PgStore::open(&outside.database.url()).await.unwrap()));
    let review = client.reviews(Page::first(1)).await.unwrap().remove(0);
    assert_eq!(review.reason, Reason::UndoRefused);
    client.decide(review.run, review.review, Decision::Retry, "anna", "the bank has unfrozen it").await.unwrap();
    shop.wait_for("stuck", "/status", "declined").await;
    assert_eq!(payments(&outside), ["captured", "captured", "voided", "voided", "voided"]);
}

#[tokio::test]
async fn an_order_survives_sigkill_and_sigterm() {
    let outside = Surroundings::start().await;
    let shop = Shop::start(outside.command().env("LEASE_SECONDS", "3"));
    outside.carrier_stalls.send_replace(true);
    shop.place("killed", "visa", &["book", "lamp"]).await;
    shop.fraud_check(WEBHOOK_SECRET, "killed", true).await;
    eventually("both labels are bought", async || labels(&outside).len() == 2).await;
    drop(shop);

    outside.carrier_stalls.send_replace(false);
    let mut shop = Shop::start(&mut outside.command());
    shop.wait_for("killed", "/status", "shipped").await;
    assert_eq!(labels(&outside), ["book dispatched", "lamp dispatched"]);

    outside.carrier_stalls.send_replace(true);
    shop.place("stopped", "visa", &["book"]).await;
    shop.fraud_check(WEBHOOK_SECRET, "stopped", true).await;
    eventually("the label is bought", async || labels(&outside).len() == 3).await;
    shop.signal("TERM");
    eventually("the port is closed", async || shop.get("/livez").send().await.is_err()).await;
    outside.carrier_stalls.send_replace(false);
    assert!(shop.exit_status().await.success());

    let shop = Shop::start(&mut outside.command());
    shop.wait_for("stopped", "/status", "shipped").await;
    assert_eq!(labels(&outside), ["book dispatched", "book dispatched", "lamp dispatched"]);
    assert_eq!(payments(&outside), ["captured", "captured"]);
}

#[tokio::test]
async fn the_mounted_console_requires_a_login_and_stays_under_its_path() {
    let outside = Surroundings::start().await;
    let shop = Shop::start(&mut outside.command());
    let log_in = |token: &str| send(shop.post("/admin/login").body(format!("token={token}")));

    assert_eq!(send(shop.get("/admin/")).await.headers()["location"], "/admin/login?to=%2Fadmin%2F");
    let rejected = log_in("wrong").await;
    assert_eq!(rejected.status(), 403);
    assert!(rejected.text().await.unwrap().contains(r#"action="/admin/login""#));

    let accepted = log_in(&outside.console_token).await;
    assert_eq!(accepted.headers()["location"], "/admin/");
    let cookie = accepted.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap();
    let home = send(shop.get("/admin/").header("cookie", cookie)).await;
    assert!(home.text().await.unwrap().contains("Anna"));

    let logged_out = send(shop.post("/admin/logout").header("cookie", cookie)).await;
    assert_eq!(logged_out.headers()["location"], "/admin/login");
    assert_eq!(status(shop.get("/admin/runs").header("cookie", cookie)).await, 303);
}

#[tokio::test]
async fn the_console_shows_an_orders_money_and_links_and_finds_its_runs() {
    let outside = Surroundings::start().await;
    let shop = Shop::start(&mut outside.command());
    let login = send(shop.post("/admin/login").body(format!("token={}", outside.console_token))).await;
    let cookie = login.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap();
    let page = async |path: &str| send(shop.get(path).header("cookie", cookie)).await.text().await.unwrap();
    shop.place("a", "visa", &["book", "piano"]).await;
    shop.fraud_check(WEBHOOK_SECRET, "a", true).await;
    shop.wait_for("a", "/progress/state", "completed").await;

    let run = sqlx::query_scalar("SELECT run::text FROM saga.saga_runs WHERE saga = 'order'");
    let run: String = run.fetch_one(&outside.pool).await.unwrap();
    let order = page(&format!("/admin/runs/{run}")).await;
    for expected in ["2515.00 EUR", "2500.00 EUR", "https://dashboard.pay.example/refunds?key="] {
        assert!(order.contains(expected), "{expected}: {order}");
    }
    assert_eq!(page("/admin/runs?state=all&label=order_id%3Da").await.matches("<tr data-row").count(), 3);
}

#[tokio::test]
async fn probes_and_metrics_show_the_state_of_the_service() {
    let mut outside = Surroundings::start().await;
    let shop = Shop::start(&mut outside.command());
    shop.place("a", "declined", &["book"]).await;
    shop.wait_for("a", "/status", "declined").await;
    let metrics = send(shop.get("/metrics")).await.text().await.unwrap();
    for series in [r#"saga_runs_started_total{saga="order"} 1"#, "saga_attempt_seconds_bucket{"] {
        assert!(metrics.contains(series), "{series} is not in {metrics}");
    }

    eventually("the shop is ready", async || status(shop.get("/readyz")).await == 200).await;
    outside.database.kill();
    eventually("the shop is not ready", async || status(shop.get("/readyz")).await == 503).await;
    assert_eq!(status(shop.get("/livez")).await, 200);
}

#[tokio::test]
async fn a_missing_or_invalid_variable_is_named() {
    let outside = Surroundings::start().await;
    let invalid = [
        "LISTEN_ADDRESS",
        "DATABASE_URL",
        "CARRIER_URL",
        "PAYMENTS_WEBHOOK_SECRETS",
        "CONSOLE_USERS",
        "LEASE_SECONDS",
        "BREAKER_THRESHOLD",
        "AUTHORIZE_TIMEOUT_SECONDS",
    ];
    for (name, value) in invalid.map(|name| (name, "?")).into_iter().chain([("PAYMENTS_API_KEY", "")]) {
        let output = outside.command().env(name, value).output().unwrap();
        let message = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && message.contains(name), "{name}: {message}");
    }
}

/// The statement has only text parameters and a text result, so any PostgreSQL driver can run it.
#[tokio::test]
async fn plain_sql_starts_an_order_in_a_transaction() {
    let outside = Surroundings::start().await;
    let shop = Shop::start(&mut outside.command());
    let input = json!({ "id": "a", "card": "visa", "parcels": [{ "item": "book", "cents": 1500 }] }).to_string();
    for commits in [false, true] {
        let mut tx = outside.pool.begin().await.unwrap();
        sqlx::query("INSERT INTO orders VALUES ('a', 'visa', '{book}')").execute(&mut *tx).await.unwrap();
        sqlx::query(include_str!("start_order.sql")).bind("a").bind(&input).execute(&mut *tx).await.unwrap();
        if commits { tx.commit().await } else { tx.rollback().await }.unwrap();
        assert_eq!(rows_and_runs(&outside).await, (commits.into(), commits.into()));
    }
    shop.fraud_check(WEBHOOK_SECRET, "a", true).await;
    shop.wait_for("a", "/status", "shipped").await;
}

#[tokio::test]
async fn the_demo_needs_no_setup() {
    let mut demo = Command::new(env!("CARGO_BIN_EXE_demo"));
    let mut shop = Shop::start(demo.env_remove("DATABASE_URL").env("LISTEN_ADDRESS", "127.0.0.1:0"));
    shop.place("order-1", "visa", &["book", "lamp"]).await;
    shop.place("order-2", "stuck", &["book"]).await;
    shop.wait_for("order-1", "/status", "shipped").await;
    shop.wait_for("order-2", "/progress/state", "review").await;
    shop.signal("INT");
    assert!(shop.exit_status().await.success());
}
