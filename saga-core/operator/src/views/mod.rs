//! Read-only views of runs, reviews and the store.

mod amounts;
mod audit;
mod breakers;
mod causes;
mod child_errors;
pub mod details;
pub mod diagram;
mod disclosure;
mod effects;
mod evidence;
mod export;
mod failures;
mod forms;
mod history;
#[cfg(feature = "schedules")]
mod hold_up;
mod journal;
mod limits;
mod lists;
mod messages;
mod names;
mod overview;
mod pasted;
mod recovery;
mod results;
mod review_warning;
mod reviews;
mod rewind;
mod run;
mod run_view;
#[cfg(feature = "schedules")]
mod schedules;
mod search;
mod sentences;
mod skip;
pub mod timeline;

pub use amounts::StepFacts;
pub use audit::AuditVerifier;
pub use breakers::{BreakerState, BreakerView};
pub use causes::{FailingRuns, FailureCause};
pub use effects::{Effect, EffectDetails, EffectState, Effects};
pub use evidence::Evidence;
pub use export::{Export, KeepReason, ended_before};
pub use forms::Expected;
pub use history::{AttemptView, HistoryEntry};
#[cfg(feature = "schedules")]
pub use hold_up::{HoldUp, RequestedRun, ScheduleView};
pub use limits::LimitView;
pub use lists::UndeliveredPlace;
pub use messages::MessageDetails;
pub use names::{RunNames, call_name};
pub use overview::{MAX_SHOWN_COUNT, Overview};
pub(crate) use recovery::meaning_of_retry;
pub use recovery::{RecoveryView, UnguardedRun};
pub use results::RequestState;
pub(crate) use results::request_id;
pub use reviews::{Consequences, Offer, PlannedEffect, Proposed, ReviewView};
pub(crate) use reviews::{is_skip, open_proposal, shows_proposed_output};
pub(crate) use rewind::{PendingRewind, RewindTarget};
pub use rewind::{RewindPreview, RewindProposal};
pub use run::{RunPage, StepPage};
pub use run_view::RunView;
pub use search::SearchResult;
pub(crate) use skip::may_be_skipped;
pub use skip::{SKIP, SkipState};
