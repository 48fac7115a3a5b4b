//! Read-only views of runs, reviews and the store.

mod amounts;
mod audit;
pub mod details;
mod effects;
mod export;
mod failures;
mod forms;
mod history;
mod lists;
mod overview;
mod reviews;
mod rewind;
mod run;
#[cfg(feature = "schedules")]
mod schedules;
mod search;
mod start_warnings;

pub use amounts::StepFacts;
pub use audit::AuditVerifier;
pub use effects::{Effect, EffectDetails, EffectState, Effects};
pub use export::{Export, KeepReason, ended_before};
pub use forms::Expected;
pub use history::{AttemptView, HistoryEntry};
pub use lists::UndeliveredPlace;
pub use overview::Overview;
pub(crate) use reviews::open_proposal;
pub use reviews::{Consequences, Offer, Proposed, ReviewView};
pub(crate) use rewind::{PendingRewind, RewindTarget};
pub use rewind::{RewindPreview, RewindProposal};
pub use run::{RunPage, StepPage};
pub use search::SearchResult;
pub use start_warnings::StartWarning;
