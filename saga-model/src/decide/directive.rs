//! Requests to a run other than cancels and decisions: pauses, rewinds, and reports of effects.

use crate::journal::PauseCause;
use crate::payload::Payload;
use crate::run::{CallNumber, RunId, Timestamp};
use serde::{Deserialize, Serialize};

/// A request to a run from an operator, a related run or a worker. The serde names are stored.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Directive {
    Pause {
        by: String,
        why: String,
    },
    /// Ends the pauses that operators requested for this very run.
    Resume {
        by: String,
    },
    /// `from` is the relative that has this pause already.
    PauseWithFamily {
        cause: PauseCause,
        by: String,
        why: String,
        from: Option<RunId>,
    },
    EndPauses {
        causes: Vec<PauseCause>,
        by: String,
        from: Option<RunId>,
    },
    /// A cancel of a paused run that is unwinding. Stores refuse an ordinary cancel then.
    CancelPaused {
        by: String,
        reason: String,
    },
    /// `calls` is how many calls the run had in the preview.
    GoBack {
        to: CallNumber,
        calls: u32,
        by: String,
        why: String,
    },
    Report(EffectReport),
    /// A version that continues the run's own was deployed. Its worker has to load the run once.
    Continued {
        version: u32,
    },
    /// The key of `alone` may be free.
    Wake,
    /// A worker has a permit of the limit at which the run waits.
    PermitGranted,
}

/// The other side's report of an effect.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct EffectReport {
    pub call: CallNumber,
    /// The output of the step, if the effect is there. A list, because an output may be `null`.
    pub applied: Option<[Payload; 1]>,
    /// When the other side made the effect, or gave up: the earliest instant.
    pub at: Option<Timestamp>,
    /// The latest instant, if the provider's time is less exact than ours.
    #[serde(default)]
    pub at_latest: Option<Timestamp>,
    #[serde(default)]
    pub evidence: String,
    pub by: String,
}

impl Directive {
    /// Whether it only makes the run due, so that no work has to wait until it is taken up.
    pub(super) fn only_wakes(&self) -> bool {
        matches!(self, Directive::Wake | Directive::PermitGranted)
    }
}
