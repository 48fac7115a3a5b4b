//! The actions and views that the `saga` command, the console and custom operator tools share.
//!
//! This crate is internal: its API can change in any release. Use `typed-sagas`, which re-exports the stable part.
//!
//! - `actions` changes state. Each [`OperatorAction`] goes through [`Operator::plan`] and [`Operator::apply`].
//! - `views` only reads.
//! - `limited_store` hides what is outside a principal's tenants and owners.
//! - `rules` has the checks that actions and views share, such as the two-person rule.
//! - `run_state` stores per-run data that must outlive a request, such as rewind proposals.
//! - `text` has the wording and the formats that the front ends share.
//! - `legacy` has the former names. Old stored forms are decoded in `actions::legacy`.

mod actions;
mod answer;
mod client;
mod health;
pub mod json;
mod legacy;
mod limited_store;
mod refusal;
mod role;
mod rules;
mod run_state;
pub mod shards;
#[cfg(feature = "text")]
pub mod text;
mod views;

pub use actions::{
    ActionOutcome, ActionPlan, BatchAction, Conditions, IdempotencyKey, NewStart, OperatorAction, PlanDetails,
    Progress, Replay, Report, Restart, SeenRewind, StartWarning, Stopped,
};
pub use actions::{BatchOperation, BatchPreview, BatchSelection, ItemOutcome, ItemResult, RunGroup};
pub use answer::{Answer, CarriedOut, Reported};
pub use client::{Operator, OperatorClient};
pub use refusal::{Refusal, require_whole_store};
pub use role::{AnyRole, Identity, Principal, Right, Role, is_joint_name, is_same_person, is_sensitive, open_states};
pub use saga_engine::client::amounts::{Amounts, Sums, can_have_amounts};
pub use saga_model::exchange::Code;
pub use saga_model::shape::form::{self, Field, FieldError, FieldKind, Form};
pub use saga_store::Access;
#[cfg(feature = "text")]
pub use text::tables::{Table, plain_number};
pub use views::SKIP;
pub use views::{
    AttemptView, AuditVerifier, Consequences, Effect, EffectDetails, EffectState, Effects, Expected, Export,
    HistoryEntry, KeepReason, LimitView, MAX_SHOWN_COUNT, MessageDetails, Offer, Overview, PlannedEffect, Proposed,
    RequestState, ReviewView, RewindPreview, RewindProposal, RunPage, SearchResult, StepFacts, StepPage,
    UndeliveredPlace, details, ended_before,
};
pub use views::{BreakerState, BreakerView, RecoveryView, UnguardedRun};
pub use views::{DecisionPreview, DecisionPreviews};
pub use views::{Evidence, RunNames, RunView, call_name, diagram, started_by, timeline};
pub use views::{FailingRuns, FailureCause};
#[cfg(feature = "schedules")]
pub use views::{HoldUp, RequestedRun, ScheduleView};
pub use views::{OnceKey, ReceivedSignal, ReviewFacts, ReviewedStep};
