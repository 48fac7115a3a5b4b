//! Released names that have been replaced. The public modules re-export each one at its released path.

use saga_engine::EngineStart;
use saga_model::decide::RunSummary;
use saga_operator::{HistoryEntry, OperatorClient, Principal};
use saga_store::audit::AuditRecord;
use saga_store::{InboxKind, LeaseAction};

// These enums are renamed with `use`, which cannot be deprecated, because a type alias cannot import variants.
pub use saga_model::journal::RetryCause as Urge;
pub use saga_store::QuarantineDecision as AsideDecision;
pub use saga_store::RelatedWrite as Relative;

// These are not deprecated, because `allow(deprecated)` would also silence the macros' safety warnings.
pub use saga_engine::CancelResult as CancelAnswer;
pub use saga_engine::authoring::{StepOutput as Made, continue_as_new as again, publish_state as show_state};
pub use saga_model::exchange::CheckResult as Found;

// Generated code reaches these through `__private`.
pub use saga_engine::authoring::{NotAStep, Site, SiteOn, StepTable, fallback};

/// The former name of [`Principal`].
#[deprecated(since = "0.1.1", note = "renamed to `Principal`")]
pub type Who = Principal;

/// The former name of [`HistoryEntry`].
#[deprecated(since = "0.1.1", note = "renamed to `HistoryEntry`")]
pub type Moment = HistoryEntry;

/// The former name of [`OperatorClient`].
#[deprecated(since = "0.1.1", note = "renamed to `OperatorClient`")]
pub type Desk = OperatorClient;

/// The former name of [`EngineStart`].
#[deprecated(since = "0.1.1", note = "renamed to `EngineStart`")]
pub type StartHere<'a, P, S> = EngineStart<'a, P, S>;

/// The former name of [`RunSummary`].
#[deprecated(since = "0.1.1", note = "renamed to `RunSummary`")]
pub type Head = RunSummary;

/// The former name of [`InboxKind`].
#[deprecated(since = "0.1.1", note = "renamed to `InboxKind`")]
pub type Poster = InboxKind;

/// The former name of [`LeaseAction`].
#[deprecated(since = "0.1.1", note = "renamed to `LeaseAction`")]
pub type Then = LeaseAction;

/// The former name of [`AuditRecord`].
#[deprecated(since = "0.1.1", note = "renamed to `AuditRecord`")]
pub type Deed = AuditRecord;

/// The former name of [`QUARANTINE_REVIEW`](crate::journal::QUARANTINE_REVIEW).
#[deprecated(since = "0.1.2", note = "renamed to `QUARANTINE_REVIEW`")]
pub const SET_ASIDE: u32 = saga_model::journal::QUARANTINE_REVIEW;

/// The former name of [`QuarantineRequest`](crate::store::QuarantineRequest).
#[deprecated(since = "0.1.2", note = "renamed to `QuarantineRequest`")]
pub type SetAside = saga_store::QuarantineRequest;

/// The former name of [`ReviewFilter`](crate::store::ReviewFilter).
#[deprecated(since = "0.1.2", note = "renamed to `ReviewFilter`")]
pub type QuestionFilter = saga_store::ReviewFilter;

/// The former name of [`ListedReview`](crate::store::ListedReview).
#[deprecated(since = "0.1.2", note = "renamed to `ListedReview`")]
pub type QuestionRow = saga_store::ListedReview;

/// The former name of [`DescriptionRow`](crate::store::DescriptionRow).
#[deprecated(since = "0.1.2", note = "renamed to `DescriptionRow`")]
pub type MachineRow = saga_store::DescriptionRow;

/// The former name of [`RunUpdates`](crate::store::RunUpdates).
#[deprecated(since = "0.1.2", note = "renamed to `RunUpdates`")]
pub type News = saga_store::RunUpdates;

/// The former name of [`ReviewView`](crate::operator::ReviewView).
#[deprecated(since = "0.1.2", note = "renamed to `ReviewView`")]
pub type Question = saga_operator::ReviewView;

/// The former name of [`RewindPreview`](crate::operator::RewindPreview).
#[deprecated(since = "0.1.2", note = "renamed to `RewindPreview`")]
pub type WayBack = saga_operator::RewindPreview;

/// The former name of [`RewindProposal`](crate::operator::RewindProposal).
#[deprecated(since = "0.1.2", note = "renamed to `RewindProposal`")]
pub type ProposedWayBack = saga_operator::RewindProposal;

/// The former name of [`StoredDefinition`](crate::definition::StoredDefinition).
#[deprecated(since = "0.1.2", note = "renamed to `StoredDefinition`")]
pub type Blueprint = saga_model::definition::StoredDefinition;

/// The former name of [`StoredNode`](crate::definition::StoredNode).
#[deprecated(since = "0.1.2", note = "renamed to `StoredNode`")]
pub type BlueprintNode = saga_model::definition::StoredNode;

/// The former name of [`StoredEdge`](crate::definition::StoredEdge).
#[deprecated(since = "0.1.2", note = "renamed to `StoredEdge`")]
pub type BlueprintEdge = saga_model::definition::StoredEdge;
