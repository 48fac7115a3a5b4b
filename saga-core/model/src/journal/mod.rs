//! Journal entries, and the fold that turns them into the state of a run.
//!
//! This is the only place that interprets entries: the engine, the simulator and the operator tools share it. All times
//! are the timestamps that the store assigned to the entries.
//!
//! Each of these folders uses only those above it:
//!
//! | folder | contents |
//! | --- | --- |
//! | `entries` | the stored form: [`Entry`], and the types of its fields |
//! | `state` | the folded state: [`Run`], and the read-only queries that `decide` and the tools use |
//! | `fold` | the transitions: [`Run::apply`] validates an entry, and changes the state |

pub mod describe;
mod entries;
mod error;
mod fold;
mod state;

pub use entries::{
    Action, Amount, BreakerHold, BreakerPass, By, Cause, ChildReport, Decision, Delay, Discrepancy, End, Entry,
    HandoverEvent, Holder, LabelValue, LargePayloads, Look, Parent, PauseCause, Phase, QUARANTINE_REVIEW, Reason,
    RecoveryEvent, Review, ReviewKind, RulesVersion, RunContext, SavedCheckpoint, Settlement, TraceContext, Violation,
    WaitKind, WaitName,
};
pub use error::Broken;
pub(crate) use fold::worker_lost;
pub(crate) use state::CatchUp;
pub use state::{
    Attempts, Backoff, BreakerWait, CallState, ChildState, ClaimStatus, ConvertedValues, FailingCall, OnceClaim,
    RetryCause, Run, RunPhase, StepState, StepStatus, ValueKind, ValueState, WaitState,
};
