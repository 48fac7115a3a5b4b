//! A request that can never succeed gets a 4xx, because the page repeats a request after a 5xx.

use crate::http::{send, wait_until};
use crate::service::Service;
use crate::shop::{Books, Cart, Shop};
use saga_programs::skip_without;
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;
use typed_sagas::PgStore;
use typed_sagas::operator::{OperatorClient, Principal, Role};
use typed_sagas::store::audit::{Actor, ActorKind};

#[tokio::test]
async fn invalid_text_is_named_and_starts_no_run() {
    skip_without!(Postgres, Localstripe);
    let shop = Shop::open().await;
    let (cart, service) = (shop.cart(1).await, Service::start(&shop).await);
    let post = async |user: &str, request_id: &str, card: &str| {
        shop.sql(&format!("UPDATE carts SET owner = '{user}'")).await;
        let request = service.request(cart.id).header("x-user", user).header("x-request-id", request_id);
        send(request, json!({ "card": card, "attempt": 1 })).await
    };
    let invalid = |name| (400, format!("invalid {name}: expected at most 255 bytes without control characters"));
    for text in ["x".repeat(256), "a\tb".to_owned()] {
        assert_eq!(post("anna", &text, &cart.card).await, invalid("request ID"));
        assert_eq!(post(&text, "req", &cart.card).await, invalid("user"));
    }
    for card in ["x".repeat(1 << 20), "x".repeat(256), "pm_\0".to_owned()] {
        assert_eq!(post("anna", "req", &card).await, invalid("card"));
    }
    assert_eq!(shop.count("saga.saga_runs").await, 0);

    let longest = "x".repeat(255);
    let (status, text) = post(&longest, &longest, &cart.card).await;
    assert!(matches!(status, 200 | 202), "{status}: {text}");
}

#[tokio::test]
async fn a_malformed_request_or_an_unknown_card_leaves_nothing() {
    skip_without!(Postgres, Localstripe);
    let shop = Shop::open().await;
    let (cart, service) = (shop.cart(1).await, Service::start(&shop).await);
    let post = async |cart: &str, form| send(service.request(cart).header("x-user", "anna"), form).await.0;
    let form = json!({ "card": cart.card, "attempt": 1 });
    assert_eq!(send(service.request(1), form.clone()).await.0, 401);
    assert_eq!(post("9223372036854775808", form.clone()).await, 400);
    assert_eq!(post("-1", form).await, 404);
    assert_eq!(post("1", json!({ "card": cart.card, "attempt": -1 })).await, 422);
    assert_eq!(post("1", json!({ "attempt": 1 })).await, 422);

    let unknown = Cart { card: "pm_unknown".to_owned(), ..cart.clone() };
    assert_eq!(service.pay(&unknown, u64::MAX).await.0, 402);
    assert_eq!(shop.books(&cart).await, Books::UNTOUCHED);
}

#[tokio::test]
async fn an_attempt_whose_run_was_purged_is_a_conflict() {
    skip_without!(Postgres, Localstripe);
    let shop = Shop::open().await;
    let (cart, service) = (shop.cart(1).await, Service::start(&shop).await);
    let (_, payment) = service.pay(&cart, 1).await;

    let actor = Actor { id: "ben".to_owned(), name: "Ben".to_owned(), kind: ActorKind::Person };
    let admin = Principal { actor, role: Role::Admin, payloads: false, origin: "a test".to_owned() };
    let admin = OperatorClient::new(Arc::new(PgStore::open(&shop.cluster.url()).await.unwrap())).operator(admin);
    let purge = async || !admin.purge(Duration::ZERO, "old").await.unwrap().unwrap().is_empty();
    wait_until("the run is purged", purge).await;

    assert_eq!(service.pay(&cart, 1).await, (409, "this attempt has expired".to_owned()));
    assert_eq!(service.pay(&cart, 2).await, (409, "the cart already has an order".to_owned()));
    assert_eq!(shop.books(&cart).await, Books::paid_with(&payment));
}
