//! The names of the nodes that mark a place in a body. They are [`NodeKind::Value`](super::NodeKind::Value)s, and part
//! of fingerprints, so they never change.

/// Comes right before the fork of a race.
pub(crate) const RACE: &str = "losers are undone";
/// The body shows its state.
pub const SHOWS: &str = "show the state";
/// The body answers a request.
pub const ANSWERS: &str = "answer the request";
/// The turn ends.
pub(crate) const AGAIN: &str = "begin again";
/// The body asks under which version its run began.
pub const SINCE: &str = "since a version";
/// The first node of an `undo_on_error!` block.
pub(crate) const BLOCK: &str = "undo on error";
/// The last node of that block. Only its errors pass it.
pub(crate) const BLOCK_FAILED: &str = "undo the block";
