//! The pure functions that decide, from a journal, what a run does next.
//!
//! They do no I/O. The time, the random jitter and new IDs are arguments. The engine, the simulator and the console all
//! use these functions, so they cannot disagree.
//!
//! The engine runs a loop: decide the next action, perform it, convert the result into journal entries with
//! [`outcome`], and apply those entries to the run.

pub use crate::legacy::Head;
pub use saga_model::decide::{
    CRASH_LIMIT, Command, Item, JOURNAL_LIMIT, JOURNAL_WARNING, Outcome, Plan, Planned, RunSummary, Situation, State,
    actions_aside, legal_actions, outcome, preview,
};
