//! The Kafka recipes: what the publisher sends, and when the consumer commits.

use crate::in_time;
use rdkafka::consumer::{BaseConsumer, Consumer, StreamConsumer};
use rdkafka::message::{Headers, OwnedMessage};
use rdkafka::mocking::MockCluster;
use rdkafka::producer::DefaultProducerContext;
use rdkafka::types::{RDKafkaApiKey, RDKafkaRespErr};
use rdkafka::{ClientConfig, Message as _, Offset, TopicPartitionList};
use saga_faults::intercept::{InterceptedStore, Interceptor, unavailable};
use saga_recipes::kafka_consumer::consume;
use saga_recipes::kafka_outbox::Kafka;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use typed_sagas::outbox::{Message, Publish, Undeliverable};
use typed_sagas::store::StoreFuture;
use typed_sagas::time::{millis, seconds};
use typed_sagas::{Client, MemoryStore, Page, RunFilter, Timestamp};
use uuid::Uuid;

const FIRST: &str = r#"{"id": "order-1", "quantity": 2}"#;
const SECOND: &str = r#"{"id": "order-2", "quantity": 1}"#;

struct Broker(MockCluster<'static, DefaultProducerContext>);

impl Broker {
    async fn with_orders(bodies: &[&str]) -> Broker {
        let broker = Broker(MockCluster::new(1).unwrap());
        for topic in ["orders", "orders.dead"] {
            broker.0.create_topic(topic, 1, 1).unwrap();
        }
        let kafka = broker.publisher();
        for body in bodies {
            kafka.publish(&message(body)).await.unwrap();
        }
        broker
    }

    fn config(&self) -> ClientConfig {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", self.0.bootstrap_servers());
        // Commit promptly, and let a new member replace one that has left.
        config.set("auto.commit.interval.ms", "10").set("session.timeout.ms", "6000");
        config
    }

    fn publisher(&self) -> Kafka {
        Kafka::new(self.config()).unwrap()
    }

    fn fail_next_produce(&self, error: RDKafkaRespErr) {
        self.0.request_errors(RDKafkaApiKey::Produce, &[error]);
    }

    async fn read(&self, topic: &str, count: usize) -> Vec<OwnedMessage> {
        let consumer: StreamConsumer = self.config().set("group.id", "test").create().unwrap();
        let mut partitions = TopicPartitionList::new();
        partitions.add_partition_offset(topic, 0, Offset::Beginning).unwrap();
        consumer.assign(&partitions).unwrap();
        let mut messages = Vec::new();
        while messages.len() < count {
            messages.push(in_time(consumer.recv()).await.unwrap().detach());
        }
        messages
    }

    /// Returns the offset at which the recipe's group would continue. It is `Invalid` before the first commit.
    fn committed(&self) -> Offset {
        let consumer: BaseConsumer = self.config().set("group.id", "fulfilment").create().unwrap();
        let mut partitions = TopicPartitionList::new();
        partitions.add_partition("orders", 0);
        consumer.committed_offsets(partitions, seconds(30)).unwrap().elements()[0].offset()
    }

    /// Runs the recipe's consumer until `is_done`, and then closes it.
    async fn consume_until(&self, client: &Client, is_done: impl Fn() -> bool) {
        let done = async {
            while !is_done() {
                tokio::time::sleep(millis(100)).await;
            }
        };
        tokio::select! {
            result = consume(self.config(), client) => panic!("the consumer ended: {result:?}"),
            () = in_time(done) => {}
        }
    }
}

fn message(body: &str) -> Message {
    let (key, topic) = ("customer-7".to_owned(), "orders".to_owned());
    Message { id: Uuid::from_u128(7), key, number: 1, topic, body: body.into(), attempt: 1, written: Timestamp(0) }
}

fn header<'a>(message: &'a OwnedMessage, name: &str) -> &'a str {
    let header = message.headers().unwrap().iter().find(|header| header.key == name).unwrap();
    str::from_utf8(header.value.unwrap()).unwrap()
}

async fn run_keys(client: &Client) -> Vec<String> {
    let runs = client.runs(RunFilter::default(), Page::first(10)).await.unwrap();
    let mut keys: Vec<String> = runs.into_iter().map(|run| run.key).collect();
    keys.sort();
    keys
}

