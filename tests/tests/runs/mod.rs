//! Starting, running and awaiting runs.

pub mod adoption;
pub mod bad_input;
pub mod deduplication;
pub mod lifecycle;
pub mod outcome_notifications;
pub mod retention;
pub mod schedules;
pub mod stale_callers;
pub mod turns;
pub mod wrong_clock;
