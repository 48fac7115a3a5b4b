//! Payloads: codecs, redaction, large values, blob stores and changed types.

pub mod blob_stores;
pub mod changed_types;
pub mod codec;
pub mod large;
pub mod redaction;
pub mod releases;
pub mod rolling_deploys;
pub mod shared_inputs;
pub mod two_releases;
