//! Released names that have been replaced. The public modules re-export each one at its released path.
//!
//! None is deprecated: a released program must build with warnings denied, and `allow(deprecated)` would also silence
//! the macros' safety warnings.

use saga_engine::EngineStart;
use saga_model::decide::RunSummary;
use saga_operator::{HistoryEntry, OperatorClient, Principal};
use saga_store::audit::AuditRecord;
use saga_store::{InboxKind, LeaseAction};

// These enums are renamed with `use`, because a type alias cannot import variants.
pub use saga_model::journal::RetryCause as Urge;
pub use saga_store::QuarantineDecision as AsideDecision;
pub use saga_store::RelatedWrite as Relative;

pub use saga_engine::CancelResult as CancelAnswer;
pub use saga_engine::authoring::{StepOutput as Made, continue_as_new as again, publish_state as show_state};
pub use saga_model::exchange::CheckResult as Found;

// Generated code reaches these through `__private`.
pub use saga_engine::authoring::{NotAStep, Site, SiteOn, StepTable, fallback};

/// The former name of [`Principal`].
#[doc(hidden)]
pub type Who = Principal;

/// The former name of [`HistoryEntry`].
#[doc(hidden)]
pub type Moment = HistoryEntry;

/// The former name of [`OperatorClient`].
#[doc(hidden)]
pub type Desk = OperatorClient;

/// The former name of [`EngineStart`].
#[doc(hidden)]
pub type StartHere<'a, P, S> = EngineStart<'a, P, S>;

/// The former name of [`RunSummary`].
#[doc(hidden)]
pub type Head = RunSummary;

/// The former name of [`InboxKind`].
#[doc(hidden)]
pub type Poster = InboxKind;

/// The former name of [`LeaseAction`].
#[doc(hidden)]
pub type Then = LeaseAction;

/// The former name of [`AuditRecord`].
#[doc(hidden)]
pub type Deed = AuditRecord;

/// The former name of [`QUARANTINE_REVIEW`](crate::journal::QUARANTINE_REVIEW).
#[doc(hidden)]
pub const SET_ASIDE: u32 = saga_model::journal::QUARANTINE_REVIEW;

/// The former name of [`QuarantineRequest`](crate::store::QuarantineRequest).
#[doc(hidden)]
pub type SetAside = saga_store::QuarantineRequest;

/// The former name of [`ReviewFilter`](crate::store::ReviewFilter).
#[doc(hidden)]
pub type QuestionFilter = saga_store::ReviewFilter;

/// The former name of [`ListedReview`](crate::store::ListedReview).
#[doc(hidden)]
pub type QuestionRow = saga_store::ListedReview;

/// The former name of [`DescriptionRow`](crate::store::DescriptionRow).
#[doc(hidden)]
pub type MachineRow = saga_store::DescriptionRow;

/// The former name of [`RunUpdates`](crate::store::RunUpdates).
#[doc(hidden)]
pub type News = saga_store::RunUpdates;

/// The former name of [`ReviewView`](crate::operator::ReviewView).
#[doc(hidden)]
pub type Question = saga_operator::ReviewView;

/// The former name of [`RewindPreview`](crate::operator::RewindPreview).
#[doc(hidden)]
pub type WayBack = saga_operator::RewindPreview;

/// The former name of [`RewindProposal`](crate::operator::RewindProposal).
#[doc(hidden)]
pub type ProposedWayBack = saga_operator::RewindProposal;

/// The former name of [`StoredDefinition`](crate::definition::StoredDefinition).
#[doc(hidden)]
pub type Blueprint = saga_model::definition::StoredDefinition;

/// The former name of [`StoredNode`](crate::definition::StoredNode).
#[doc(hidden)]
pub type BlueprintNode = saga_model::definition::StoredNode;

/// The former name of [`StoredEdge`](crate::definition::StoredEdge).
#[doc(hidden)]
pub type BlueprintEdge = saga_model::definition::StoredEdge;
