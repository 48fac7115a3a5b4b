//! Stored values that other code has written, as during a deploy: whether this worker can read them, and whether an
//! attempt is still safe with the values that it reads.

pub(crate) mod changed_types;
pub mod handover;
pub(crate) mod step_types;
pub(crate) mod unread_values;
pub mod unreadable_signals;
