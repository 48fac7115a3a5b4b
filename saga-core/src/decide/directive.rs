//! What operators and the other side ask of a run besides cancels and decisions: a pause, the way back to a step, a report of an effect.
//!
//! A directive travels as a signal with a name of its own, because a new kind of [`Command`](super::Command) would break programs that match all of them.

use super::Situation;
use super::reported::{self, EffectReport};
use crate::journal::{Entry, Run};
use crate::payload::Payload;
use crate::run::CallNumber;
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
    Resume {
        by: String,
    },
    /// `calls` is how many calls the run had in the preview.
    GoBack {
        to: CallNumber,
        calls: u32,
        by: String,
        why: String,
    },
    Report(EffectReport),
    /// The run that had the key of `alone` has ended.
    Wake,
}

/// The entries that take a directive up; none while it has to wait.
pub(super) fn take(at: &Situation<'_>, item: u64, payload: &Payload) -> Option<Vec<Entry>> {
    let dismissed = |why: String| Entry::Dismissed { item, why };
    let has_undo = |step: &str| at.definition.step(step).is_some_and(|step| step.is_compensable());
    let moved = |calls: u32| (at.run.calls.len() != calls as usize).then_some("it has moved on since the preview");
    Some(vec![match serde_json::from_slice(payload.bytes()) {
        Ok(Directive::Pause { by, why }) => Entry::Paused { item, by, why },
        Ok(Directive::Resume { by }) => Entry::Resumed { item, by },
        Ok(Directive::GoBack { to, calls, by, why }) => match hinders_going_back(at.run, to, has_undo).or(moved(calls))
        {
            Some(hindrance) => {
                dismissed(format!("{by} asked to go back to call {to}, and the run cannot: {hindrance}"))
            }
            None => Entry::WentBack { call: CallNumber(calls), to, item, by, why },
        },
        Ok(Directive::Report(report)) => return reported::take(at, item, report),
        Ok(Directive::Wake) => dismissed("the run before this one has ended".to_owned()),
        Err(_) => dismissed("a newer version of the library wrote a request that this worker cannot read".to_owned()),
    }])
}

/// Why a run cannot go back to this call, if it cannot.
pub(crate) fn hinders_going_back(run: &Run, to: CallNumber, has_undo: impl Fn(&str) -> bool) -> Option<&'static str> {
    let consumed = || {
        run.keeps_earlier_effects(to, has_undo).then_some("a later step without an undo has consumed an earlier effect")
    };
    run.hinders_going_back(to).or_else(consumed)
}
