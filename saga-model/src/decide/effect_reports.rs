//! Decides what the other side's report of an effect means for a run: it agrees with the journal, settles a doubt, or
//! contradicts the journal.
//!
//! All attempts of a step share one key, so a report does not name its attempt. It speaks only for the attempts that
//! began before its time. If that cannot be told, it settles nothing, and a person decides.

use super::directive::EffectReport;
use super::{Situation, pauses};
use crate::contract::Class;
use crate::exchange::{FailureReport, StepErrorRecord};
use crate::journal::{Action, By, Decision, Discrepancy, End, Entry, PauseCause, Run, StepState, StepStatus};
use crate::run::{CallNumber, Timestamp};

impl EffectReport {
    /// Whether the reported event came after `instant`; `None` if that cannot be told.
    pub fn is_after(&self, instant: Timestamp) -> Option<bool> {
        let earliest = self.at?;
        let is_before = self.at_latest.unwrap_or(earliest) < instant;
        (earliest > instant || is_before).then_some(!is_before)
    }
}

/// The meaning of a report for a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The report confirms the journal.
    Agrees,
    /// The report supplies the outcome of an open step.
    Settles,
    /// A failure of an earlier attempt of an open step. It says nothing about the latest one.
    Outdated,
    /// A failure that may belong to any attempt of a step in doubt.
    Inconclusive,
    /// The report contradicts the journal, so a person must review it.
    Contradicts(Discrepancy),
}

/// The attempts that a report is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Scope {
    Latest,
    Earlier,
    Unknown,
}

fn scope(run: &Run, step: &StepState, report: &EffectReport) -> Scope {
    let Some(retried) = run.last_retry(report.call) else { return Scope::Latest };
    // A repetition is recognised without comparing two clocks.
    if report.applied.is_none() && run.has_taken_failure(report.call, report.at, &report.evidence) {
        return Scope::Earlier;
    }
    match report.is_after(retried) {
        Some(true) => Scope::Latest,
        // A time before the first attempt only shows that the clocks differ.
        Some(false) if report.is_after(step.intended) != Some(false) => Scope::Earlier,
        _ => Scope::Unknown,
    }
}

/// `is_idempotent` says whether the other side makes at most one effect of all attempts of the step.
pub fn judge(run: &Run, step: &StepState, report: &EffectReport, is_idempotent: bool) -> Verdict {
    let scope = scope(run, step, report);
    let is_open = step.status == StepStatus::Open && !step.is_being_neutralised() && run.ended().is_none();
    let (is_confirmed, is_undone) = (step.output().is_some(), step.undone.is_some());
    let Some([output]) = &report.applied else {
        return match scope {
            Scope::Earlier if is_open => Verdict::Outdated,
            Scope::Unknown if is_open && step.may_have_an_effect() => Verdict::Inconclusive,
            _ if is_open => Verdict::Settles,
            Scope::Latest | Scope::Unknown if is_confirmed && !is_undone => Verdict::Contradicts(Discrepancy::OnlyHere),
            _ => Verdict::Agrees,
        };
    };
    if is_open {
        return Verdict::Settles;
    }
    let is_only_there = match run.undo_began(report.call).and_then(|undo| report.is_after(undo)) {
        Some(is_after_undo) if is_undone => is_after_undo,
        // The undo may have taken effect without an answer. If the effect is in doubt too, the running attempt comes first.
        Some(true) if is_confirmed || !step.undo.running => true,
        // Reports come late. One of an effect that the journal knew before its undo says nothing new.
        None if is_undone => !is_confirmed,
        // All its attempts failed, and a person gave the run up.
        _ if step.status == StepStatus::Open => {
            matches!(run.ended(), Some(End::Abandoned { .. })) && step.doubt.is_none()
        }
        _ => matches!(step.status, StepStatus::Failed { .. }),
    };
    let is_second_effect = match &step.status {
        StepStatus::Done { output: known, by } => {
            let differs = known.plain().is_ok() && !known.same_value(output);
            differs || !is_idempotent && scope == Scope::Earlier && *by == By::Reply
        }
        _ => false,
    };
    match (is_only_there, is_second_effect) {
        (true, _) => Verdict::Contradicts(Discrepancy::OnlyThere),
        (false, true) => Verdict::Contradicts(Discrepancy::AmountDiffers),
        (false, false) => Verdict::Agrees,
    }
}

/// Whether the run was abandoned while this call was in doubt.
pub fn is_abandoned_in_doubt(run: &Run, call: CallNumber) -> bool {
    matches!(run.ended(), Some(End::Abandoned { left, .. }) if left.contains(&call))
        && run.step(call).is_some_and(|step| step.status == StepStatus::Open)
}

/// Judges a report about such a call. Nothing in the run can take it any more, so a person sees it unless it confirms
/// what they have decided. `in_parent` is the parent's call of the run.
pub fn judge_abandoned(report: &EffectReport, in_parent: Option<&StepState>) -> Verdict {
    let is_marked_there = in_parent.and_then(|step| match step.status {
        _ if step.undone.is_some() => Some(false),
        StepStatus::Open => None,
        StepStatus::Done { .. } => Some(true),
        StepStatus::Failed { .. } => Some(false),
    });
    match report.applied.is_some() {
        is_there if is_marked_there == Some(is_there) => Verdict::Agrees,
        true => Verdict::Contradicts(Discrepancy::OnlyThere),
        false if in_parent.is_some() => Verdict::Contradicts(Discrepancy::OnlyHere),
        false => Verdict::Agrees,
    }
}

