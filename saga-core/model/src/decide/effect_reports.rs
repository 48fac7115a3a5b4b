//! Interprets a remote service's report about an effect. A report confirms the journal, resolves an unknown outcome, or
//! contradicts the journal.
//!
//! All attempts of a step share one key, so a report does not identify its attempt. It covers only the attempts that
//! started before its timestamp. If the timestamp cannot tell which those are, a reported failure resolves no doubt.

use super::directive::EffectReport;
use super::{Situation, pauses};
use crate::contract::Class;
use crate::exchange::{FailureReport, StepErrorRecord};
use crate::journal::{Action, By, Decision, Discrepancy, End, Entry, PauseCause, Phase, Run, StepState, StepStatus};
use crate::run::{CallNumber, Timestamp};

impl EffectReport {
    /// Returns whether the step has got a new key since the reported request.
    pub fn is_for_replaced_key(&self, run: &Run) -> bool {
        run.key_target(self.call).is_some_and(|key| run.renewals(key) != self.renewals.map_or(0, u8::from))
    }

    /// Returns whether the reported event happened after `instant`, or `None` if the order is unknown.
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
    /// An earlier attempt of an open step has failed, which proves nothing about the latest attempt.
    Outdated,
    /// The reported failure may belong to any attempt of a step in doubt, or the report to any of its items.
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
    // A failure report that was already consumed is about an earlier attempt, whatever the two clocks show.
    if report.applied.is_none() && run.has_taken_failure(report.call, report.at, &report.evidence) {
        return Scope::Earlier;
    }
    // A dead worker's request may arrive after the retry, so only a report from after its lease covers that request.
    let covers_lost_request =
        run.request_may_arrive_until(report.call).is_none_or(|end| report.is_after(end) == Some(true));
    match report.is_after(retried) {
        Some(true) if covers_lost_request => Scope::Latest,
        // A timestamp from before the first attempt identifies no attempt. It only shows that the clocks differ.
        Some(false) if report.is_after(step.intended) != Some(false) => Scope::Earlier,
        _ => Scope::Unknown,
    }
}

/// Returns whether the effect has several parts, so that a report on one of them says nothing about the others.
fn has_parts(run: &Run, call: CallNumber) -> bool {
    run.key_forms(call, Phase::Forward).items || run.checkpoint(call).is_some()
}

