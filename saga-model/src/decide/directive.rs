//! Requests to a run other than cancels and decisions: pauses, rewinds, and reports of effects.

use crate::journal::PauseCause;
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};
use serde::{Deserialize, Serialize};

/// A request to a run from an operator, a related run or a worker. The serde names are stored.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Directive {
    /// Pauses the run and its descendants.
    Pause {
        /// The operator who requests the pause.
        by: String,
        /// The operator's reason.
        why: String,
    },
    /// Ends the pauses that operators requested for this run itself.
    Resume {
        /// The operator who resumes the run.
        by: String,
    },
    /// Applies a pause that a related run already has.
    PauseWithFamily {
        /// Identifies the pause in every run of the family.
        cause: PauseCause,
        /// The operator or program that caused the pause.
        by: String,
        /// The reason, as operators see it.
        why: String,
        /// The parent or child that forwarded the pause.
        from: Option<RunId>,
    },
    /// Ends specific pauses.
    EndPauses {
        /// The pauses to end.
        causes: Vec<PauseCause>,
        /// The operator or event that ends them.
        by: String,
        /// The parent or child that forwarded the request.
        from: Option<RunId>,
    },
    /// A cancel of a paused run that is unwinding. Stores refuse an ordinary cancel then.
    CancelPaused {
        /// The caller who cancels.
        by: String,
        /// The caller's reason.
        reason: String,
    },
    /// Rewinds the run to a step.
    #[serde(rename = "go_back")]
    Rewind {
        /// The first call to undo and repeat.
        to: CallNumber,
        /// The number of calls in the preview. The rewind is dismissed if the run has made more.
        calls: u32,
        /// The operator who requests the rewind.
        by: String,
        /// The operator's reason.
        why: String,
    },
    /// Delivers a remote service's report about an effect.
    Report(EffectReport),
    /// A version that continues the run's own was deployed. Its worker has to load the run once.
    Continued {
        /// The version that continues the run.
        version: u32,
    },
    /// The key of `alone` may be free.
    Wake,
    /// A worker has obtained a permit for the limit that the run is waiting on.
    PermitGranted,
}

/// A remote service's report about an effect.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct EffectReport {
    /// The step whose effect is reported.
    pub call: CallNumber,
    /// The step's output, if the effect was applied. The array distinguishes a `null` output from `None` in JSON.
    pub applied: Option<[Payload; 1]>,
    /// The earliest time at which the service can have applied the effect, or failed.
    pub at: Option<Timestamp>,
    /// The latest such time, if the service's timestamps are coarser than ours.
    #[serde(default)]
    pub at_latest: Option<Timestamp>,
    /// Identifies the report at the service, for example by an event ID. May be empty.
    #[serde(default)]
    pub evidence: String,
    /// The operator or program that forwarded the report.
    pub by: String,
}

impl Directive {
    /// Returns whether the directive only wakes the run, so that no work has to wait until it is consumed.
    pub(super) fn only_wakes(&self) -> bool {
        matches!(self, Directive::Wake | Directive::PermitGranted)
    }
}
