//! What a relay makes of messages that their target refuses for good: a dead letter, which an operator sees and settles.

use crate::common::Sagas;
use saga_core::operator::{Answer, Operator, OperatorClient, Principal, Role};
use saga_core::outbox::{Message, Publish, PublishError, Relay, RelaySettings, Undeliverable};
use saga_core::store::audit::AuditFilter;
use saga_core::store::{Page, TransactionalStore, UndeliveredRow};
use saga_faults::{person, wait_for, wait_until};
use saga_sqlite::{SqliteStore, SqliteTransaction};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Eats what it is given, apart from stones: never. With bones something else is wrong each time, and over a feather it faints.
#[derive(Clone, Default)]
struct Kitchen(Arc<Mutex<Vec<String>>>);

#[derive(Debug, thiserror::Error)]
#[error("the kitchen sends it back")]
struct SentBack(#[source] Undeliverable);

impl Publish for Kitchen {
    async fn publish(&self, message: &Message) -> Result<(), PublishError> {
        let body = String::from_utf8(message.body.clone())?;
        match body.as_str() {
            "stone" if message.attempt < 2 => Err(SentBack(Undeliverable::new("nobody eats stones")).into()),
            "bone" => Err("today it is the fire".into()),
            "feather" => panic!("a feather"),
            _ => {
                self.0.lock().unwrap().push(format!("{} {body}", message.key));
                Ok(())
            }
        }
    }

    fn accepts(&self, topic: &str, _key: &str, _body: &[u8]) -> Result<(), Undeliverable> {
        if topic == "kitchen" { Ok(()) } else { Err(Undeliverable::new("write the topic `kitchen`")) }
    }
}

async fn write(store: &SqliteStore, letters: &[(&str, &str)]) {
    let mut transaction: SqliteTransaction = store.begin(Duration::from_secs(60)).await.unwrap();
    for (key, body) in letters {
        transaction.publish("kitchen", key, *body).unwrap();
    }
    transaction.execute_batch("COMMIT").unwrap();
}

fn quick() -> RelaySettings {
    let mut settings = RelaySettings::default();
    (settings.poll, settings.pause) = (Duration::from_millis(10), Duration::from_millis(10));
    settings.longest_pause = Duration::from_millis(20);
    settings
}

fn anna(store: &SqliteStore) -> Operator {
    let who = Principal { payloads: false, ..person("anna", Role::Operator) };
    OperatorClient::new(Arc::new(store.clone())).operator(who)
}

/// Waits until so many messages are listed, and all of them are dead or not, as asked.
async fn listed(anna: &Operator, count: usize, dead: bool) -> Vec<UndeliveredRow> {
    let rows = async || anna.undelivered(Page::first(9)).await.unwrap();
    let as_asked = |row: &UndeliveredRow| row.dead_since.is_some() == dead;
    let complete = |rows: &Vec<_>| rows.len() == count && rows.iter().all(as_asked);
    wait_for!(Some(rows().await).filter(complete), seconds = 20, "{:?}", rows().await)
}

async fn eaten(kitchen: &Kitchen, expected: &[&str]) {
    wait_until!(*kitchen.0.lock().unwrap() == expected, seconds = 20, "{:?}", kitchen.0.lock().unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_that_is_refused_for_good_waits_for_an_operator_and_its_key_with_it() {
    let sagas = Sagas::open();
    let (store, kitchen, anna) = (&sagas.store, Kitchen::default(), anna(&sagas.store));
    write(store, &[("a", "stone"), ("a", "fish"), ("b", "soup")]).await;
    let relay = Relay::start(store.clone(), kitchen.clone(), quick());
    let row = listed(&anna, 1, true).await.remove(0);
    assert_eq!((row.attempts, row.error.as_str(), row.holds_key), (1, "the kitchen sends it back", true));
    eaten(&kitchen, &["b soup"]).await;
    assert!(matches!(
        anna.retry_message(row.message, "they have better teeth now").await.unwrap(),
        Answer::Done { .. }
    ));
    eaten(&kitchen, &["b soup", "a stone", "a fish"]).await;
    let late = anna.skip_message(row.message, "too late").await.unwrap();
    assert!(matches!(&late, Answer::Refused { why } if why.contains("delivered or skipped already")), "{late}");
    let record = anna.audit(AuditFilter::default(), 0, 9).await.unwrap().unwrap();
    let done = &record[0].recorded.deed;
    assert_eq!((done.action.as_str(), done.why.as_str()), ("retry_message", "they have better teeth now"));
    assert!(done.detail.contains("topic `kitchen`, key `a`: the kitchen sends it back"), "{}", done.detail);
    relay.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_author_decides_when_to_give_up_and_whether_the_key_goes_on() {
    let sagas = Sagas::open();
    let (store, kitchen, anna) = (&sagas.store, Kitchen::default(), anna(&sagas.store));
    write(store, &[("a", "bone"), ("a", "fish"), ("b", "feather"), ("b", "soup")]).await;
    // By default nobody gives up while the reason may pass.
    let relay = Relay::start(store.clone(), kitchen.clone(), quick());
    let rows = listed(&anna, 2, false).await;
    assert_eq!([rows[0].error.as_str(), &rows[1].error], ["today it is the fire", "the publisher panicked"]);
    relay.stop().await;
    let mut settings = quick();
    (settings.attempts, settings.hold_keys) = (Some(3), false);
    let relay = Relay::start(store.clone(), kitchen.clone(), settings);
    assert!(listed(&anna, 2, true).await.iter().all(|row| row.attempts >= 3 && !row.holds_key));
    wait_until!(kitchen.0.lock().unwrap().len() >= 2, seconds = 20);
    relay.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_step_cannot_write_what_the_target_of_its_relay_never_takes() {
    let sagas = Sagas::open();
    let relay = Relay::start(sagas.store.clone(), Kitchen::default(), quick());
    let mut transaction: SqliteTransaction = sagas.store.begin(Duration::from_secs(60)).await.unwrap();
    let refused = transaction.publish("bar", "a", "wine").unwrap_err();
    assert_eq!(Undeliverable::within(&refused), Some(&Undeliverable::new("write the topic `kitchen`")));
    assert_eq!(refused.to_string(), "write the topic `kitchen`");
    relay.stop().await;
    transaction.publish("bar", "a", "wine").unwrap();
}
