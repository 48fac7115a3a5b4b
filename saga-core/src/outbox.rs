//! The outbox: a step writes messages in its transaction, and a relay delivers them after the commit.
//!
//! Messages with the same key are delivered in the order of their commits. Knows no saga, no database and no broker.

pub use saga_store::outbox::{
    AfterFailure, Delivery, Message, Outbox, Publish, PublishError, Relay, RelaySettings, Targets, Undeliverable,
};

/// What every outbox must do beside keeping messages: each key has its turn, who lost a message has no say about it any more, and dead letters wait
/// for an operator.
///
/// Knows no database: whoever has an outbox says how a message gets into it.
#[cfg(feature = "conformance")]
pub mod conformance {
    pub use saga_store_suite::outbox::{check, dead_letters};
}
