//! The functions behind the `saga` command and the web console: people look at runs here, and decide their reviews. Use them to build your own
//! tools.
//!
//! Each function checks what the person may do, and writes one audit record for each action and each refusal. If somebody else was faster, the
//! answer says who. This module needs a store, and no code of your sagas: workers leave the definitions of their sagas in the store.
//!
//! ```
//! use saga_core::operator::{OperatorClient, Role, Principal};
//! use saga_core::store::audit::{Actor, ActorKind};
//! use saga_core::store::{MemoryStore, Page, QuestionFilter};
//! use std::sync::Arc;
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), saga_core::ClientError> {
//! let client = OperatorClient::new(Arc::new(MemoryStore::new()));
//! let anna = Actor { id: "anna".to_owned(), name: "Anna".to_owned(), kind: ActorKind::Person };
//! let anna = client.operator(Principal { actor: anna, role: Role::Operator, payloads: false, origin: "docs".to_owned() });
//! assert!(anna.questions(QuestionFilter::default(), Page::first(50)).await?.is_empty());
//! # Ok(())
//! # }
//! ```

#[allow(deprecated, reason = "released names")]
pub use crate::legacy::{Desk, Moment, ProposedWayBack, Question, WayBack, Who};
pub use saga_engine::{Adopted, Adopter, Adoption};
pub use saga_operator::{
    Amounts, Answer, AttemptView, BatchAction, CarriedOut, Consequences, Effect, EffectDetails, EffectState, Effects,
    Expected, Export, Field, FieldError, FieldKind, Form, HistoryEntry, NewStart, Offer, Operator, OperatorClient,
    Overview, Principal, Progress, Proposed, Report, Reported, Restart, ReviewView, RewindPreview, RewindProposal,
    Right, Role, RunPage, SearchResult, StepFacts, StepPage, Sums, UndeliveredPlace, is_sensitive, open_states,
};
