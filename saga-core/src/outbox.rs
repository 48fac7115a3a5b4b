//! The transactional outbox: a step writes messages in its transaction, and a [`Relay`] delivers them after the commit.
//!
//! Messages with the same ordering key are delivered in commit order.
//!
#![doc = include_str!("docs/outbox.md")]

pub use saga_store::outbox::{
    AfterFailure, Delivery, Message, MessageIds, Outbox, Publish, PublishError, Relay, RelayError, RelaySettings,
    ReservedRow, StuckMessages, Targets, Undeliverable,
};

/// The conformance suite for outboxes.
///
/// It checks that messages are ordered per key, that a relay cannot acknowledge a message that another relay has since
/// reserved, and that dead letters wait for an operator. The caller supplies the code that inserts a message.
#[cfg(feature = "conformance")]
pub mod conformance {
    pub use saga_store_suite::outbox::{check, dead_letters};
}
