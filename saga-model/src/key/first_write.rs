//! The record by which a client compares a retry with the request that may have taken effect.

use serde::{Deserialize, Serialize};

/// A place at which each attempt of a call should send the same write. Its JSON is a stored format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteSlot {
    /// A digest of the host and port.
    pub service: u32,
    /// A digest of the key that the client has derived for a `PUT`. `None` for the first write to the service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resource: Option<u16>,
}

/// Digests of an attempt's first write with a key in one slot. Its JSON is a stored format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstWrite {
    /// The place of the write.
    #[serde(flatten)]
    pub slot: WriteSlot,
    /// The name of the key's header, and whether its value is quoted.
    pub header: u32,
    /// `None` if the attempt was lost with its worker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<WriteContent>,
}

/// The parts of a write that differ between the calls of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteContent {
    /// The value of the key's header.
    pub key: u32,
    /// The method and resource. No codec encrypts this digest or the next two, so they are too short to reveal a secret.
    pub target: u16,
    /// The method, URL and body.
    pub request: u16,
    /// The responses to the attempt's `GET` and `HEAD` requests before this write, if it has sent any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lookups: Option<u16>,
    /// Whether the step's code has chosen the key for this request.
    pub is_item: bool,
    /// Whether the code went on to another write under the same key, or to another `PUT` to the same URL.
    pub is_shared: bool,
}
