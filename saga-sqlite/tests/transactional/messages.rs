//! The messages of a transactional step reach their target if, and only if, the step took place.

use super::{Shop, number, shop};
use saga_core::outbox::{Message, Publish, PublishError, Relay, RelaySettings};
use saga_core::{Engine, RunOutcome, Saga, StepCx, StepError, saga, step};
use saga_faults::kills::ended;
use saga_faults::wait_until;
use saga_sqlite::{SqliteStore, SqliteTransaction};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Says so to the kitchen, and then is declined, or not.
#[step(transactional, irreversible)]
pub async fn tell(
    cx: &StepCx<SqliteStore>,
    tx: &mut SqliteTransaction,
    table: &str,
    declined: bool,
) -> Result<(), Shop> {
    tx.publish("kitchen", table, format!("{} cook", cx.run()))?;
    tx.publish("kitchen", table, format!("{} serve", cx.run()))?;
    if declined { Err(Shop::Declined) } else { Ok(()) }
}

#[saga(version = 1, owner = "shop")]
pub async fn meal(cx: &mut Saga, table: String, declined: bool) -> Result<(), StepError<Shop>> {
    tell(cx, &table, declined).await?;
    Ok(())
}

/// Remembers what arrived; every third time it says that nothing did.
#[derive(Clone, Default)]
struct Kitchen(Arc<Mutex<Vec<Message>>>);

impl Publish for Kitchen {
    async fn publish(&self, message: &Message) -> Result<(), PublishError> {
        let mut heard = self.0.lock().unwrap();
        heard.push(message.clone());
        if heard.len().is_multiple_of(3) { Err("nobody said yes".into()) } else { Ok(()) }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_of_what_took_place_arrive_at_least_once_and_in_the_order_of_their_key() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("shop.db");
    let store = shop(&path);
    let engine = Engine::builder(Arc::new(store.clone()), store.clone()).saga::<meal>().start().await.unwrap();
    let kitchen = Kitchen::default();
    let mut settings = RelaySettings::default();
    (settings.poll, settings.pause) = (Duration::from_millis(10), Duration::from_millis(20));
    let relays = [(); 2].map(|()| Relay::start(store.clone(), kitchen.clone(), settings.clone()));
    let mut expected = Vec::new();
    for number in 0..30 {
        let declined = number % 3 == 0;
        let run = engine.start(meal(format!("table {}", number % 4), declined)).await.unwrap();
        assert_eq!(matches!(ended(&run).await, RunOutcome::Refused(_)), declined);
        if !declined {
            expected.extend(["cook", "serve"].map(|word| format!("{} {word}", run.run())));
        }
    }
    wait_until!(number(&path, "SELECT count(*) FROM saga_outbox") == 0, seconds = 20);
    for relay in relays {
        relay.stop().await;
    }
    let heard = kitchen.0.lock().unwrap().clone();
    let mut words: Vec<String> = Vec::new();
    for message in &heard {
        let word = String::from_utf8(message.body.clone()).unwrap();
        if let Some(run) = word.strip_suffix(" serve") {
            assert!(words.contains(&format!("{run} cook")), "{run} was served before it was cooked");
        }
        if !words.contains(&word) {
            words.push(word);
        }
    }
    words.sort();
    expected.sort();
    assert_eq!(words, expected, "what was declined says nothing, all else is heard");
    assert!(heard.len() > words.len(), "some came twice");
}
