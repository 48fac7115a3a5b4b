//! Checkouts over HTTP, through the example's program.

use crate::http::wait_until;
use crate::localstripe::{DECLINED, NEEDS_AUTHENTICATION};
use crate::service::Service;
use crate::shop::{Books, Cart, Shop};
use saga_programs::skip_without;
use serde_json::json;

async fn start() -> (Shop, Cart, Service) {
    let shop = Shop::open().await;
    let (cart, service) = (shop.cart(1).await, Service::start(&shop).await);
    (shop, cart, service)
}

#[tokio::test]
async fn concurrent_clicks_get_one_order_and_the_same_answer() {
    skip_without!(Postgres, Localstripe);
    let (shop, cart, service) = start().await;
    assert_eq!(service.click("ben", &cart, 1).await.0, 404);

    let (first, second, third) = tokio::join!(service.pay(&cart, 1), service.pay(&cart, 1), service.pay(&cart, 1));
    assert_eq!((first.0, &first, &first), (200, &second, &third));
    assert_eq!(shop.books(&cart).await, Books::paid_with(&first.1));
    assert_eq!(shop.count("orders WHERE placed_by = 'anna'").await, 1);
}

#[tokio::test]
async fn a_slow_payment_is_still_working_and_keeps_a_second_tab_out() {
    skip_without!(Postgres, Localstripe);
    let (shop, cart, service) = start().await;
    shop.stripe.inject(&cart.customer, "payment_intents", "hold-response").await;
    assert_eq!(service.click("anna", &cart, 1).await.0, 202);
    shop.stripe.wait_for_held_request().await;
    assert_eq!(service.pay(&cart, 2).await, (409, "the cart already has an order".to_owned()));

    shop.stripe.release().await;
    let (status, payment) = service.pay(&cart, 1).await;
    assert_eq!((status, shop.books(&cart).await), (200, Books::paid_with(&payment)));
}

#[tokio::test]
async fn a_declined_cart_can_be_paid_with_another_card() {
    skip_without!(Postgres, Localstripe);
    let (shop, cart, service) = start().await;
    for (attempt, number) in [(1, DECLINED), (2, NEEDS_AUTHENTICATION)] {
        let declined = Cart { card: shop.stripe.card(number).await, ..cart.clone() };
        assert_eq!(service.pay(&declined, attempt).await, (402, "the payment was declined".to_owned()));
        assert_eq!(shop.books(&cart).await, Books::UNTOUCHED);
    }
    // The SDK's own log line has the run's context.
    let line = service.logged("402 Payment Required").await;
    assert!(line.contains(r#"context={"request":"req-"#) && line.contains(r#""user":"anna""#), "{line}");

    assert_eq!(service.pay(&cart, 1).await, (409, "this attempt has another card".to_owned()));
    let (status, payment) = service.pay(&cart, 3).await;
    assert_eq!((status, shop.books(&cart).await), (200, Books::paid_with(&payment)));
}

#[tokio::test]
async fn a_sold_out_article_is_not_charged() {
    skip_without!(Postgres, Localstripe);
    let (shop, cart, service) = start().await;
    shop.sql("UPDATE articles SET stock = 1").await;
    assert_eq!(service.pay(&cart, 1).await, (409, "the article is sold out".to_owned()));
    assert_eq!(shop.books(&cart).await, Books { stock: 1, ..Books::UNTOUCHED });
    assert!(shop.stripe.charges(&cart.customer).await.is_empty());
}

#[tokio::test]
async fn the_check_finds_a_payment_behind_a_stored_error_on_the_second_page() {
    skip_without!(Postgres, Localstripe);
    let (shop, cart, service) = start().await;
    for _ in 0..100 {
        shop.stripe
            .create("payment_intents", json!({ "amount": 1, "currency": "eur", "customer": cart.customer }))
            .await;
    }
    shop.stripe.inject(&cart.customer, "payment_intents", "store-500").await;
    let (status, payment) = service.pay(&cart, 1).await;
    assert_eq!((status, shop.books(&cart).await), (200, Books::paid_with(&payment)));
}

#[tokio::test]
async fn a_refund_by_hand_counts_as_the_undo() {
    skip_without!(Postgres, Localstripe);
    let (shop, cart, service) = start().await;
    shop.forbid_confirmation(&cart).await;
    shop.stripe.inject(&cart.customer, "refunds", "hold-request").await;
    let refund_by_hand = async {
        shop.stripe.wait_for_held_request().await;
        let payment = shop.books(&cart).await.payments.remove(0).0;
        shop.stripe.create("refunds", json!({ "payment_intent": payment })).await;
        shop.stripe.release().await;
    };
    let (answer, ()) = tokio::join!(service.pay(&cart, 1), refund_by_hand);
    assert_eq!((answer.0, shop.books(&cart).await), (424, Books::UNTOUCHED));
}

#[tokio::test]
async fn a_refused_refund_reaches_the_pager() {
    skip_without!(Postgres, Localstripe);
    let (shop, cart, service) = start().await;
    shop.forbid_confirmation(&cart).await;
    shop.stripe.inject(&cart.customer, "refunds", "answer-400-invalid_request_error").await;
    tokio::spawn(service.click("anna", &cart, 1));
    let notice = service.notified("undo_refused").await;
    assert!(notice.contains("charge"), "{notice}");
    assert_eq!(shop.books(&cart).await.payments.len(), 1);
}

#[tokio::test]
async fn a_stopping_service_answers_its_open_requests() {
    skip_without!(Postgres, Localstripe);
    let (shop, cart, service) = start().await;
    shop.stripe.inject(&cart.customer, "payment_intents", "hold-response").await;
    let click = tokio::spawn(service.click("anna", &cart, 1));
    shop.stripe.wait_for_held_request().await;
    service.terminate();
    wait_until("the service stops listening", async || service.refuses_connections().await).await;
    shop.stripe.release().await;

    let (status, payment) = click.await.unwrap();
    assert_eq!((status, shop.books(&cart).await), (200, Books::paid_with(&payment)));
    assert!(service.exits_successfully().await);
}
