//! Recognizes a retry that a service would take for a new request, or for one that it has already executed.

use serde::{Deserialize, Serialize};

/// Digests of the first write of an attempt that relies on its key. Its JSON is a stored format.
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
    /// The method, URL and body. No codec encrypts this digest, so it is too short to reveal a secret.
    pub request: u16,
    /// Whether the key is that of an item.
    pub is_item: bool,
    /// Whether the call may choose among several writes, as it does after a lookup. Otherwise a different request is
    /// the same operation, with a new timestamp or from corrected code.
    pub is_chosen: bool,
}

impl FirstWrite {
    /// Returns whether the service would not recognize the key of `retry`, and so repeat the effect.
    pub fn is_repeated_by(self, retry: FirstWrite) -> bool {
        let has_new_key = |(first, retry): (WriteContent, WriteContent)| {
            first.request == retry.request && first.key != retry.key && !(first.is_item && retry.is_item)
        };
        self.service == retry.service
            && (self.header != retry.header || self.content.zip(retry.content).is_some_and(has_new_key))
    }

    /// Returns whether `retry` is another operation, which the service would answer with its response to this one.
    pub fn hides(self, retry: FirstWrite) -> bool {
        let is_another = |(first, retry): (WriteContent, WriteContent)| {
            first.key == retry.key && first.request != retry.request && (first.is_chosen || retry.is_chosen)
        };
        self.service == retry.service && self.content.zip(retry.content).is_some_and(is_another)
    }
}
