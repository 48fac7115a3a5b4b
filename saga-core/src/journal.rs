//! Journal entries, and the state of a run that results from applying them.
//!
//! The engine, the simulator and the console all fold each [`Entry`] into a [`Run`] with the same code. All times come
//! from the timestamps that the store wrote with the entries.
//!
//! Entries are numbered without gaps. Each kind of entry that is newer than journal format 1 names the format that
//! introduced it.

pub use crate::legacy::SET_ASIDE;
#[doc(hidden)]
pub use crate::legacy::Urge;
pub use saga_model::journal::{
    Action, Amount, Attempts, BreakerHold, BreakerPass, Broken, By, CallState, Cause, ChildReport, ChildState,
    Decision, Delay, Discrepancy, End, Entry, FailingCall, HandoverEvent, Holder, LabelValue, Look, Parent, PauseCause,
    Phase, QUARANTINE_REVIEW, Reason, RecoveryEvent, RetryCause, Review, Run, RunPhase, SavedCheckpoint, StepState,
    StepStatus, TraceContext, ValueState, WaitKind, WaitState,
};
pub use saga_model::recovery::LostPeriod;
