//! What the other side's report of an effect means for a run: it agrees with the journal, settles a doubt, or contradicts.

use super::Situation;
use crate::contract::Class;
use crate::exchange::{FailureReport, StepErrorRecord};
use crate::journal::{Action, By, Decision, Discrepancy, Entry, Run, StepState, StepStatus};
use crate::payload::Payload;
use crate::run::{CallNumber, Timestamp};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct EffectReport {
    pub(crate) call: CallNumber,
    /// The output of the step, if the effect is there. A list, because an output may be `null`.
    pub(crate) applied: Option<[Payload; 1]>,
    /// When the other side made the effect.
    pub(crate) at: Option<Timestamp>,
    pub(crate) by: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    Agrees,
    Settles,
    Contradicts(Discrepancy),
}

pub(crate) fn judge(run: &Run, step: &StepState, report: &EffectReport) -> Verdict {
    let is_open = step.status == StepStatus::Open && !step.is_being_neutralised() && run.ended().is_none();
    if is_open {
        return Verdict::Settles;
    }
    let (is_confirmed, is_undone) = (step.output().is_some(), step.undone.is_some());
    let contradicts = match (&report.applied, report.at.zip(run.undo_began(report.call))) {
        (None, _) => {
            return if is_confirmed && !is_undone {
                Verdict::Contradicts(Discrepancy::OnlyHere)
            } else {
                Verdict::Agrees
            };
        }
        (Some(_), Some((made, undo))) if is_undone => made > undo,
        // Reports come late. One of an effect that the journal knew before its undo says nothing new.
        (Some(_), None) if is_undone => !is_confirmed,
        (Some(_), _) => matches!(step.status, StepStatus::Failed { .. }),
    };
    if contradicts { Verdict::Contradicts(Discrepancy::OnlyThere) } else { Verdict::Agrees }
}

/// What the owner of the review is told.
pub(crate) fn contradiction(step: &str, kind: Discrepancy, by: &str) -> FailureReport {
    let words = match kind {
        Discrepancy::OnlyThere => "is there, and the journal says that it is undone or never took place",
        _ => "is not there, and the journal says that it is",
    };
    FailureReport::seen(Class::Unknown, kind.name(), format!("{by} reports that the effect of `{step}` {words}"))
}

/// Why a run is paused that would go on with an effect that the other side does not have.
pub(crate) const CONTRADICTED: &str =
    "the other side does not have one of its effects: settle the review, then resume or cancel the run";

/// The entries that take a report up; none while a review about another call keeps the run from going on.
pub(super) fn take(at: &Situation<'_>, item: u64, report: EffectReport) -> Option<Vec<Entry>> {
    let call = report.call;
    let Some(step) = at.run.step(call).filter(|step| step.child.is_none()) else {
        return Some(vec![Entry::Dismissed { item, why: format!("a report is about call {call}, which is no step") }]);
    };
    let verdict = judge(at.run, step, &report);
    let (output, by) = (report.applied.map(|[output]| output), report.by);
    let heard =
        |contradicts| Entry::EffectReported { call, item, applied: output.is_some(), by: by.clone(), contradicts };
    match verdict {
        Verdict::Agrees => return Some(vec![heard(None)]),
        Verdict::Contradicts(kind) => {
            let stops = kind == Discrepancy::OnlyHere && at.run.goes_forward(call);
            let paused = stops.then(|| Entry::Paused { item, by: by.clone(), why: CONTRADICTED.to_owned() });
            return Some([heard(Some(kind))].into_iter().chain(paused).collect());
        }
        Verdict::Settles => {}
    }
    let decision = output.clone().map_or(Decision::MarkNotApplied, |output| Decision::MarkApplied { output });
    let mut entries = Vec::new();
    if let Some(review) = at.run.open_review() {
        if review.call != Some(call) || !review.actions.contains(&decision.action()) {
            return None;
        }
        // Without a doubt, the review is about a step that keeps failing, and stays so.
        if decision.action() == Action::MarkNotApplied && step.doubt.is_none() {
            return Some(vec![heard(None)]);
        }
        let note = "the other side reported it".to_owned();
        entries.push(Entry::ReviewSettled { review: review.number, request: item, decision, by: by.clone(), note });
    }
    entries.push(heard(None));
    let must_go_on = at.run.goes_forward(call) && at.definition.step(&step.step).is_none_or(|step| step.retriable);
    entries.extend(match output {
        Some(output) => Some(Entry::StepDone { call, output, by: By::Check }),
        None if must_go_on || step.doubt.is_none() => None,
        None => {
            let error = StepErrorRecord::Unanswered(format!("{by} reported that the step was not applied"));
            Some(Entry::StepFailed { call, error })
        }
    });
    Some(entries)
}
