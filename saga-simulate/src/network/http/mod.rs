//! HTTP requests to the user's mocks.
//!
//! A mock is opaque, so `effects` infers from its responses which effects exist. `repeats` checks that a repeated
//! request is one that a remote service can deduplicate.

pub(crate) mod attempt;
mod effects;
mod exchange;
pub(crate) mod mocks;
mod playback;
mod repeats;
