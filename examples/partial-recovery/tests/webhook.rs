//! Tests that the parser of Stripe's events reports only final outcomes.

use partial_recovery::billing::invoice::collect;
use partial_recovery::billing::provider::SECRET;
use partial_recovery::billing::{Billing, webhook};
use saga_faults::{person, wait_until};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};
use tokio::net::TcpListener;
use typed_sagas::decide::State;
use typed_sagas::journal::{Decision, Reason};
use typed_sagas::operator::{OperatorClient, Role};
use typed_sagas::store::Page;
use typed_sagas::webhook::Signatures;
use typed_sagas::{Handle, RunId, SqliteStore};

const IGNORED: &str = "200 ignored";

struct Shop {
    billing: Billing,
    client: OperatorClient,
    url: String,
    _folder: tempfile::TempDir,
}

impl Shop {
    async fn start() -> Shop {
        let folder = tempfile::tempdir().unwrap();
        let store = Arc::new(SqliteStore::open(folder.path().join("sagas.db")).unwrap());
        let billing = Billing::start(store.clone(), folder.path()).await.unwrap();
        let (client, listener) = (OperatorClient::new(store), TcpListener::bind("127.0.0.1:0").await.unwrap());
        let url = format!("http://{}/webhooks/payments", listener.local_addr().unwrap());
        tokio::spawn(axum::serve(listener, webhook::routes(&client, SECRET).unwrap()).into_future());
        Shop { billing, client, url, _folder: folder }
    }

    async fn wait_for_state(&self, invoice: &str, state: State) -> RunId {
        let run: Handle<collect> = self.billing.engine.find(invoice).await.unwrap().unwrap();
        wait_until!(run.status().await.unwrap().state == state);
        run.id()
    }

    /// Posts an event, and returns the status and the body of the response.
    async fn deliver(&self, event: Value) -> String {
        let (url, body) = (self.url.clone(), event.to_string());
        let headers = Signatures::stripe([SECRET]).unwrap().sign("", body.as_bytes(), SystemTime::now());
        let posting = tokio::task::spawn_blocking(move || {
            let request = ureq::post(url).config().proxy(None).http_status_as_error(false).build();
            let request = headers.into_iter().fold(request, |request, (name, value)| request.header(name, value));
            let mut response = request.send(body).unwrap();
            format!("{} {}", response.status().as_u16(), response.body_mut().read_to_string().unwrap())
        });
        posting.await.unwrap()
    }

    async fn open_reviews(&self, run: RunId) -> Vec<(u32, Reason)> {
        let reviews = self.client.store().reviews(true, Page::first(100)).await.unwrap();
        reviews.iter().filter(|review| review.run == run).map(|review| (review.review, review.reason)).collect()
    }

    async fn decide(&self, run: RunId, decision: Decision) {
        let (anna, review) = (self.client.operator(person("anna", Role::Approver)), self.open_reviews(run).await[0].0);
        assert!(anna.decide(run, review, decision, "I looked", None).await.unwrap().is_accepted());
    }
}

fn event(kind: &str, status: &str, run: RunId) -> Value {
    let mut object = json!({ "id": "pi_1", "status": status, "metadata": { "effect_key": format!("{run}:0:charge") } });
    if kind.contains("refund.") {
        (object["id"], object["payment_intent"]) = ("re_1".into(), "pi_1".into());
    }
    let created = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    json!({ "id": format!("evt_{kind}"), "type": kind, "created": created, "data": { "object": object } })
}

#[tokio::test]
async fn only_the_end_of_a_payment_intent_settles_a_charge() {
    let shop = Shop::start().await;
    let (paid, canceled) =
        (shop.wait_for_state("i03", State::Review).await, shop.wait_for_state("i06", State::Review).await);
    for (kind, status) in [
        ("charge.failed", "failed"),
        ("charge.succeeded", "succeeded"),
        ("payment_intent.payment_failed", "requires_payment_method"),
        ("payment_intent.amount_capturable_updated", "requires_capture"),
        ("payment_intent.processing", "processing"),
    ] {
        assert_eq!(shop.deliver(event(kind, status, paid)).await, IGNORED, "{kind}");
    }
    assert_eq!(shop.deliver(event("payment_intent.succeeded", "succeeded", paid)).await, "200 settles an open step");
    shop.wait_for_state("i03", State::Completed).await;
    assert_eq!(shop.deliver(event("payment_intent.canceled", "canceled", canceled)).await, "200 settles an open step");
    shop.wait_for_state("i06", State::Refused).await;
}

#[tokio::test]
async fn a_refund_that_fails_opens_one_review() {
    let shop = Shop::start().await;
    for (invoice, kind, status) in [("i03", "refund.failed", "failed"), ("i04", "refund.updated", "canceled")] {
        let run = shop.wait_for_state(invoice, State::Review).await;
        shop.decide(run, Decision::Compensate).await;
        shop.wait_for_state(invoice, State::Refused).await;
        for status in ["pending", "requires_action", "succeeded"] {
            assert_eq!(shop.deliver(event("refund.updated", status, run)).await, IGNORED, "{status}");
        }
        assert!(shop.deliver(event(kind, status, run)).await.starts_with("200 contradicts"), "{kind}");
        assert!(matches!(shop.open_reviews(run).await[..], [(_, Reason::Discrepancy)]));

        // Stripe sends several events for one failure.
        shop.decide(run, Decision::MarkUndone).await;
        assert!(shop.deliver(event("charge.refund.updated", status, run)).await.starts_with("200"));
        assert_eq!(shop.open_reviews(run).await, []);
    }
}

#[tokio::test]
async fn unrelated_events_are_ignored_and_malformed_ones_fail() {
    let shop = Shop::start().await;
    let thin = json!({
        "id": "evt_1", "object": "v2.core.event", "type": "v1.billing.meter.error_report_triggered",
        "created": "2026-03-12T03:11:13.000Z", "related_object": { "id": "mtr_1", "type": "billing.meter" },
    });
    assert_eq!(shop.deliver(thin).await, IGNORED);
    let mut paid = event("payment_intent.succeeded", "succeeded", RunId::fresh());
    paid["data"]["object"]["metadata"] = json!({});
    assert_eq!(shop.deliver(paid.clone()).await, IGNORED);
    paid["data"].take();
    assert!(shop.deliver(paid).await.starts_with("500"));
}
