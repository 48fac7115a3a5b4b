//! What a journal says: its entries, and the state of a run that follows from them.
//!
//! Decides the meaning of every entry, once: the engine, the stores' tests, the simulator and the console fold the same way.
//! Knows no clock and no store; the times in it are the ones that the store wrote beside the entries.

#[allow(deprecated, reason = "released names")]
pub use crate::legacy::SET_ASIDE;
#[doc(hidden)]
pub use crate::legacy::Urge;
pub use saga_model::journal::{
    Action, Amount, Attempts, Broken, By, CallState, Cause, ChildReport, ChildState, Decision, Delay, Discrepancy, End,
    Entry, LabelValue, Look, Parent, PauseCause, Phase, QUARANTINE_REVIEW, Reason, RetryCause, Review, Run, RunPhase,
    StepState, StepStatus, TraceContext, ValueState, WaitKind, WaitState,
};
