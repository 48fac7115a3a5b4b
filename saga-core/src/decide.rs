//! The core decision function: what follows from a journal.
//!
//! Pure. No clock, no I/O, no randomness, no store, no tokio: the time, the luck of the jitter and a fresh identity are
//! arguments. The engine, the simulator and the operator's console ask the same function, so they cannot disagree.
//!
//! `next` says what to do now; [`outcome`] turns what an attempt brought into entries. Whoever drives a run repeats:
//! ask it, do that, fold what it wrote, ask again.

#[allow(deprecated, reason = "released names")]
pub use crate::legacy::Head;
pub use saga_model::decide::{
    CRASH_LIMIT, Command, Item, JOURNAL_LIMIT, JOURNAL_WARNING, Outcome, Plan, Planned, RunSummary, Situation, State,
    actions_aside, legal_actions, outcome, preview,
};
