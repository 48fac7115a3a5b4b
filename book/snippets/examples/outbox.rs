//! The outbox and `Participant`: an order that is published to a warehouse, and a payment service.

use serde::{Deserialize, Serialize};
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use typed_sagas::{
    Engine, Failure, RunOutcome, Saga, SqliteStore, SqliteTransaction, StepCx, StepError,
    outbox::{Message, Publish, PublishError, Relay, RelaySettings, Undeliverable},
    participant::{Action, Undo},
    saga,
    sqlite::{
        Participant,
        rusqlite::{self, TransactionBehavior},
    },
    step,
};

#[derive(Debug, PartialEq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum ShopError {
    #[failure(transient)]
    #[error("the database: {0}")]
    Database(String),
    #[failure(refused)]
    #[error("{0}")]
    Undeliverable(String),
}

// ANCHOR: error
impl From<rusqlite::Error> for ShopError {
    fn from(error: rusqlite::Error) -> ShopError {
        match Undeliverable::within(&error) {
            Some(reason) => ShopError::Undeliverable(reason.to_string()), // refused: a retry would not help
            None => ShopError::Database(error.to_string()),               // transient
        }
    }
}
// ANCHOR_END: error

#[step(transactional, irreversible)]
pub async fn record(cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, item: &str) -> Result<(), ShopError> {
    tx.execute("INSERT INTO orders (run, item) VALUES (?1, ?2)", [&cx.run().to_string(), item])?;
    tx.publish("orders.placed", &cx.run().to_string(), item)?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, item: String) -> Result<(), StepError<ShopError>> {
    record(cx, &item).await?;
    Ok(())
}

struct Warehouse(mpsc::Sender<String>);

impl Publish for Warehouse {
    async fn publish(&self, message: &Message) -> Result<(), PublishError> {
        self.0.send(String::from_utf8(message.body.clone())?).await?;
        Ok(())
    }

    fn accepts(&self, _topic: &str, _key: &str, body: &[u8]) -> Result<(), Undeliverable> {
        if body.is_empty() { Err(Undeliverable::new("the order is empty: name an item")) } else { Ok(()) }
    }
}

// ANCHOR: service
fn pay(service: &mut rusqlite::Connection, key: &str, cents: u32) -> rusqlite::Result<bool> {
    let tx = service.transaction_with_behavior(TransactionBehavior::Immediate)?;
    let accepted = match Participant::action(&tx, key)? {
        Action::Act => tx.execute("INSERT INTO payments (key, cents) VALUES (?1, ?2)", (key, cents))? == 1,
        Action::Done => true,
        Action::Undone => false,
    };
    tx.commit()?;
    Ok(accepted)
}

fn refund(service: &mut rusqlite::Connection, key: &str) -> rusqlite::Result<()> {
    let tx = service.transaction_with_behavior(TransactionBehavior::Immediate)?;
    if Participant::undo(&tx, key)? == Undo::Undo {
        tx.execute("DELETE FROM payments WHERE key = ?1", [key])?;
    }
    tx.commit()
}
// ANCHOR_END: service

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let folder = tempfile::tempdir()?;
    let path = folder.path().join("shop.db");
    let store = SqliteStore::open(&path)?;
    rusqlite::Connection::open(&path)?.execute_batch("CREATE TABLE orders (run TEXT, item TEXT)")?;
    let engine = Engine::builder(Arc::new(store.clone()), store.clone()).saga::<order>().start().await?;
    let (sender, mut received) = mpsc::channel(9);
    let relay = Relay::start(store, Warehouse(sender), RelaySettings::default());
    let run = engine.start(order("pen".to_owned())).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
    assert_eq!(tokio::time::timeout(Duration::from_secs(20), received.recv()).await?, Some("pen".to_owned()));
    let empty = engine.start(order(String::new())).await?.outcome().await?;
    let error = ShopError::Undeliverable("the order is empty: name an item".to_owned());
    assert_eq!(empty, RunOutcome::Refused(StepError::Failed(error)));
    relay.stop().await;

    let mut service = rusqlite::Connection::open_in_memory()?;
    Participant::install(&service)?;
    service.execute_batch("CREATE TABLE payments (key TEXT PRIMARY KEY, cents INTEGER)")?;
    assert!(
        pay(&mut service, "a:0:pay", 500)? && pay(&mut service, "a:0:pay", 500)?,
        "a duplicate is accepted without a second payment"
    );
    refund(&mut service, "a:0:pay")?;
    refund(&mut service, "b:0:pay")?;
    assert!(!pay(&mut service, "b:0:pay", 500)?, "a payment that arrives after its undo is refused");
    assert_eq!(service.query_row("SELECT count(*) FROM payments", [], |row| row.get::<_, u32>(0))?, 0);
    Ok(())
}

