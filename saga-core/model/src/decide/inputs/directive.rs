//! Directives: inbox items that pause, resume, rewind, retry, stop or wake a run, skip a step, or report an effect.
//!
//! A directive is stored as a signal with a reserved name. A worker dismisses one that it cannot decode. This file has
//! only the types: `inbox` says what each directive does.

use crate::journal::{Backoff, PauseCause};
use crate::outage::Demand;
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};
use serde::{Deserialize, Serialize};
use std::num::NonZeroU8;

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
    /// Ends the pauses that operators requested for this run, but not those inherited from an ancestor.
    Resume {
        /// The operator who resumes the run.
        by: String,
    },
    /// Applies a pause that this run shares with other runs of its family.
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
    /// Cancels a run that is paused during an unwind. Stores reject an ordinary cancel of an unwinding run.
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
        /// The run's number of calls at the time of the preview. If it has changed, the rewind is dismissed.
        calls: u32,
        /// The operator who requests the rewind.
        by: String,
        /// The operator's reason.
        why: String,
    },
    /// Ends backoffs. An older worker dismisses this, and the run then retries at its usual time.
    RetryNow {
        /// The operator who requests the retry.
        by: String,
        /// The run's backoffs at the time of the request.
        backoffs: Vec<Backoff>,
    },
    /// Stops a retrying run with a review. An older worker dismisses this, and the run keeps retrying.
    OpenReview {
        /// The operator who takes the run over.
        by: String,
        /// The calls that the run was retrying at the time of the request.
        calls: Vec<CallNumber>,
    },
    /// Decides a review by skipping its step. An older worker dismisses this, and the review stays open.
    Skip {
        /// The number of the review.
        review: u32,
        /// The operator who decides.
        by: String,
        /// The operator's reason.
        note: String,
    },
    /// Delivers a remote service's report about an effect.
    Report(EffectReport),
    /// Wakes the run after the deploy of a version that `continues` it, so that the new declarations apply to the run.
    Continued {
        /// The version that continues the run.
        version: u32,
    },
    /// The `exclusive` key that the run is waiting for may be free.
    Wake,
    /// A worker has obtained a permit for the limit that the run is waiting on.
    PermitGranted,
    /// A circuit breaker lets some of the run's waiting calls through.
    PassBreaker {
        /// The name of the breaker.
        breaker: String,
        /// The number and the kind of those calls.
        passes: Demand,
        /// The time of the breaker's decision.
        issued: Timestamp,
    },
    /// A child has caught up with a loss of commits. An older worker dismisses this, and the parent keeps recovering.
    ChildCaughtUp {
        /// The call that started the child.
        call: CallNumber,
        /// The end of the lost period, which identifies the recovery.
        until: Timestamp,
        /// Whether the child has only waited.
        was_idle: bool,
    },
    /// A child cannot have had the other outcome in a lost period. An older worker dismisses this, and may open a review.
    ChildHasSameOutcome {
        /// The call that started the child.
        call: CallNumber,
        /// The end of the lost period, which identifies the recovery.
        until: Timestamp,
        /// Whether the child completes.
        completes: bool,
    },
    /// Wakes a run that has changed in a lost period, so that it checks those changes. An older worker dismisses this.
    Recover,
    /// Stands for an operator's signal that the body cannot deserialize. A worker creates it in memory only.
    DiscardSignal {
        /// The name of the signal.
        signal: String,
        /// The operator who sent it.
        by: String,
        /// The time when it was sent.
        at: Timestamp,
    },
}

/// A remote service's report about an effect.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct EffectReport {
    /// The step whose effect is reported.
    pub call: CallNumber,
    /// The step's output, if the effect was applied. In JSON, the array keeps a `null` output distinct from `None`.
    pub applied: Option<[Payload; 1]>,
    /// The earliest time at which the service can have applied the effect, or failed.
    pub at: Option<Timestamp>,
    /// The latest time at which that can have happened. Set if the service's timestamps are coarser than ours.
    #[serde(default)]
    pub at_latest: Option<Timestamp>,
    /// Identifies the report at the service, for example by an event ID. May be empty.
    #[serde(default)]
    pub evidence: String,
    /// Which of the step's renewed keys the report names. `None` stands for its first key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub renewals: Option<NonZeroU8>,
    /// The operator or program that forwarded the report.
    pub by: String,
}

impl Directive {
    /// Returns whether the directive only wakes the run. New attempts may start while such a directive is pending.
    pub(crate) fn only_wakes(&self) -> bool {
        matches!(self, Directive::Wake | Directive::Recover | Directive::PermitGranted | Directive::PassBreaker { .. })
    }
}
