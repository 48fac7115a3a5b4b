//! The API behind the `saga` command and the web console: inspect runs, decide reviews, and build your own operator
//! tools.
//!
//! Every change is an [`OperatorAction`]. [`Operator::plan`] checks it and writes nothing, and [`Operator::apply`]
//! carries it out or returns a [`Refusal`]. Both check the principal's permissions, and `apply` audits the action or
//! its refusal. This module needs only a store, not the code of your sagas, because workers register their definitions
//! in the store.
//!
//! [`Operator::perform`] plans and applies in one call. If another process showed the plan, as with a web form, call
//! [`Operator::perform_if`]. Its [`Conditions`] take the plan's token, and an [`IdempotencyKey`] that makes a retry
//! safe.
//!
//! To read runs, use [`Operator::query_runs`] and [`Operator::run_details`]. Beside each review, show
//! [`Operator::review_warning`], and what each decision would do according to [`Operator::preview_decisions`].
//!
//! ```
//! use saga_core::operator::{OperatorClient, Role, Principal};
//! use saga_core::store::audit::{Actor, ActorKind};
//! use saga_core::store::{MemoryStore, Page, ReviewFilter};
//! use std::sync::Arc;
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), saga_core::ClientError> {
//! let client = OperatorClient::new(Arc::new(MemoryStore::new()));
//! let anna = Actor { id: "anna".to_owned(), name: "Anna".to_owned(), kind: ActorKind::Person };
//! let anna = client.operator(Principal { actor: anna, role: Role::Operator, payloads: false, origin: "docs".to_owned()
//! }); assert!(anna.reviews(ReviewFilter::default(), Page::first(50)).await?.is_empty());
//! # Ok(())
//! # }
//! ```

pub use crate::legacy::{Desk, Moment, ProposedWayBack, Question, WayBack, Who};
pub use saga_engine::{Adopted, Adopter, Adoption};
pub use saga_model::decide::{Forecast, RunFate, StepFate};
pub use saga_operator::FailureCause;
pub use saga_operator::details::*;
pub use saga_operator::{
    Access, ActionOutcome, ActionPlan, Amounts, Answer, AttemptView, BatchAction, CarriedOut, Conditions, Consequences,
    Effect, EffectDetails, EffectState, Effects, Expected, Export, Field, FieldError, FieldKind, Form, HistoryEntry,
    IdempotencyKey, Identity, LimitView, MessageDetails, NewStart, Offer, Operator, OperatorAction, OperatorClient,
    Overview, PlanDetails, PlannedEffect, Principal, Progress, Proposed, Refusal, Report, Reported, RequestState,
    Restart, ReviewView, RewindPreview, RewindProposal, Right, Role, RunPage, SearchResult, SeenRewind, StepFacts,
    StepPage, Sums, UndeliveredPlace, is_sensitive, open_states,
};
pub use saga_operator::{BatchOperation, BatchPreview, BatchSelection, ItemOutcome, ItemResult, RunGroup};
pub use saga_operator::{BreakerState, BreakerView, RecoveryView, UnguardedRun};
pub use saga_operator::{DecisionPreview, DecisionPreviews};