/// Compares a report with the journal. `is_idempotent` is true if all attempts of the step cause at most one effect.
pub fn judge(run: &Run, step: &StepState, report: &EffectReport, is_idempotent: bool) -> Verdict {
    if report.is_for_replaced_key(run) {
        // The service refused this key. The report says nothing about the requests under the current one.
        return report.applied.as_ref().map_or(Verdict::Outdated, |_| Verdict::Contradicts(Discrepancy::OnlyThere));
    }
    let scope = scope(run, step, report);
    let is_open = step.status == StepStatus::Open && !step.is_being_neutralised() && run.ended().is_none();
    if is_open && has_parts(run, report.call) {
        return Verdict::Inconclusive;
    }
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
        // The effect was applied after the undo started, and that undo may have succeeded without a reply. If the
        // effect is not confirmed either, wait for the end of the running undo attempt.
        Some(true) if is_confirmed || !step.undo.running => true,
        // The report may be a late one from before the undo. That explains it only if the effect had been confirmed.
        None if is_undone => !is_confirmed,
        // Every attempt failed, and an operator abandoned the run.
        _ if step.status == StepStatus::Open => is_abandoned(run) && step.doubt.is_none(),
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

/// Returns whether an operator has abandoned the run.
pub fn is_abandoned(run: &Run) -> bool {
    matches!(run.ended(), Some(End::Abandoned { .. }))
}

/// Returns whether the run was abandoned while this call was in doubt.
pub fn is_abandoned_in_doubt(run: &Run, call: CallNumber) -> bool {
    matches!(run.ended(), Some(End::Abandoned { left, .. }) if left.contains(&call))
        && run.step(call).is_some_and(|step| step.status == StepStatus::Open)
}

/// Judges a report about a call that was in doubt when its run was abandoned. The run can no longer consume the report,
/// so the report needs a review unless it confirms an operator's mark. For a child run, that mark is recorded in
/// `in_parent`, the parent's call that started the run.
pub fn judge_abandoned(report: &EffectReport, in_parent: Option<&StepState>) -> Verdict {
    let marked_applied = in_parent.and_then(|step| match step.status {
        _ if step.undone.is_some() => Some(false),
        StepStatus::Open => None,
        StepStatus::Done { .. } => Some(true),
        StepStatus::Failed { .. } => Some(false),
    });
    match report.applied.is_some() {
        is_applied if marked_applied == Some(is_applied) => Verdict::Agrees,
        true => Verdict::Contradicts(Discrepancy::OnlyThere),
        false if in_parent.is_some() => Verdict::Contradicts(Discrepancy::OnlyHere),
        false => Verdict::Agrees,
    }
}

/// Returns the message for the review that follows from [`judge_abandoned`].
pub fn abandoned_report(step: &str, kind: Discrepancy, by: &str) -> FailureReport {
    let state = if kind == Discrepancy::OnlyHere { "does not exist" } else { "exists" };
    let message =
        format!("{by} reports that the effect of `{step}` {state}. It was in doubt when the run was abandoned");
    FailureReport::internal(Class::Unknown, kind.name(), message)
}

/// Returns the message for the review of a contradiction.
pub fn contradiction(step: &str, kind: Discrepancy, by: &str) -> FailureReport {
    let claim = match kind {
        Discrepancy::OnlyThere => "exists, but the journal records it as undone or not applied",
        Discrepancy::OnlyHere => "does not exist, but the journal records it as applied",
        Discrepancy::AmountDiffers => {
            "differs from the journal in its output or attempt: it may have been applied twice"
        }
    };
    FailureReport::internal(Class::Unknown, kind.name(), format!("{by} reports that the effect of `{step}` {claim}"))
}

/// Returns the reason for a pause with the cause [`PauseCause::MissingEffect`].
pub fn missing_effect(run: &Run, call: CallNumber, review: u32) -> String {
    let step = run.step(call).map_or("", |step| &step.step);
    let id = run.id;
    format!(
        "the remote service does not have the effect of `{step}`: settle review {review} of run {id}, then resume or \
         cancel the run"
    )
}

/// Returns the entries that consume a report just before the run is abandoned. The report can no longer settle an open
/// step. If it confirms the effect of an open step, it is recorded as a discrepancy.
pub(super) fn take_before_abandoning(at: &Situation<'_>, item: u64, report: EffectReport) -> Option<Vec<Entry>> {
    let is_open = |step: &StepState| step.status == StepStatus::Open && step.child.is_none() && step.undone.is_none();
    if !at.run.step(report.call).is_some_and(is_open) {
        return take(at, item, report);
    }
    let EffectReport { call, by, applied, .. } = report;
    Some(vec![match applied {
        Some(_) => Entry::EffectReported { call, item, applied: true, by, contradicts: Some(Discrepancy::OnlyThere) },
        None => {
            Entry::Dismissed { item, why: format!("{by} reports that call {call} failed, but the run is abandoned") }
        }
    }])
}

/// Returns the entries that consume a report, or `None` while a review about another call blocks the run.
pub(super) fn take(at: &Situation<'_>, item: u64, mut report: EffectReport) -> Option<Vec<Entry>> {
    let (run, call) = (at.run, report.call);
    let dismissed = |why: String| Some(vec![Entry::Dismissed { item, why }]);
    let Some(step) = run.step(call).filter(|step| step.child.is_none()) else {
        return dismissed(format!("a report refers to call {call}, which is not a step"));
    };
    let contract = at.definition.step(&step.step);
    let is_idempotent = contract.is_some_and(|contract| contract.may_be_sent_again());
    if let (Some([reported]), Some(recorded)) = (&mut report.applied, step.output())
        && at.types.is_same_output(step, reported, recorded)
    {
        reported.clone_from(recorded);
    }
    let verdict = judge(run, step, &report, is_idempotent);
    // The effect of an earlier attempt exists, and the latest attempt may have made another one.
    let is_doubled = !is_idempotent && step.doubt.is_some() && scope(run, step, &report) == Scope::Earlier;
    let (output, by) = (report.applied.take().map(|[output]| output), &report.by);
    let report_entry =
        |contradicts| Entry::EffectReported { call, item, applied: output.is_some(), by: by.clone(), contradicts };
    match verdict {
        Verdict::Agrees => return Some(vec![report_entry(None)]),
        Verdict::Outdated => {
            return dismissed(format!("{by} reports that an earlier attempt of `{}` failed", step.step));
        }
        Verdict::Inconclusive if has_parts(run, call) => {
            let result = if output.is_some() { "an effect" } else { "a failure" };
            return dismissed(format!("{by} reports {result} of `{}`, which may concern only one item", step.step));
        }
        Verdict::Inconclusive => {
            return dismissed(format!(
                "{by} reports that `{}` failed, but has no timestamp that identifies one of its {} attempts",
                step.step, step.forward.started
            ));
        }
        Verdict::Contradicts(kind) => {
            let review = kind.review(call);
            let cause = PauseCause::MissingEffect { run: run.id, review };
            let is_relied_on = kind == Discrepancy::OnlyHere && run.goes_forward(call);
            let pause =
                is_relied_on.then(|| pauses::join(run, item, cause, by, &missing_effect(run, call, review), None));
            return Some([report_entry(Some(kind))].into_iter().chain(pause.flatten()).collect());
        }
        Verdict::Settles => {}
    }
    let decision = output.clone().map_or(Decision::MarkNotApplied, |output| Decision::MarkApplied { output });
    let mut entries = Vec::new();
    if let Some(review) = run.open_review() {
        if review.call != Some(call) || !review.actions.contains(&decision.action()) {
            return None;
        }
        // If the step is not in doubt, the review is about its repeated failures and stays open.
        if decision.action() == Action::MarkApplied || step.doubt.is_some() {
            let note = "the remote service reported it".to_owned();
            entries.push(Entry::ReviewSettled { review: review.number, request: item, decision, by: by.clone(), note });
        }
    }
    entries.push(report_entry((is_doubled && output.is_some()).then_some(Discrepancy::AmountDiffers)));
    if output.is_none() && (report.at.is_some() || !report.evidence.is_empty()) {
        entries.push(Entry::FailureIdentified { call, at: report.at, evidence: report.evidence.clone() });
    }
    let must_succeed = run.goes_forward(call) && contract.is_none_or(|contract| contract.retriable);
    entries.extend(match output {
        Some(output) => Some(Entry::StepDone { call, output, by: By::Check }),
        None if must_succeed || step.doubt.is_none() => None,
        None => {
            let error = StepErrorRecord::Unanswered(format!("{by} reported that the step was not applied"));
            Some(Entry::StepFailed { call, error })
        }
    });
    Some(entries)
}
