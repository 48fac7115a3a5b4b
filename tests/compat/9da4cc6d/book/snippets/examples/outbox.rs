//! The outbox and `Participant`: an order that is published to a kitchen, and a payment service.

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

// ANCHOR: step
#[step(transactional, irreversible)]
pub async fn record(cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, dish: &str) -> Result<(), ShopError> {
    tx.execute("INSERT INTO orders (run, dish) VALUES (?1, ?2)", [&cx.run().to_string(), dish])?;
    tx.publish("kitchen", &cx.run().to_string(), dish)?;
    Ok(())
}
// ANCHOR_END: step

#[saga(version = 1, owner = "restaurant")]
pub async fn order(cx: &mut Saga, dish: String) -> Result<(), StepError<ShopError>> {
    record(cx, &dish).await?;
    Ok(())
}

// ANCHOR: publish
struct Kitchen(mpsc::Sender<String>);

impl Publish for Kitchen {
    async fn publish(&self, message: &Message) -> Result<(), PublishError> {
        self.0.send(String::from_utf8(message.body.clone())?).await?;
        Ok(())
    }

    fn accepts(&self, _topic: &str, _key: &str, body: &[u8]) -> Result<(), Undeliverable> {
        if body.is_empty() { Err(Undeliverable::new("the order is empty: name a dish")) } else { Ok(()) }
    }
}
// ANCHOR_END: publish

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
    let path = folder.path().join("restaurant.db");
    let store = SqliteStore::open(&path)?;
    rusqlite::Connection::open(&path)?.execute_batch("CREATE TABLE orders (run TEXT, dish TEXT)")?;
    let engine = Engine::builder(Arc::new(store.clone()), store.clone()).saga::<order>().start().await?;
    let (sender, mut received) = mpsc::channel(9);
    // ANCHOR: relay
    let relay = Relay::start(store, Kitchen(sender), RelaySettings::default());
    // ANCHOR_END: relay
    let run = engine.start(order("soup".to_owned())).await?;
    assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
    assert_eq!(tokio::time::timeout(Duration::from_secs(20), received.recv()).await?, Some("soup".to_owned()));
    let empty = engine.start(order(String::new())).await?.outcome().await?;
    let error = ShopError::Undeliverable("the order is empty: name a dish".to_owned());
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
