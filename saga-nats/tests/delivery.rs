//! Tests against a real NATS server: each outbox message reaches the stream exactly once and in order per key, even if
//! the server is killed.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use saga_cluster::Port;
use saga_core::operator::{OperatorClient, Principal, Role};
use saga_core::outbox::{Message, Outbox, Publish, Relay, RelaySettings};
use saga_core::store::{OperatorStore, Page, TransactionalStore};
use saga_core::{Engine, Failure, Saga, StepCx, StepError, Timestamp, saga, step};
use saga_faults::{person, wait_for, wait_until};
use saga_nats::Nats;
use saga_nats::async_nats::{self, Client};
use saga_programs::{Program, skip_without};
use saga_sqlite::{SqliteStore, SqliteTransaction, rusqlite};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;
use uuid::Uuid;

/// A private NATS server with JetStream.
struct Server {
    folder: TempDir,
    port: Port,
    process: Child,
}

impl Server {
    fn start() -> Server {
        let port = Port::reserve().unwrap();
        let folder = tempfile::tempdir().unwrap();
        let process = Server::run(&folder, port.number());
        Server { folder, port, process }
    }

    fn run(folder: &TempDir, port: u16) -> Child {
        let mut command = Command::new(Program::Nats.find().unwrap());
        command.args(["--jetstream", "--addr", "127.0.0.1", "--port", &port.to_string(), "--store_dir"]);
        command.arg(folder.path()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap()
    }

    /// Kills the server with SIGKILL, and restarts it on the same port.
    fn crash(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
        self.process = Server::run(&self.folder, self.port.number());
    }

    fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port.number())
    }

    async fn client(&self) -> Client {
        let options = async_nats::ConnectOptions::new().retry_on_initial_connect();
        let client = options.connect(self.address()).await.unwrap();
        client.flush().await.unwrap();
        client
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

async fn to_nats(
    outbox: impl Outbox,
    address: &str,
    settings: RelaySettings,
) -> Result<Relay, async_nats::ConnectError> {
    let nats = Nats::new(async_nats::connect(address).await?); // nats.example:4222
    Ok(Relay::start(outbox, nats, settings))
}

/// Calls the JetStream API, retrying while the server is down.
async fn call_api(client: &Client, endpoint: &str, request: &Value) -> Value {
    let reply =
        wait_for!(client.request(format!("$JS.API.{endpoint}"), request.to_string().into()).await.ok(), seconds = 60);
    serde_json::from_slice(&reply.payload).unwrap()
}

/// Returns the number of messages in a stream.
async fn count(client: &Client, stream: &str) -> u64 {
    let info = call_api(client, &format!("STREAM.INFO.{stream}"), &json!(null)).await;
    info["state"]["last_seq"].as_u64().unwrap()
}

/// Returns the bodies in a stream, in order.
async fn stored(client: &Client, stream: &str) -> Vec<String> {
    let mut stored = Vec::new();
    for number in 1..=count(client, stream).await {
        let found = call_api(client, &format!("STREAM.MSG.GET.{stream}"), &json!({ "seq": number })).await;
        let body = STANDARD.decode(found["message"]["data"].as_str().unwrap()).unwrap();
        stored.push(String::from_utf8(body).unwrap());
    }
    stored
}

fn message(body: &str) -> Message {
    let (id, key, topic) = (Uuid::now_v7(), "table 1".to_owned(), "kitchen".to_owned());
    Message { id, key, number: 1, topic, body: body.into(), attempt: 1, written: Timestamp(0) }
}

#[tokio::test(flavor = "multi_thread")]
async fn publishing_fails_unless_a_stream_stores_the_message() {
    skip_without!(Nats);
    let server = Server::start();
    let client = server.client().await;
    let nats = Nats::new(client.clone());
    let soup = message("soup");
    let error = nats.publish(&soup).await.unwrap_err();
    assert!(error.to_string().contains("no responders"), "{error}");

    let stream = json!({ "name": "KITCHEN", "subjects": ["kitchen"], "max_msgs": 1, "discard": "new" });
    assert_eq!(call_api(&client, "STREAM.CREATE.KITCHEN", &stream).await["error"], Value::Null);
    nats.publish(&soup).await.unwrap();
    nats.publish(&soup).await.unwrap();
    let full = nats.publish(&message("fish")).await.unwrap_err();
    assert!(full.to_string().contains("maximum messages exceeded"), "{full}");
    assert_eq!(stored(&client, "KITCHEN").await, ["soup"]);
}

#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
#[error("the database: {0}")]
#[failure(transient)]
pub struct Database(String);

#[step(transactional, irreversible)]
pub async fn record(_cx: &StepCx<SqliteStore>, tx: &mut SqliteTransaction, table: u64) -> Result<(), Database> {
    for course in 0..COURSES {
        let written = tx.publish("kitchen", &format!("table {table}"), format!("{table} {course}"));
        written.map_err(|error: rusqlite::Error| Database(error.to_string()))?;
    }
    Ok(())
}

#[saga(version = 1, owner = "restaurant")]
pub async fn order(cx: &mut Saga, table: u64) -> Result<(), StepError<Database>> {
    record(cx, table).await?;
    Ok(())
}

const TABLES: u64 = 4;
const COURSES: u64 = 40;

#[tokio::test(flavor = "multi_thread")]
async fn messages_arrive_once_and_in_order_despite_server_crashes() {
    skip_without!(Nats);
    let mut server = Server::start();
    let client = server.client().await;
    let stream = json!({ "name": "KITCHEN", "subjects": ["kitchen"] });
    assert_eq!(call_api(&client, "STREAM.CREATE.KITCHEN", &stream).await["error"], Value::Null);
    let folder = tempfile::tempdir().unwrap();
    let store = SqliteStore::open(folder.path().join("restaurant.db")).unwrap();
    let engine = Engine::builder(Arc::new(store.clone()), store.clone()).saga::<order>().start().await.unwrap();
    let mut settings = RelaySettings::default();
    (settings.within, settings.pause) = (Duration::from_secs(1), Duration::from_millis(20));
    let relay = to_nats(store, &server.address(), settings).await.unwrap();
    for table in 0..TABLES {
        let _ = engine.start(order(table)).await.unwrap().outcome().await.unwrap();
        wait_until!(count(&client, "KITCHEN").await > table * COURSES);
        server.crash();
    }
    wait_until!(count(&client, "KITCHEN").await >= TABLES * COURSES);
    let all = stored(&client, "KITCHEN").await;
    relay.stop().await;
    let mut served = BTreeMap::<String, Vec<u64>>::new();
    for course in all {
        let (table, course) = course.split_once(' ').unwrap();
        served.entry(table.to_owned()).or_default().push(course.parse().unwrap());
    }
    assert_eq!(served.len() as u64, TABLES);
    for (table, courses) in served {
        assert_eq!(courses, (0..COURSES).collect::<Vec<_>>(), "table {table}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_undeliverable_message_is_rejected_when_it_is_written() {
    skip_without!(Nats);
    let server = Server::start();
    let client = server.client().await;
    let stream = json!({ "name": "KITCHEN", "subjects": ["kitchen", "kitchen.>"] });
    assert_eq!(call_api(&client, "STREAM.CREATE.KITCHEN", &stream).await["error"], Value::Null);
    let folder = tempfile::tempdir().unwrap();
    let store = SqliteStore::open(folder.path().join("restaurant.db")).unwrap();
    let relay = to_nats(store.clone(), &server.address(), RelaySettings::default()).await.unwrap();
    let mut tx: SqliteTransaction = store.begin(Duration::from_secs(60)).await.unwrap();
    // The limit is 1 MiB, with the headers.
    let max_size = (1 << 20) - 63;
    let long = format!("kitchen.{}", "x".repeat(4_096));
    let mut accepted = Vec::new();
    for (topic, size, expected) in [
        ("", 1, "not a NATS subject"),
        ("kitchen orders", 1, "such as `orders.paid`"),
        ("kitchen.", 1, "not a NATS subject"),
        ("kitchen..orders", 1, "not a NATS subject"),
        ("kitchen\r\n", 1, "not a NATS subject"),
        (&long, 1, "at most 4000 bytes"),
        ("kitchen", max_size + 1, "raise `max_payload`"),
    ] {
        match tx.publish(topic, "table 1", vec![b'x'; size]) {
            Ok(_) => accepted.push(format!("{:?} with {size} bytes", &topic[..topic.len().min(20)])),
            Err(error) => assert!(error.to_string().contains(expected), "{error}"),
        }
    }
    assert!(accepted.is_empty(), "accepted, but undeliverable: {accepted:#?}");
    for (topic, size) in [("kitchen", max_size), ("kitchen.\u{e9}", 0), (&long[..4_000], 1)] {
        tx.publish(topic, "table 1", vec![b'x'; size]).unwrap();
    }
    tx.execute_batch("COMMIT").unwrap();
    wait_until!(count(&client, "KITCHEN").await >= 3);
    relay.stop().await;
}

/// The stream may accept a dead letter later, so it must not be lost, or overtaken by messages with the same key.
#[tokio::test(flavor = "multi_thread")]
async fn a_dead_letter_blocks_its_key_until_it_is_retried() {
    skip_without!(Nats);
    let server = Server::start();
    let client = server.client().await;
    let stream = |max_size: i32| json!({ "name": "KITCHEN", "subjects": ["kitchen"], "max_msg_size": max_size });
    assert_eq!(call_api(&client, "STREAM.CREATE.KITCHEN", &stream(100)).await["error"], Value::Null);
    let folder = tempfile::tempdir().unwrap();
    let store = SqliteStore::open(folder.path().join("restaurant.db")).unwrap();
    let relay = to_nats(store.clone(), &server.address(), RelaySettings::default()).await.unwrap();
    let mut tx: SqliteTransaction = store.begin(Duration::from_secs(60)).await.unwrap();
    for (table, body) in [("table 1", "x".repeat(200)), ("table 1", "soup".to_owned()), ("table 2", "fish".to_owned())]
    {
        tx.publish("kitchen", table, body).unwrap();
    }
    tx.execute_batch("COMMIT").unwrap();
    drop(tx);
    let dead = wait_for!(store.undelivered_messages(Page::first(9)).await.unwrap().pop());
    assert!(dead.dead_since.is_some() && dead.error.contains("raise `max_msg_size`"), "{dead:?}");
    wait_until!(count(&client, "KITCHEN").await >= 1);
    assert_eq!(stored(&client, "KITCHEN").await, ["fish"]);
    assert_eq!(call_api(&client, "STREAM.UPDATE.KITCHEN", &stream(1_000)).await["error"], Value::Null);
    let principal = Principal { payloads: false, ..person("anna", Role::Operator) };
    let anna = OperatorClient::new(Arc::new(store)).operator(principal);
    assert!(anna.retry_message(dead.message, "the stream limit was raised").await.unwrap().is_accepted());
    wait_until!(count(&client, "KITCHEN").await >= 3);
    assert_eq!(stored(&client, "KITCHEN").await, ["fish".to_owned(), "x".repeat(200), "soup".to_owned()]);
    relay.stop().await;
}
