//! Follows each recipe against a real server on loopback. Kafka's broker is librdkafka's mock cluster.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub, reason = "test code")]

mod actix;
mod grpc;
mod kafka;
mod warehouse;

/// Fails a test that would otherwise hang.
async fn in_time<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(std::time::Duration::from_secs(60), future).await.expect("the test timed out")
}
