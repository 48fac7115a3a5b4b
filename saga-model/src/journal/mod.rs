//! What a journal says: its entries, and the state of a run that follows from them.
//!
//! Decides the meaning of every entry, once: the engine, the stores' tests, the simulator and the console fold the same way.
//! Knows no clock and no store; the times in it are the ones that the store wrote beside the entries.

mod accessors;
mod amount;
mod broken;
mod children;
mod decisions;
pub mod describe;
mod entry;
mod fold;
mod inherited;
mod label;
pub(crate) mod micros;
mod pauses;
mod payloads;
mod queued;
mod reports;
mod review;
mod rewind;
pub mod side;
mod starts;
mod state;
mod terms;
mod told;
mod trace;
mod undos;
mod waits;
mod worth;

pub use amount::Amount;
pub use broken::Broken;
pub use entry::Entry;
pub(crate) use fold::lost;
pub use label::LabelValue;
pub use review::{Action, Decision, Discrepancy, QUARANTINE_REVIEW, Reason, Review, ReviewKind, Settlement};
pub use state::{
    Attempts, CallState, ChildState, RetryCause, RulesVersion, Run, RunPhase, StepState, StepStatus, ValueKind,
    ValueState, WaitState,
};
pub use terms::{By, Cause, ChildReport, Delay, End, Look, Parent, PauseCause, Phase, WaitKind, WaitName};
pub use trace::TraceContext;