#[tokio::test]
async fn a_published_message_has_its_key_and_its_id() {
    let broker = Broker::with_orders(&[FIRST]).await;
    let received = &broker.read("orders", 1).await[0];
    assert_eq!(received.key(), Some("customer-7".as_bytes()));
    assert_eq!(received.payload(), Some(FIRST.as_bytes()));
    assert_eq!(header(received, "message-id"), message(FIRST).id.to_string());
}

#[tokio::test]
async fn only_an_error_about_the_message_makes_a_dead_letter() {
    let broker = Broker::with_orders(&[]).await;
    for (error, is_dead) in [
        (RDKafkaRespErr::RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE, true),
        (RDKafkaRespErr::RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED, false),
    ] {
        broker.fail_next_produce(error);
        let failure = broker.publisher().publish(&message(FIRST)).await.unwrap_err();
        assert_eq!(Undeliverable::within(&*failure).is_some(), is_dead, "{failure}");
    }
}

#[tokio::test]
async fn a_message_that_kafka_would_never_take_is_rejected() {
    let broker = Broker::with_orders(&[]).await;
    let kafka = broker.publisher();
    for topic in ["", ".", "..", "new orders", "bücher", &"a".repeat(250)] {
        assert!(kafka.accepts(topic, "key", b"").is_err(), "{topic}");
    }
    assert_eq!(kafka.accepts("Orders.paid_v2-eu", "key", b""), Ok(()));
    assert!(kafka.accepts("orders", "", b"").is_err());

    let mut largest = message(&"a".repeat(999_000 - "customer-7".len()));
    kafka.publish(&largest).await.unwrap();
    largest.body.push(b'a');
    assert!(kafka.accepts(&largest.topic, &largest.key, &largest.body).is_err());
}

#[tokio::test]
async fn a_duplicate_starts_nothing_and_a_bad_message_is_a_dead_letter() {
    let changed = r#"{"id": "order-1", "quantity": 3}"#;
    let broker = Broker::with_orders(&[FIRST, FIRST, "<order/>", changed, SECOND]).await;
    let client = Client::new(Arc::new(MemoryStore::new()));
    broker.consume_until(&client, || broker.committed() == Offset::Offset(5)).await;
    assert_eq!(run_keys(&client).await, ["order-1", "order-2"]);

    let dead = broker.read("orders.dead", 2).await;
    assert_eq!(dead[0].payload(), Some("<order/>".as_bytes()));
    assert_eq!(header(&dead[0], "error"), "expected value at line 1 column 1");
    assert_eq!(dead[1].payload(), Some(changed.as_bytes()));
}

#[tokio::test]
async fn a_message_whose_dead_letter_fails_is_not_committed() {
    let broker = Broker::with_orders(&[FIRST, "<order/>", SECOND]).await;
    broker.fail_next_produce(RDKafkaRespErr::RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED);
    let client = Client::new(Arc::new(MemoryStore::new()));
    in_time(consume(broker.config(), &client)).await.unwrap_err();
    assert_eq!(broker.committed(), Offset::Offset(1));
}

/// Fails every commit of the store, and counts them.
#[derive(Default)]
struct Outage(AtomicU32);

impl Interceptor for Outage {
    fn request<'a>(&'a self, name: &'static str) -> StoreFuture<'a, ()> {
        if name != "commit" {
            return Box::pin(std::future::ready(Ok(())));
        }
        self.0.fetch_add(1, Ordering::SeqCst);
        Box::pin(std::future::ready(unavailable()))
    }
}

#[tokio::test]
async fn a_message_is_delivered_again_if_its_run_was_not_stored() {
    let broker = Broker::with_orders(&[FIRST]).await;
    let (store, outage) = (Arc::new(MemoryStore::new()), Arc::new(Outage::default()));
    let client = Client::new(Arc::new(InterceptedStore::new(store.clone(), outage.clone())));
    broker.consume_until(&client, || outage.0.load(Ordering::SeqCst) >= 2).await;
    assert_eq!(broker.committed(), Offset::Invalid);

    let client = Client::new(store);
    broker.consume_until(&client, || broker.committed() == Offset::Offset(1)).await;
    assert_eq!(run_keys(&client).await, ["order-1"]);
}
