//! Dead letters: messages that their target rejects permanently, and that an operator retries or skips.

use super::messages::{LONG, write};
use crate::database::{DAMAGED_MESSAGES, Database, Store, publish};
use saga_core::operator::{Answer, Operator, OperatorClient, Principal, Role};
use saga_core::outbox::{AfterFailure, Message, Outbox, Publish, PublishError, Relay, RelaySettings, Undeliverable};
use saga_core::store::audit::AuditFilter;
use saga_core::store::{OperatorStore, Page, TransactionalStore, UndeliveredRow};
use saga_faults::{person, wait_for, wait_until};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Rejects `invalid` permanently on its first attempt, always fails `flaky` with a transient error, and panics on
/// `panic`. It records all other messages.
#[derive(Clone, Default)]
struct Broker(Arc<Mutex<Vec<String>>>);

#[derive(Debug, thiserror::Error)]
#[error("the broker rejected it")]
struct Rejected(#[source] Undeliverable);

impl Publish for Broker {
    async fn publish(&self, message: &Message) -> Result<(), PublishError> {
        let body = String::from_utf8(message.body.clone())?;
        match body.as_str() {
            "invalid" if message.attempt < 2 => Err(Rejected(Undeliverable::new("the body is invalid")).into()),
            "flaky" => Err("the broker is busy".into()),
            "panic" => panic!("a bug in the publisher"),
            _ => {
                self.0.lock().unwrap().push(format!("{} {body}", message.key));
                Ok(())
            }
        }
    }

    fn accepts(&self, topic: &str, _key: &str, _body: &[u8]) -> Result<(), Undeliverable> {
        if topic == "orders" { Ok(()) } else { Err(Undeliverable::new("write the topic `orders`")) }
    }
}

fn fast_settings() -> RelaySettings {
    let mut settings = RelaySettings::default();
    (settings.poll, settings.pause) = (Duration::from_millis(10), Duration::from_millis(10));
    settings.longest_pause = Duration::from_millis(20);
    settings
}

fn anna(store: &Store) -> Operator {
    let principal = Principal { payloads: false, ..person("anna", Role::Operator) };
    OperatorClient::new(Arc::new(store.clone())).operator(principal)
}

/// Waits until `count` undelivered messages are listed. All must be dead letters if `dead` is set, and none otherwise.
async fn wait_for_undelivered(anna: &Operator, count: usize, dead: bool) -> Vec<UndeliveredRow> {
    let rows = async || anna.undelivered(Page::first(9)).await.unwrap();
    let is_expected = |row: &UndeliveredRow| row.dead_since.is_some() == dead;
    let complete = |rows: &Vec<_>| rows.len() == count && rows.iter().all(is_expected);
    wait_for!(Some(rows().await).filter(complete), seconds = 20, "{:?}", rows().await)
}

async fn wait_for_delivered(broker: &Broker, expected: &[&str]) {
    wait_until!(*broker.0.lock().unwrap() == expected, seconds = 20, "{:?}", broker.0.lock().unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dead_letter_blocks_its_key_until_an_operator_retries_it() {
    let db = Database::open().await;
    let (store, broker, anna) = (&db.store, Broker::default(), anna(&db.store));
    write(store, &[("a", "invalid"), ("a", "ok"), ("b", "ok")]).await;
    let relay = Relay::start(store.clone(), broker.clone(), fast_settings());
    let row = wait_for_undelivered(&anna, 1, true).await.remove(0);
    assert_eq!((row.attempts, row.error.as_str(), row.holds_key), (1, "the broker rejected it", true));
    wait_for_delivered(&broker, &["b ok"]).await;
    assert!(matches!(anna.retry_message(row.message, "the consumer is fixed").await.unwrap(), Answer::Done { .. }));
    wait_for_delivered(&broker, &["b ok", "a invalid", "a ok"]).await;
    let late = anna.skip_message(row.message, "too late").await.unwrap();
    assert!(matches!(&late, Answer::Refused { why } if why.contains("delivered or skipped already")), "{late}");
    let record = anna.audit(AuditFilter::default(), 0, 9).await.unwrap().unwrap();
    let done = &record[0].recorded.deed;
    assert_eq!((done.action.as_str(), done.why.as_str()), ("retry_message", "the consumer is fixed"));
    assert!(done.detail.contains("topic `orders`, key `a`: the broker rejected it"), "{}", done.detail);
    relay.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn relay_settings_control_the_attempt_limit_and_key_blocking() {
    let db = Database::open().await;
    let (store, broker, anna) = (&db.store, Broker::default(), anna(&db.store));
    write(store, &[("a", "flaky"), ("a", "ok"), ("b", "panic"), ("b", "ok")]).await;
    // By default, transient errors are retried forever.
    let relay = Relay::start(store.clone(), broker.clone(), fast_settings());
    let rows = wait_for_undelivered(&anna, 2, false).await;
    assert_eq!([rows[0].error.as_str(), &rows[1].error], ["the broker is busy", "the publisher panicked"]);
    relay.stop().await;
    let mut settings = fast_settings();
    (settings.attempts, settings.hold_keys) = (Some(3), false);
    let relay = Relay::start(store.clone(), broker.clone(), settings);
    assert!(wait_for_undelivered(&anna, 2, true).await.iter().all(|row| row.attempts >= 3 && !row.holds_key));
    wait_until!(broker.0.lock().unwrap().len() >= 2, seconds = 20);
    relay.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn publishing_fails_if_the_target_can_never_accept_the_message() {
    let db = Database::open().await;
    let relay = Relay::start(db.store.clone(), Broker::default(), fast_settings());
    let mut transaction = db.store.begin(Duration::from_secs(60)).await.unwrap();
    let refused = publish(&mut transaction, "unknown", "a", "body").await.unwrap_err();
    assert_eq!(Undeliverable::within(&refused), Some(&Undeliverable::new("write the topic `orders`")));
    assert!(refused.to_string().ends_with("write the topic `orders`"), "{refused}");
    relay.stop().await;
    publish(&mut transaction, "unknown", "a", "body").await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dead_letter_with_an_empty_body_can_be_inspected() {
    let db = Database::open().await;
    write(&db.store, &[("a", "")]).await;
    let message = db.store.take("", 9, LONG).await.unwrap().remove(0);
    db.store.undelivered(message.delivery(), String::new(), AfterFailure::Dead { holds_key: true }).await.unwrap();
    let contents = db.store.message_contents(vec![message.id], 9).await.unwrap();
    assert!(matches!(&contents[..], [content] if content.body.is_empty()), "{contents:?}");
    assert_eq!(wait_for_undelivered(&anna(&db.store), 1, true).await[0].size, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_message_becomes_a_dead_letter_that_an_operator_can_retry_and_skip() {
    let db = Database::open().await;
    let (store, broker, anna) = (&db.store, Broker::default(), anna(&db.store));
    for (index, damage) in DAMAGED_MESSAGES.into_iter().enumerate() {
        write(store, &[(&format!("damaged {index}"), "ok")]).await;
        db.change(&format!("UPDATE saga_outbox SET {damage}, attempts = 7 WHERE attempts = 0")).await;
    }
    write(store, &[("damaged 0", "later"), ("intact", "ok")]).await;
    let relay = Relay::start(store.clone(), broker.clone(), fast_settings());
    let rows = wait_for_undelivered(&anna, DAMAGED_MESSAGES.len(), true).await;
    assert!(rows.iter().all(|row| row.holds_key && row.error.contains("the message's")), "{rows:?}");
    wait_for_delivered(&broker, &["intact ok"]).await;

    let first = rows.iter().find(|row| row.key == "damaged 0").unwrap().message;
    assert!(matches!(anna.retry_message(first, "it is not repaired").await.unwrap(), Answer::Done { .. }));
    for row in wait_for_undelivered(&anna, DAMAGED_MESSAGES.len(), true).await {
        assert!(matches!(anna.skip_message(row.message, "it is lost").await.unwrap(), Answer::Done { .. }));
    }
    wait_for_delivered(&broker, &["intact ok", "damaged 0 later"]).await;
    relay.stop().await;
}
