//! The classes of Stripe's errors, as the SDK reports them to the step.

use crate::localstripe::{Localstripe, SECRET_KEY};
use checkout::orders::Order;
use checkout::payments::charge;
use saga_programs::skip_without;
use serde_json::json;
use typed_sagas::Failure;
use typed_sagas::contract::Class::{Refused, Transient, Unknown};
use typed_sagas::testing::TestCx;

#[tokio::test]
async fn only_documented_answers_rule_out_a_payment() {
    skip_without!(Localstripe);
    let server = Localstripe::start();
    let customer = server.create("customers", json!({})).await;
    let order = Order { stripe_customer: customer.clone(), article: 1, quantity: 1, unit_cents: 350 };
    let client = stripe::ClientBuilder::new(SECRET_KEY).url(&server.url).build().unwrap();
    let fail = async || {
        let test = TestCx::new(client.clone());
        test.call(|cx| charge(cx, &order, "pm_card_visa")).run().await.unwrap_err()
    };
    for (answer, class) in [
        ("400-invalid_request_error", Refused),
        ("402-card_error", Refused),
        ("404-invalid_request_error", Refused),
        ("401-invalid_request_error", Transient),
        ("403-invalid_request_error", Transient),
        ("429-invalid_request_error", Transient),
        ("400-idempotency_error", Unknown),
        ("424-api_error", Unknown),
        ("500-api_error", Unknown),
    ] {
        server.inject(&customer, "payment_intents", &format!("answer-{answer}")).await;
        assert_eq!(fail().await.class(), class, "{answer}");
    }
    server.inject(&customer, "payment_intents", "answer-409-idempotency_error").await;
    assert_eq!(fail().await.code(), Some("in_progress"));
}
