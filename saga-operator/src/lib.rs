//! The actions and views that the `saga` command, the console and custom operator tools share.
//!
//! This crate is internal: its API can change in any release. Use `typed-sagas`, which re-exports the stable part.
//!
//! - `actions` changes state. Each [`OperatorAction`] goes through [`Operator::plan`] and [`Operator::apply`].
//! - `views` only reads.
//! - `rules` has the checks that actions and views share, such as the two-person rule.
//! - `run_state` stores per-run data that must outlive a request, such as rewind proposals.
//! - `text` has the wording and the formats that the front ends share.
//! - `legacy` has the deprecated names. Old stored forms are decoded in `actions::legacy`.

mod access;
mod actions;
mod answer;
mod client;
mod legacy;
mod refusal;
mod role;
mod rules;
mod run_state;
pub mod shards;
#[cfg(feature = "text")]
pub mod text;
mod views;

pub use access::{Access, Identity};
pub use actions::{
    ActionOutcome, ActionPlan, BatchAction, NewStart, OperatorAction, PlanDetails, Progress, Report, Restart,
    SeenRewind,
};
pub use answer::{Answer, CarriedOut, Reported};
pub use client::{Operator, OperatorClient};
pub use refusal::Refusal;
pub use role::{Principal, Right, Role, is_joint_name, is_sensitive, open_states};
pub use saga_engine::client::amounts::{Amounts, Sums, can_have_amounts};
pub use saga_model::shape::form::{self, Field, FieldError, FieldKind, Form};
pub use views::{
    AttemptView, AuditVerifier, Consequences, Effect, EffectDetails, EffectState, Effects, Expected, Export,
    HistoryEntry, KeepReason, Offer, Overview, Proposed, ReviewView, RewindPreview, RewindProposal, RunPage,
    SearchResult, StartWarning, StepFacts, StepPage, UndeliveredPlace, details, ended_before,
};
