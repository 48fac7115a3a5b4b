//! Runs the shop, the provider and the carrier behind Traefik, with slow requests, crashes, deploys and cancels.

mod slow_server;
mod traefik;

use crate::books;
use crate::mocks::{carrier, provider};
use crate::process::{Shop, Surroundings, WEBHOOK_SECRET, with_fraud_check};
use reqwest::{Client, RequestBuilder};
use serde_json::json;
use slow_server::{SLOW_WRITE, SlowServer};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::sleep;
use traefik::Traefik;
use typed_sagas::prelude::seconds;

const ORDERS: u32 = 1_000;
const ORDER_INTERVAL: Duration = Duration::from_millis(50);
/// Slows the orders down on a busy machine, where the customers' retries would otherwise overload the shop.
const MAX_CUSTOMERS: usize = 32;
/// Shorter than a slow write, so the proxy gives up on requests that still take effect.
const GATEWAY_TIMEOUT: Duration = Duration::from_secs(1);
/// Open breakers keep most calls from seeing the proxy's errors, so they stay closed before this deploy.
const FIRST_DEPLOY_WITH_BREAKERS: u32 = 4;
const TIME_LIMIT: Duration = Duration::from_secs(270);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the path of a Traefik binary in SAGA_TRAEFIK, and takes a few minutes"]
async fn each_difference_from_the_ledgers_has_a_review() {
    let deadline = Instant::now() + TIME_LIMIT;
    let traefik = Traefik::start(&["shop", "provider", "carrier"]).await;
    let outside = Surroundings::start().await;
    let mut servers = [
        ("provider", SlowServer::start(provider::router(outside.provider.clone()))),
        ("carrier", SlowServer::start(carrier::router(outside.depot.clone()))),
    ];
    for (name, server) in &servers {
        traefik.add_route(name, &server.url(), GATEWAY_TIMEOUT).await;
    }
    let mut shop = start_shop(&outside, &traefik, 0).await;

    let is_busy = Cell::new(true);
    let customers = async {
        place_orders(&traefik.url("shop"), deadline).await;
        is_busy.set(false);
    };
    let restarts = async {
        while is_busy.get() {
            for (name, server) in &mut servers {
                sleep(seconds(4)).await;
                restart(name, server, &traefik).await;
            }
        }
    };
    let deploys = async {
        for (signal, deploy) in ["TERM", "TERM", "KILL"].into_iter().cycle().zip(1..).take_while(|_| is_busy.get()) {
            sleep(seconds(8)).await;
            let mut old = std::mem::replace(&mut shop, start_shop(&outside, &traefik, deploy).await);
            old.signal(signal);
            assert_eq!(old.exit_status().await.success(), signal == "TERM");
        }
    };
    tokio::join!(customers, restarts, deploys);

    let is_settled = |order: &books::Order| order.status != "open" || order.has_review;
    while !books::orders(&outside.pool).await.iter().all(is_settled) && Instant::now() < deadline {
        sleep(seconds(1)).await;
    }
    // A write that the shop has given up on may still take effect.
    sleep(SLOW_WRITE + seconds(1)).await;

    for (name, _) in &servers {
        let errors = traefik.own_errors(name);
        eprintln!("Traefik's errors for the {name}: {errors:?}");
        assert!([404, 502, 504].iter().all(|status| errors.contains_key(status)));
    }
    check_books(&outside).await;
}

async fn check_books(outside: &Surroundings) {
    let orders = books::orders(&outside.pool).await;
    let (mut statuses, mut unreported) = (BTreeMap::<_, u32>::new(), Vec::new());
    for order in &orders {
        *statuses.entry(if order.has_review { "in review" } else { &order.status }).or_default() += 1;
        if let Some(difference) = order.difference(outside).filter(|_| !order.has_review) {
            unreported.push(format!("{} is {}: {difference}", order.id, order.status));
        }
    }
    eprintln!("orders: {statuses:?}, reviews: {:?}", books::reviews(&outside.pool).await);
    assert!(unreported.is_empty(), "{} differences have no review: {unreported:#?}", unreported.len());
    assert_eq!(statuses.values().sum::<u32>(), ORDERS);
    for status in ["shipped", "partly_shipped", "refunded", "declined", "cancelled"] {
        assert!(statuses.contains_key(status), "no order is {status}");
    }
    // Otherwise an engine that opened a review for every order would pass.
    assert!(statuses.get("in review").is_none_or(|count| *count < ORDERS / 10), "too many orders need a person");
}

/// Starts an instance of the shop, and routes the customers to it.
async fn start_shop(outside: &Surroundings, traefik: &Traefik, deploy: u32) -> Shop {
    let mut command = outside.command();
    command.env("PAYMENTS_URL", traefik.url("provider")).env("CARRIER_URL", traefik.url("carrier"));
    command.env("RUST_LOG", "error,shop=info");
    if deploy < FIRST_DEPLOY_WITH_BREAKERS {
        command.env("BREAKER_THRESHOLD", u32::MAX.to_string());
    }
    let shop = spawn_blocking(move || Shop::start(&mut command)).await.unwrap();
    traefik.add_route("shop", &shop.url, seconds(30)).await;
    shop
}

/// Crashes a service and starts it again. Traefik answers 502 until it learns of the crash, and then 404.
async fn restart(name: &str, server: &mut SlowServer, traefik: &Traefik) {
    server.crash();
    sleep(Duration::from_millis(500)).await;
    traefik.remove_route(name);
    sleep(Duration::from_millis(1_500)).await;
    server.recover();
    traefik.add_route(name, &server.url(), GATEWAY_TIMEOUT).await;
}

async fn place_orders(url: &str, deadline: Instant) {
    let client = Client::builder().no_proxy().build().unwrap();
    let mut customers = JoinSet::new();
    for number in 0..ORDERS {
        if customers.len() == MAX_CUSTOMERS {
            customers.join_next().await.unwrap().unwrap();
        }
        customers.spawn(customer(number, client.clone(), url.to_owned(), deadline));
        sleep(ORDER_INTERVAL).await;
    }
    customers.join_all().await;
}

/// Places an order, and sends its fraud check, a cancel or both. The moduli are coprime, so all combinations occur.
async fn customer(number: u32, client: Client, url: String, deadline: Instant) {
    let (id, post) = (format!("order-{number}"), |path: &str| client.post(format!("{url}{path}")));
    let card = if number.is_multiple_of(23) { "declined" } else { "visa" };
    let items: &[&str] = match number % 7 {
        0 => &["piano"],
        1 => &["book", "piano"],
        2 => &["book", "lamp"],
        _ => &["book"],
    };
    repeat(post("/orders").json(&json!({ "id": id, "card": card, "items": items })), &[200, 201], deadline).await;
    if !number.is_multiple_of(5) {
        let passed = !number.is_multiple_of(19);
        repeat(with_fraud_check(post("/webhooks/payments"), WEBHOOK_SECRET, &id, passed), &[200], deadline).await;
    }
    if number % 5 < 2 {
        sleep(Duration::from_millis(300) * (number % 9)).await;
        repeat(post(&format!("/orders/{id}/cancel")), &[200, 202, 409], deadline).await;
    }
}

/// Repeats a request until it gets one of the expected statuses.
async fn repeat(request: RequestBuilder, expected: &[u16], deadline: Instant) {
    loop {
        let status = request.try_clone().unwrap().send().await.map(|response| response.status().as_u16());
        if status.as_ref().is_ok_and(|status| expected.contains(status)) {
            return;
        }
        assert!(Instant::now() < deadline, "{request:?} still gets {status:?}");
        sleep(Duration::from_millis(250)).await;
    }
}
