//! Starts a run for each message of a Kafka topic.

use crate::orders::{Order, fulfil};
use rdkafka::consumer::{Consumer, StreamConsumer};
use rdkafka::error::{KafkaError, KafkaResult};
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{FutureProducer, FutureRecord};
use rdkafka::{ClientConfig, Message};
use std::error::Error;
use typed_sagas::store::Refused;
use typed_sagas::time::seconds;
use typed_sagas::{Client, ClientError};

// ANCHOR: consume
/// Consumes orders until it fails or is dropped. `config` has your brokers and credentials.
pub async fn consume(mut config: ClientConfig, client: &Client) -> KafkaResult<()> {
    let producer: FutureProducer = config.create()?;
    config.set("group.id", "fulfilment").set("auto.offset.reset", "earliest");
    config.set("enable.auto.offset.store", "false"); // commit only the offsets that are stored below
    let consumer: StreamConsumer = config.create()?;
    consumer.subscribe(&["orders"])?;
    loop {
        let message = match consumer.recv().await {
            Err(KafkaError::MessageConsumption(code)) => {
                tracing::warn!(%code, "cannot read from Kafka"); // the consumer retries by itself
                continue;
            }
            other => other?,
        };
        let body = message.payload().unwrap_or_default();
        if let Err(reason) = start(client, body).await {
            let headers = OwnedHeaders::new().insert(Header { key: "error", value: Some(&reason.to_string()) });
            let record = FutureRecord::to("orders.dead").key(message.key().unwrap_or_default()).payload(body);
            producer.send(record.headers(headers), seconds(10)).await.map_err(|(error, _)| error)?;
        }
        consumer.store_offset_from_message(&message)?;
    }
}

/// Returns once the order has a run. Fails only if a retry cannot help.
async fn start(client: &Client, body: &[u8]) -> Result<(), Box<dyn Error + Send + Sync>> {
    let order: Order = serde_json::from_slice(body)?;
    loop {
        match client.start(fulfil(order.clone())).key(&order.id).await {
            Ok(_) | Err(ClientError::Refused(Refused::KeyPurged { .. })) => return Ok(()),
            Err(ClientError::Store(error)) => tracing::warn!(%error, "cannot start a run"),
            Err(error) => return Err(error.into()),
        }
        tokio::time::sleep(seconds(1)).await;
    }
}
// ANCHOR_END: consume
