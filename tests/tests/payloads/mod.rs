//! Payloads: codecs, redaction, large values and blob stores.

pub mod blob_stores;
pub mod codec;
pub mod large;
pub mod redaction;
