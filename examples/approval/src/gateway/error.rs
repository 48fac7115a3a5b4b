//! The errors of gateway calls, classified by what they prove about the effect.
//!
//! A failure is `unknown` unless it is certain that the request was not applied.

use serde::{Deserialize, Serialize};
use typed_sagas::Failure;

/// A failed gateway call.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize, Failure)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum GatewayError {
    /// No connection could be made, so nothing was sent.
    #[failure(transient)]
    #[error("the gateway cannot be reached: {message}")]
    Unreachable {
        /// The connection error.
        message: String,
    },
    /// The gateway reports that it is temporarily unavailable. Nothing was applied.
    #[failure(transient)]
    #[error("the gateway is down: {message}")]
    Down {
        /// The gateway's error message.
        message: String,
    },
    /// The gateway refused the request, and nothing was applied. A refused reserve or publish request is also refused
    /// on every retry with the same key.
    #[failure(refused, code = "refused", reference = reference)]
    #[error("the gateway refused ({code}): {message}")]
    Refused {
        /// The gateway's error code, such as `no_slot`.
        code: String,
        /// The gateway's error message.
        message: String,
        /// The ledger row that records the refusal, for an operator to look up.
        reference: Option<String>,
    },
    /// The key was already used for a different request. An earlier attempt has sent that one, so its effect may exist.
    #[failure(unknown, code = "key_reused", reference = reference)]
    #[error("the key was already used for another request: {message}")]
    KeyReused {
        /// The gateway's error message.
        message: String,
        /// The ledger row that records the conflict.
        reference: Option<String>,
    },
    /// The request was sent, but the connection broke or timed out before the reply arrived.
    #[failure(unknown)]
    #[error("no reply from the gateway: {message}")]
    ReplyLost {
        /// The connection error or the timeout.
        message: String,
    },
    /// The reply is not one that the gateway sends. It may come from a proxy, or from another version of the gateway.
    #[failure(unknown)]
    #[error("an unexpected reply ({status}) from the gateway: {message}")]
    Unexpected {
        /// The HTTP status.
        status: u16,
        /// The problem with the reply.
        message: String,
    },
}
