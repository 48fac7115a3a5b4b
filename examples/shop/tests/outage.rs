//! The payment provider is down while orders arrive, and the shop is killed in the middle of the outage.

use crate::mocks::{provider, serve};
use crate::process::{Shop, Surroundings, WEBHOOK_SECRET, eventually};
use axum::extract::Request;
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn};
use axum::response::IntoResponse;
use axum::{Json, Router};
use serde_json::Value;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::SeqCst};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

#[derive(Default)]
struct Outage {
    is_over: AtomicBool,
    /// The requests that the provider has rejected.
    requests: AtomicU32,
    notices: Mutex<Vec<Value>>,
}

impl Outage {
    fn notices(&self) -> Vec<String> {
        self.notices.lock().unwrap().iter().map(|notice| notice["type"].as_str().unwrap().to_owned()).collect()
    }
}

/// Places orders evenly over an outage. Every tenth fails its fraud check.
async fn place_orders(orders: u32, duration: Duration, has_breaker: bool) -> (Arc<Outage>, Shop, Surroundings) {
    let (outside, outage) = (Surroundings::start().await, Arc::<Outage>::default());
    let (at_proxy, at_pager) = (outage.clone(), outage.clone());
    let proxy = from_fn(move |request: Request, next: Next| {
        let is_up = at_proxy.is_over.load(SeqCst);
        at_proxy.requests.fetch_add(u32::from(!is_up), SeqCst);
        async move { if is_up { next.run(request).await } else { StatusCode::SERVICE_UNAVAILABLE.into_response() } }
    });
    let pager =
        Router::new().fallback(async move |Json(notice): Json<Value>| at_pager.notices.lock().unwrap().push(notice));
    let mut command = outside.command();
    command.env("PAYMENTS_URL", serve(provider::router(outside.provider.clone()).layer(proxy)).await.unwrap());
    command.env("PAGER_URL", serve(pager).await.unwrap()).env("PAGER_SECRET", WEBHOOK_SECRET);
    command.env("CONSOLE_URL", "https://shop.example/admin");
    if !has_breaker {
        command.env("BREAKER_THRESHOLD", u32::MAX.to_string());
    }

    let (mut shop, started) = (Shop::start(&mut command), Instant::now());
    for number in 1..=orders {
        let id = format!("order-{number}");
        assert_eq!(shop.place(&id, "visa", &["book"]).await, 201);
        assert_eq!(shop.fraud_check(WEBHOOK_SECRET, &id, number % 10 != 0).await, 200);
        if number == orders / 2 {
            drop(shop);
            shop = Shop::start(&mut command);
        }
        sleep_until(started + duration * number / orders).await;
    }
    (outage, shop, outside)
}

/// Places the orders, ends the outage, and checks how they end.
async fn ride_out(orders: u32, duration: Duration) -> (Arc<Outage>, Shop, Surroundings) {
    let (outage, shop, outside) = place_orders(orders, duration, true).await;
    eventually("the owner is notified", async || !outage.notices().is_empty()).await;
    outage.is_over.store(true, SeqCst);

    let count = async |sql: &'static str| sqlx::query_scalar::<_, i64>(sql).fetch_one(&outside.pool).await.unwrap();
    let open = async || count("SELECT count(*) FROM orders WHERE status = 'open'").await;
    while let before @ 1.. = open().await {
        eventually("more orders end", async || open().await < before).await;
    }
    let paid = orders - orders / 10;
    assert_eq!(count("SELECT count(*) FROM orders WHERE status = 'shipped'").await, i64::from(paid));
    assert_eq!(count("SELECT count(*) FROM saga.saga_reviews").await, 0);
    let payments = |state| outside.provider.ledger().payments.iter().filter(|payment| payment.state == state).count();
    assert_eq!(["captured", "voided", "held"].map(payments), [paid as usize, orders as usize / 10, 0]);
    (outage, shop, outside)
}

#[tokio::test(flavor = "multi_thread")]
async fn outage_sends_one_notice_and_needs_no_person() {
    let (outage, ..) = ride_out(60, Duration::from_secs(10)).await;
    assert!(outage.requests.load(SeqCst) < 60, "most orders are never sent during the outage");
    let data = outage.notices.lock().unwrap()[0]["data"].clone();
    assert_eq!(
        [&data["breaker"], &data["code"], &data["link"]],
        ["payments", "http_503", "https://shop.example/admin/"]
    );
    assert_eq!(outage.notices(), ["incident.opened"]);
}

/// The provider answers 503 for ten minutes, and the shop is killed halfway. One run on two virtual cores sent 64
/// requests in that time, against 17,528 from a shop whose breaker stayed closed. Every order ended without a review.
///
/// Run it with `cargo test -p shop outage_of_ten -- --ignored --nocapture`.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes 13 minutes"]
async fn outage_of_ten_minutes_with_2000_orders() {
    let (orders, duration) = (2_000, Duration::from_secs(600));
    let without_breaker = async { place_orders(orders, duration, false).await.0.requests.load(SeqCst) };
    let ((outage, _shop, _outside), baseline) = tokio::join!(ride_out(orders, duration), without_breaker);
    // An incident ends a minute after its cause.
    tokio::time::sleep(Duration::from_secs(60)).await;
    eventually("the end is reported", async || outage.notices().len() > 1).await;
    let requests = outage.requests.load(SeqCst);
    eprintln!(
        "{requests} requests during the outage, {baseline} without a breaker; notices: {:?}",
        outage.notices.lock().unwrap()
    );
    assert!(requests < 200 && requests * 10 < baseline);
    assert_eq!(outage.notices(), ["incident.opened", "incident.ended"]);
}
