//! Requests to a run other than cancels and decisions: pauses, rewinds, and reports of effects.
//!
//! A directive travels as a signal with a reserved name, because a new variant of [`Command`](super::Command) would
//! break programs that match all of them.

use super::reported::{self, EffectReport};
use super::rewind::{self, UndoRules};
use super::{Situation, pauses};
use crate::journal::{Entry, PauseCause};
use crate::payload::Payload;
use crate::run::{CallNumber, RunId};
use serde::{Deserialize, Serialize};

/// The name of that signal.
pub(crate) const DIRECTIVE: &str = "typed_sagas::directive";

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Directive {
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

impl Directive {
    /// Whether it only makes the run due, so that no work has to wait until it is taken up.
    pub(super) fn only_wakes(&self) -> bool {
        matches!(self, Directive::Wake | Directive::PermitGranted)
    }
}

/// The entries that take a directive; `None` while it has to wait.
pub(super) fn take(at: &Situation<'_>, item: u64, payload: &Payload) -> Option<Vec<Entry>> {
    let dismissed = |why: String| Entry::Dismissed { item, why };
    let moved = |calls: u32| (at.run.calls.len() != calls as usize).then(|| "it has moved on since the preview".into());
    Some(vec![match serde_json::from_slice(payload.bytes()) {
        Ok(Directive::Pause { by, why }) => Entry::Paused { item, by, why },
        Ok(Directive::Resume { by }) => Entry::Resumed { item, by },
        Ok(Directive::PauseWithFamily { cause, by, why, from }) => pauses::join(at.run, item, cause, &by, &why, from)
            .unwrap_or_else(|| dismissed(format!("the pause by {by} changes nothing more in this run"))),
        Ok(Directive::EndPauses { causes, by, from }) => match pauses::end(at.run, item, &causes, &by, from) {
            ends if ends.is_empty() => dismissed(format!("{by} ended a pause that was over in this run")),
            ends => return Some(ends),
        },
        Ok(Directive::CancelPaused { by, reason }) => return Some(pauses::cancel(at.run, item, &by, &reason)),
        Ok(Directive::GoBack { to, calls, by, why }) => {
            match rewind::refusal(at.run, to, &UndoRules::of(at.definition)).or_else(|| moved(calls)) {
                Some(reason) => dismissed(format!("{by} asked to go back to call {to}, and the run cannot: {reason}")),
                None => Entry::WentBack { call: CallNumber(calls), to, item, by, why },
            }
        }
        Ok(Directive::Report(report)) => return reported::take(at, item, report),
        Ok(Directive::Continued { version }) => dismissed(format!("version {version} continues the run")),
        Ok(Directive::Wake) => dismissed("is next in the queue for its key".to_owned()),
        Ok(Directive::PermitGranted) => dismissed("is next in the queue at its limit".to_owned()),
        Err(_) => dismissed("a newer version of the library wrote a request that this worker cannot read".to_owned()),
    }])
}
