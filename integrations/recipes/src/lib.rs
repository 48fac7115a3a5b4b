//! Recipes for tonic, Kafka and actix-web. This crate's README explains them.

pub mod actix;
pub mod grpc;
pub mod kafka_consumer;
pub mod kafka_outbox;
pub mod orders;
pub mod stock;