/// The message of the review about it.
pub fn abandoned_report(step: &str, kind: Discrepancy, by: &str) -> FailureReport {
    let state = if kind == Discrepancy::OnlyHere { "is not there" } else { "is there" };
    let message =
        format!("{by} reports that the effect of `{step}` {state}. It was in doubt when the run was abandoned");
    FailureReport::internal(Class::Unknown, kind.name(), message)
}

/// The message of the review about a contradiction.
pub fn contradiction(step: &str, kind: Discrepancy, by: &str) -> FailureReport {
    let claim = match kind {
        Discrepancy::OnlyThere => "is there, and the journal says that it is undone or never took place",
        Discrepancy::OnlyHere => "is not there, and the journal says that it is",
        Discrepancy::AmountDiffers => {
            "has another output, or comes from another attempt, than the journal says: it may be there twice"
        }
    };
    FailureReport::internal(Class::Unknown, kind.name(), format!("{by} reports that the effect of `{step}` {claim}"))
}

/// The reason for a pause with the cause [`PauseCause::MissingEffect`].
pub fn missing_effect(run: &Run, call: CallNumber, review: u32) -> String {
    let step = run.step(call).map_or("", |step| &step.step);
    let id = run.id;
    format!(
        "the other side does not have the effect of `{step}`: settle review {review} of run {id}, then resume or \
         cancel the run"
    )
}

/// The entries that take a report in a run that is about to be abandoned. It settles nothing any more, so a person sees
/// an effect that it reports for an open step.
pub(super) fn take_before_abandoning(at: &Situation<'_>, item: u64, report: EffectReport) -> Option<Vec<Entry>> {
    let is_open = |step: &StepState| step.status == StepStatus::Open && step.child.is_none() && step.undone.is_none();
    if !at.run.step(report.call).is_some_and(is_open) {
        return take(at, item, report);
    }
    let EffectReport { call, by, applied, .. } = report;
    Some(vec![match applied {
        Some(_) => Entry::EffectReported { call, item, applied: true, by, contradicts: Some(Discrepancy::OnlyThere) },
        None => {
            Entry::Dismissed { item, why: format!("{by} reports that call {call} failed, and the run is abandoned") }
        }
    }])
}

/// The entries that take a report; `None` while a review about another call keeps the run from going on.
pub(super) fn take(at: &Situation<'_>, item: u64, mut report: EffectReport) -> Option<Vec<Entry>> {
    let (run, call) = (at.run, report.call);
    let dismissed = |why: String| Some(vec![Entry::Dismissed { item, why }]);
    let Some(step) = run.step(call).filter(|step| step.child.is_none()) else {
        return dismissed(format!("a report is about call {call}, which is no step"));
    };
    let contract = at.definition.step(&step.step);
    let is_idempotent = contract.is_some_and(|contract| contract.may_be_sent_again());
    let verdict = judge(run, step, &report, is_idempotent);
    // The effect of an earlier attempt exists, and the latest attempt may have made another one.
    let is_doubled = !is_idempotent && step.doubt.is_some() && scope(run, step, &report) == Scope::Earlier;
    let (output, by) = (report.applied.take().map(|[output]| output), &report.by);
    let heard =
        |contradicts| Entry::EffectReported { call, item, applied: output.is_some(), by: by.clone(), contradicts };
    match verdict {
        Verdict::Agrees => return Some(vec![heard(None)]),
        Verdict::Outdated => {
            return dismissed(format!("{by} reports that an earlier attempt of `{}` failed", step.step));
        }
        Verdict::Inconclusive => {
            return dismissed(format!(
                "{by} reports that `{}` failed, without a time that tells which of its {} attempts is meant",
                step.step, step.forward.started
            ));
        }
        Verdict::Contradicts(kind) => {
            let review = kind.review(call);
            let cause = PauseCause::MissingEffect { run: run.id, review };
            let is_relied_on = kind == Discrepancy::OnlyHere && run.goes_forward(call);
            let pause =
                is_relied_on.then(|| pauses::join(run, item, cause, by, &missing_effect(run, call, review), None));
            return Some([heard(Some(kind))].into_iter().chain(pause.flatten()).collect());
        }
        Verdict::Settles => {}
    }
    let decision = output.clone().map_or(Decision::MarkNotApplied, |output| Decision::MarkApplied { output });
    let mut entries = Vec::new();
    if let Some(review) = run.open_review() {
        if review.call != Some(call) || !review.actions.contains(&decision.action()) {
            return None;
        }
        // Without a doubt, the review is about a step that keeps failing, and stays open.
        if decision.action() == Action::MarkApplied || step.doubt.is_some() {
            let note = "the other side reported it".to_owned();
            entries.push(Entry::ReviewSettled { review: review.number, request: item, decision, by: by.clone(), note });
        }
    }
    entries.push(heard((is_doubled && output.is_some()).then_some(Discrepancy::AmountDiffers)));
    if output.is_none() && (report.at.is_some() || !report.evidence.is_empty()) {
        entries.push(Entry::FailureIdentified { call, at: report.at, evidence: report.evidence.clone() });
    }
    let must_go_on = run.goes_forward(call) && contract.is_none_or(|contract| contract.retriable);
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
