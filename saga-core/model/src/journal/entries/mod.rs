//! The stored form of a journal: [`Entry`], and the types of its fields. Nothing here knows the state of a run.
//!
//! A journal is append-only, and its order is the order in which the entries became durable. The store timestamps each
//! entry, and durations count from that timestamp, so no worker's clock is ever stored.
//!
//! The serde names are a stored format, and the variants of [`Entry`] are public, so it stays one enum in one file.

mod accessors;
mod amount;
mod attempts;
mod breakers;
mod ends;
mod entry;
mod family;
mod handover_event;
mod label;
mod payloads;
mod recovery_event;
mod review;
mod rules_version;
mod run_context;
mod shared_inputs;
mod stored_key;
mod trace;
mod violation;
mod waits;

pub use amount::Amount;
pub use attempts::{By, Holder, Look, Phase, SavedCheckpoint};
pub use breakers::{BreakerHold, BreakerPass};
pub use ends::{Cause, End};
pub use entry::Entry;
pub use family::{ChildReport, Parent, PauseCause};
pub use handover_event::HandoverEvent;
pub use label::LabelValue;
pub use recovery_event::RecoveryEvent;
pub use review::{Action, Decision, Discrepancy, QUARANTINE_REVIEW, Reason, Review, ReviewKind, Settlement};
pub use rules_version::RulesVersion;
pub use run_context::RunContext;
pub use shared_inputs::LargePayloads;
pub use trace::TraceContext;
pub use violation::Violation;
pub use waits::{Delay, WaitKind, WaitName};
