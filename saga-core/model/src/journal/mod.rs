//! Journal entries, and the fold that turns them into the state of a run.
//!
//! This is the only place that interprets entries: the engine, the simulator and the operator tools share it. All times
//! are the timestamps that the store assigned to the entries.

mod accessors;
mod amount;
mod backoffs;
mod breaker_wait;
mod breakers;
mod call_failures;
mod catch_up;
mod checkpoints;
mod checks;
mod children;
mod conversions;
mod decisions;
pub mod describe;
mod effect_reports;
mod entry;
mod entry_fields;
mod error;
mod failing;
mod fold;
mod handover_event;
mod handovers;
mod identities;
mod index;
mod index_fields;
mod inherited;
mod keys;
mod label;
mod leftovers;
mod length;
mod long_failures;
mod once;
mod pauses;
mod payloads;
mod recovery;
mod review;
mod rewind;
mod rules_version;
mod run_context;
mod saved_checkpoint;
mod shared_inputs;
mod starts;
mod state;
mod state_and_answers;
mod stored_key;
mod takeovers;
mod trace;
mod unanswered;
mod undos;
mod unguarded;
mod violation;
mod waits;

pub use amount::Amount;
pub use backoffs::Backoff;
pub use breaker_wait::{BreakerHold, BreakerPass, BreakerWait};
pub(crate) use catch_up::CatchUp;
pub use catch_up::RecoveryEvent;
pub use entry::Entry;
pub use entry_fields::{
    By, Cause, ChildReport, Delay, End, Holder, Look, Parent, PauseCause, Phase, WaitKind, WaitName,
};
pub use error::Broken;
pub use failing::FailingCall;
pub(crate) use fold::lost;
pub use handover_event::HandoverEvent;
pub use label::LabelValue;
pub use length::JOURNAL_LIMIT_CODE;
pub use review::{Action, Decision, Discrepancy, QUARANTINE_REVIEW, Reason, Review, ReviewKind, Settlement};
pub use rules_version::RulesVersion;
pub use run_context::RunContext;
pub use saved_checkpoint::SavedCheckpoint;
pub use shared_inputs::LargePayloads;
pub use state::{
    Attempts, CallState, ChildState, ClaimStatus, ConvertedValues, OnceClaim, RetryCause, Run, RunPhase, StepState,
    StepStatus, ValueKind, ValueState, WaitState,
};
pub use trace::TraceContext;
pub use violation::Violation;
