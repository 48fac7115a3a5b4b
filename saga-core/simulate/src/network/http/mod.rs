//! HTTP requests to the user's mocks.
//!
//! A mock is opaque, so `effects` infers from its responses which effects exist, and `identity` whether two
//! responses describe the same one. `repeats` checks that a remote service can deduplicate a repeated request.

pub(crate) mod attempt;
mod effects;
mod exchange;
mod identity;
mod items;
mod lookup;
pub(crate) mod mocks;
mod playback;
mod repeats;
mod wall_clock;
