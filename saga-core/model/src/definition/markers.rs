//! The names of marker nodes. Markers are [`NodeKind::Value`](super::NodeKind::Value)s and are part of fingerprints, so
//! these strings must never change.

/// The node directly before the fork of a race.
pub(crate) const RACE: &str = "losers are undone";
/// The body publishes its state.
pub const SHOWS: &str = "show the state";
/// The body answers a request.
pub const ANSWERS: &str = "answer the request";
/// The turn ends.
pub(crate) const AGAIN: &str = "begin again";
/// The body calls `since`.
pub const SINCE: &str = "since a version";
/// The first node of an `undo_on_error!` block.
pub(crate) const BLOCK: &str = "undo on error";
/// The last node of that block. Only the block's errors pass through it.
pub(crate) const BLOCK_FAILED: &str = "undo the block";
