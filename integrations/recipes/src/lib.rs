//! The code of the book's page "tonic, Kafka and actix-web".

pub mod actix;
pub mod grpc;
pub mod kafka_consumer;
pub mod kafka_outbox;
pub mod orders;
pub mod stock;
