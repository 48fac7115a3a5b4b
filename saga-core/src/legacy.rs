//! Released names that have been replaced. The public modules re-export each one at its released path.

use saga_engine::EngineStart;
use saga_model::decide::RunSummary;
use saga_operator::{HistoryEntry, OperatorClient, Principal};
use saga_store::audit::AuditRecord;
use saga_store::{InboxKind, LeaseAction};

// Generated code now reaches these through `__private`.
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
