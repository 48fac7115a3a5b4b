//! The record by which a client compares a retry with the request that may have taken effect.
//!
//! A *write* is an HTTP request that can have an effect. The numbers here are digests of the values that their comments
//! name.

use serde::{Deserialize, Serialize};

/// Digests of the first write of an attempt that has a key. Its JSON is a stored format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstWrite {
    /// The host and port.
    pub service: u32,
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
    /// The responses to the attempt's lookups before this write, if they include a `GET` or `HEAD` request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lookups: Option<u16>,
    /// Whether the step's code has chosen the key for this request.
    pub is_item: bool,
    /// Whether the code went on to another write without giving it a key of its own.
    pub is_shared: bool,
}

impl WriteContent {
    /// Returns whether this is another request under the same key.
    pub fn reuses_key_of(self, earlier: WriteContent) -> bool {
        self.key == earlier.key && self.request != earlier.request
    }
}