#[test]
fn messages_are_relayed_and_requests_deduplicated() -> Result<(), Box<dyn Error>> {
    main()
}

#[cfg(test)]
mod postgres {
    use book_snippets::{Act, ApiError, Mock};
    use std::error::Error;
    use std::sync::Arc;
    use std::time::Duration;
    use typed_sagas::outbox::{Message, Publish, PublishError, Relay, RelaySettings};
    use typed_sagas::{PgStore, PgTransaction, prelude::*};

    // ANCHOR: step
    #[step(transactional, irreversible)]
    async fn confirm(_cx: &StepCx<PgStore>, tx: &mut PgTransaction, id: &str) -> Result<(), PlainFailure> {
        sqlx::query("UPDATE orders SET confirmed = true WHERE id = $1").bind(id).execute(&mut **tx).await?;
        tx.publish("orders.confirmed", id, format!("order {id} is confirmed")).await?;
        Ok(())
    }
    // ANCHOR_END: step

    #[saga(version = 1, owner = "shop")]
    async fn order(cx: &mut Saga, id: String) -> Result<(), PlainFailure> {
        confirm(cx, &id).await?;
        Ok(())
    }

    /// A message broker that deduplicates by the message's ID.
    struct Broker(Mock);

    impl Broker {
        async fn send(&self, topic: &str, id: impl ToString, body: &[u8]) -> Result<(), ApiError> {
            let id = id.to_string();
            self.0.post("send", &id, &format!("{topic}: {}", String::from_utf8_lossy(body))).await.map(drop)
        }
    }

    fn relay(store: PgStore, broker: Broker) -> Relay {
        // ANCHOR: relay
        struct Events(Broker);

        impl Publish for Events {
            async fn publish(&self, message: &Message) -> Result<(), PublishError> {
                Ok(self.0.send(&message.topic, message.id, &message.body).await?)
            }
        }

        let relay = Relay::start(store, Events(broker), RelaySettings::default());
        // ANCHOR_END: relay
        relay
    }

    #[tokio::test]
    async fn a_message_is_sent_again_with_the_same_id() -> Result<(), Box<dyn Error>> {
        saga_programs::skip_without!(Postgres);
        let cluster = saga_cluster::Cluster::start()?;
        let store = PgStore::open(&cluster.url()).await?;
        sqlx::query("CREATE TABLE orders (id text, confirmed boolean)").execute(&store.pool().await?).await?;
        let engine = Engine::builder(Arc::new(store.clone()), store.clone()).saga::<order>().start().await?;
        let mock = Mock::default();
        mock.script("send", &[Act::LoseReply]);
        let relay = relay(store, Broker(mock.clone()));

        assert_eq!(engine.start(order("7".to_owned())).await?.outcome().await?, RunOutcome::Completed(()));
        let sent_twice = async {
            while mock.sent().len() < 2 {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(60), sent_twice).await?;
        relay.stop().await;
        assert_eq!(mock.bodies(), ["orders.confirmed: order 7 is confirmed"]);
        Ok(())
    }
}
