//! Interprets a remote service's report about an effect, such as a webhook that says that a payout has failed.
//!
//! [`judge`] compares the report with the journal, and the run then acts on the [`Verdict`]:
//!
//! - A report that agrees with the journal is only recorded.
//! - A report that supplies the outcome of an open step settles that step, and closes a review about it.
//! - A report that contradicts the journal opens a non-blocking review. If an effect that the run relies on is missing,
//!   the run is also paused.
//! - A report that proves nothing is dismissed.
//!
//! All attempts of a step share one key, so a report does not identify its attempt. It covers only the attempts that
//! started before its timestamp. If the timestamp cannot tell which those are, a reported failure resolves no doubt.

use crate::contract::{Class, StepContract};
use crate::decide::Situation;
use crate::decide::inbox::pauses;
use crate::decide::inputs::directive::EffectReport;
use crate::exchange::{FailureReport, StepErrorRecord};
use crate::journal::{By, Decision, Discrepancy, End, Entry, PauseCause, Phase, Run, StepState, StepStatus};
use crate::payload::Payload;
use crate::run::{CallNumber, Timestamp};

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

/// Returns the entries that consume a report, or `None` if it has to wait for the decision of an open review.
pub(crate) fn take(at: &Situation<'_>, item: u64, mut report: EffectReport) -> Option<Vec<Entry>> {
    let call = report.call;
    let dismissed = |why: String| Some(vec![Entry::Dismissed { item, why }]);
    let Some(step) = at.run.step(call).filter(|step| step.child.is_none()) else {
        return dismissed(format!("a report refers to call {call}, which is not a step"));
    };
    // A deploy has added a field with a default, so the report spells the recorded output in another way. That is no
    // contradiction.
    if let Some([reported]) = &mut report.applied
        && let Some(recorded) = step.output()
        && at.types.is_same_output(step, reported, recorded)
    {
        reported.clone_from(recorded);
    }
    let contract = at.definition.step(&step.step);
    match judge(at.run, step, &report, is_idempotent(contract)) {
        Verdict::Agrees => Some(vec![report_entry(item, &report, None)]),
        Verdict::Settles => settle(at.run, item, step, contract, report),
        Verdict::Contradicts(kind) => Some(record_contradiction(at.run, item, &report, kind)),
        Verdict::Outdated => {
            dismissed(format!("{} reports that an earlier attempt of `{}` failed", report.by, step.step))
        }
        Verdict::Inconclusive => dismissed(describe_inconclusive(at.run, step, &report)),
    }
}

/// Compares a report with the journal. `is_idempotent` is true if all attempts of the step cause at most one effect.
pub fn judge(run: &Run, step: &StepState, report: &EffectReport, is_idempotent: bool) -> Verdict {
    // An operator has marked a refused payout as not applied, and it is sent again under a new key. A report about the
    // old key says nothing about the new requests, but an effect under that key is one too many.
    if report.is_for_replaced_key(run) {
        return if report.applied.is_some() { Verdict::Contradicts(Discrepancy::OnlyThere) } else { Verdict::Outdated };
    }
    let scope = scope(run, step, report);
    let awaits_outcome = step.status == StepStatus::Open && !step.is_being_neutralised() && run.ended().is_none();
    if awaits_outcome {
        return judge_open_step(run, step, report, scope);
    }
    match &report.applied {
        None if denies_recorded_effect(step, scope) => Verdict::Contradicts(Discrepancy::OnlyHere),
        Some(_) if shows_unexpected_effect(run, step, report) => Verdict::Contradicts(Discrepancy::OnlyThere),
        Some([output]) if may_be_second_effect(step, output, scope, is_idempotent) => {
            Verdict::Contradicts(Discrepancy::AmountDiffers)
        }
        None | Some(_) => Verdict::Agrees,
    }
}

/// The attempts that a report is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Scope {
    /// All attempts, including the latest.
    Latest,
    /// Only attempts before the latest.
    Earlier,
    /// The report's timestamp cannot tell.
    Unknown,
}

fn scope(run: &Run, step: &StepState, report: &EffectReport) -> Scope {
    let Some(retried) = run.last_retry(report.call) else { return Scope::Latest };
    // A service delivers the webhook of a failure again after the retry. The run has consumed it before, so it is about
    // an earlier attempt, whatever the two clocks show.
    if report.applied.is_none() && run.has_taken_failure(report.call, report.at, &report.evidence) {
        return Scope::Earlier;
    }
    // A worker dies while sending a request, which may arrive even after another worker's retry. Only a report from
    // after the end of the dead worker's lease covers that request.
    let covers_lost_request =
        run.request_may_arrive_until(report.call).is_none_or(|end| report.is_after(end) == Some(true));
    // A timestamp from before the first attempt identifies no attempt. It only shows that the clocks differ.
    let precedes_first_attempt = report.is_after(step.intended) == Some(false);
    match report.is_after(retried) {
        Some(true) if covers_lost_request => Scope::Latest,
        Some(false) if !precedes_first_attempt => Scope::Earlier,
        _ => Scope::Unknown,
    }
}

fn judge_open_step(run: &Run, step: &StepState, report: &EffectReport, scope: Scope) -> Verdict {
    if has_parts(run, report.call) {
        return Verdict::Inconclusive;
    }
    // An effect exists, whichever attempt has made it. A failure has to cover every attempt that may have made one.
    if report.applied.is_some() {
        return Verdict::Settles;
    }
    match scope {
        Scope::Earlier => Verdict::Outdated,
        Scope::Unknown if step.may_have_an_effect() => Verdict::Inconclusive,
        Scope::Unknown | Scope::Latest => Verdict::Settles,
    }
}

/// Returns whether the effect has several parts, as when one step pays twenty suppliers. A report on one of them says
/// nothing about the others.
fn has_parts(run: &Run, call: CallNumber) -> bool {
    run.key_forms(call, Phase::Forward).items || run.checkpoint(call).is_some()
}

/// A bank accepts a payout, and later reports that it has failed. That contradicts the journal, unless the effect is
/// undone anyway, or the report is about an attempt before the one that succeeded.
fn denies_recorded_effect(step: &StepState, scope: Scope) -> bool {
    step.output().is_some() && step.undone.is_none() && scope != Scope::Earlier
}

/// Returns whether the reported effect is one that the journal records as undone or as not applied.
fn shows_unexpected_effect(run: &Run, step: &StepState, report: &EffectReport) -> bool {
    let is_confirmed = step.output().is_some();
    let is_after_undo = run.undo_began(report.call).and_then(|undo| report.is_after(undo));
    if step.undone.is_some() {
        // The webhook of a refunded charge arrives, and its time does not show whether it preceded the refund. If the
        // charge was confirmed, the webhook is merely late. If it was in doubt, its request may have arrived late.
        return is_after_undo.unwrap_or(!is_confirmed);
    }
    // The effect was applied after the undo started, and that undo may have succeeded without a reply. If the effect is
    // not confirmed either, the end of the running undo attempt decides.
    if is_after_undo == Some(true) && (is_confirmed || !step.undo.running) {
        return true;
    }
    match step.status {
        // Every attempt failed, and an operator abandoned the run.
        StepStatus::Open => is_abandoned(run) && step.doubt.is_none(),
        StepStatus::Done { .. } => false,
        StepStatus::Failed { .. } => true,
    }
}

/// Returns whether the reported effect may be another one than the effect that the journal has confirmed.
fn may_be_second_effect(step: &StepState, reported: &Payload, scope: Scope, is_idempotent: bool) -> bool {
    let StepStatus::Done { output: recorded, by } = &step.status else { return false };
    // An output that is still encoded cannot be compared.
    let has_other_output = recorded.plain().is_ok() && !recorded.same_value(reported);
    // A letter times out and is sent again with success. The service then reports that the first one went out too.
    let is_from_other_attempt = !is_idempotent && scope == Scope::Earlier && *by == By::Reply;
    has_other_output || is_from_other_attempt
}

/// Returns the entries with which a report supplies the outcome of an open step. Returns `None` while a review is open
/// that is about something else, or in which an operator could not mark that outcome either.
fn settle(
    run: &Run,
    item: u64,
    step: &StepState,
    contract: Option<&StepContract>,
    mut report: EffectReport,
) -> Option<Vec<Entry>> {
    let call = report.call;
    let is_applied = report.applied.is_some();
    let is_in_doubt = step.doubt.is_some();
    let mut entries = Vec::new();

    if let Some(review) = run.open_review() {
        let decision = match &report.applied {
            Some([output]) => Decision::MarkApplied { output: output.clone() },
            None => Decision::MarkNotApplied,
        };
        if review.call != Some(call) || !review.actions.contains(&decision.action()) {
            return None;
        }
        // If the step is not in doubt, the review is about its repeated failures, which one more does not resolve.
        if is_applied || is_in_doubt {
            let note = "the remote service reported it".to_owned();
            let by = report.by.clone();
            entries.push(Entry::ReviewSettled { review: review.number, request: item, decision, by, note });
        }
    }

    // The effect of an earlier attempt exists, and the latest attempt, which is in doubt, may have made another one.
    let may_be_doubled =
        is_applied && is_in_doubt && !is_idempotent(contract) && scope(run, step, &report) == Scope::Earlier;
    let discrepancy = if may_be_doubled { Some(Discrepancy::AmountDiffers) } else { None };
    entries.push(report_entry(item, &report, discrepancy));

    if let Some([output]) = report.applied.take() {
        entries.push(Entry::StepDone { call, output, by: By::Check });
        return Some(entries);
    }
    // This entry lets `scope` recognize the report if the service delivers it again.
    if report.at.is_some() || !report.evidence.is_empty() {
        entries.push(Entry::FailureIdentified { call, at: report.at, evidence: report.evidence });
    }
    // A step in doubt fails now. A step that is `retriable`, or was not in doubt, stays open for its retries.
    let must_succeed = run.goes_forward(call) && contract.is_none_or(|contract| contract.retriable);
    if is_in_doubt && !must_succeed {
        let error = StepErrorRecord::Unanswered(format!("{} reported that the step was not applied", report.by));
        entries.push(Entry::StepFailed { call, error });
    }
    Some(entries)
}

fn record_contradiction(run: &Run, item: u64, report: &EffectReport, kind: Discrepancy) -> Vec<Entry> {
    let mut entries = vec![report_entry(item, report, Some(kind))];
    // A payment turns out not to exist, and the next step would ship the order. The run pauses.
    if kind == Discrepancy::OnlyHere && run.goes_forward(report.call) {
        let review = kind.review(report.call);
        let cause = PauseCause::MissingEffect { run: run.id, review };
        let why = missing_effect(run, report.call, review);
        entries.extend(pauses::join(run, item, cause, &report.by, &why, None));
    }
    entries
}

fn report_entry(item: u64, report: &EffectReport, contradicts: Option<Discrepancy>) -> Entry {
    let applied = report.applied.is_some();
    Entry::EffectReported { call: report.call, item, applied, by: report.by.clone(), contradicts }
}

fn is_idempotent(contract: Option<&StepContract>) -> bool {
    contract.is_some_and(|contract| contract.may_be_sent_again())
}

/// Returns the entries that consume a report just before the run is abandoned. The report can no longer settle an open
/// step. If it confirms the effect of an open step, it is recorded as a discrepancy.
pub(crate) fn take_before_abandoning(at: &Situation<'_>, item: u64, report: EffectReport) -> Option<Vec<Entry>> {
    let is_open = |step: &StepState| step.status == StepStatus::Open && step.child.is_none() && step.undone.is_none();
    if !at.run.step(report.call).is_some_and(is_open) {
        return take(at, item, report);
    }
    if report.applied.is_some() {
        return Some(vec![report_entry(item, &report, Some(Discrepancy::OnlyThere))]);
    }
    let why = format!("{} reports that call {} failed, but the run is abandoned", report.by, report.call);
    Some(vec![Entry::Dismissed { item, why }])
}

/// Returns whether an operator has abandoned the run.
pub fn is_abandoned(run: &Run) -> bool {
    matches!(run.ended(), Some(End::Abandoned { .. }))
}

/// Returns whether the run was abandoned while this call was in doubt.
pub fn is_abandoned_in_doubt(run: &Run, call: CallNumber) -> bool {
    let Some(End::Abandoned { left, .. }) = run.ended() else { return false };
    left.contains(&call) && run.step(call).is_some_and(|step| step.status == StepStatus::Open)
}

/// Judges a report about a call that was in doubt when its run was abandoned. The run can no longer consume the report,
/// so the report needs a review unless it confirms an operator's mark. For a child run, that mark is recorded in
/// `in_parent`, the parent's call that started the run.
pub fn judge_abandoned(report: &EffectReport, in_parent: Option<&StepState>) -> Verdict {
    let is_applied = report.applied.is_some();
    let confirms_mark = in_parent.is_some_and(|step| is_marked_as_applied(step) == Some(is_applied));
    if confirms_mark {
        Verdict::Agrees
    } else if is_applied {
        Verdict::Contradicts(Discrepancy::OnlyThere)
    } else if in_parent.is_some() {
        // The parent may go on as if the effect existed.
        Verdict::Contradicts(Discrepancy::OnlyHere)
    } else {
        // The effect does not exist, and no run relies on it.
        Verdict::Agrees
    }
}

/// Returns whether a parent records that the effect of its child exists, or `None` if nobody has decided that yet.
fn is_marked_as_applied(in_parent: &StepState) -> Option<bool> {
    if in_parent.undone.is_some() {
        return Some(false);
    }
    match in_parent.status {
        StepStatus::Open => None,
        StepStatus::Done { .. } => Some(true),
        StepStatus::Failed { .. } => Some(false),
    }
}

/// Returns the message for the review that follows from [`judge_abandoned`].
pub fn abandoned_report(step: &str, kind: Discrepancy, by: &str) -> FailureReport {
    let state = if kind == Discrepancy::OnlyHere { "does not exist" } else { "exists" };
    let message =
        format!("{by} reports that the effect of `{step}` {state}. It was in doubt when the run was abandoned");
    kind.code().report(Class::Unknown, message)
}

/// Returns the message for the review of a contradiction.
pub fn contradiction(step: &str, kind: Discrepancy, by: &str) -> FailureReport {
    let state = match kind {
        Discrepancy::OnlyThere => "exists, but the journal records it as undone or not applied",
        Discrepancy::OnlyHere => "does not exist, but the journal records it as applied",
        Discrepancy::AmountDiffers => {
            "differs from the journal in its output or attempt: it may have been applied twice"
        }
    };
    kind.code().report(Class::Unknown, format!("{by} reports that the effect of `{step}` {state}"))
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

fn describe_inconclusive(run: &Run, step: &StepState, report: &EffectReport) -> String {
    let by = &report.by;
    if has_parts(run, report.call) {
        let result = if report.applied.is_some() { "an effect" } else { "a failure" };
        return format!("{by} reports {result} of `{}`, which may concern only one item", step.step);
    }
    format!(
        "{by} reports that `{}` failed, but has no timestamp that identifies one of its {} attempts",
        step.step, step.forward.started
    )
}

impl EffectReport {
    /// Returns whether the step has got a new key since the reported request.
    pub fn is_for_replaced_key(&self, run: &Run) -> bool {
        run.key_target(self.call).is_some_and(|key| run.renewals(key) != self.renewals.map_or(0, u8::from))
    }

    /// Returns whether the reported event happened after `instant`, or `None` if the order is unknown.
    pub fn is_after(&self, instant: Timestamp) -> Option<bool> {
        let earliest = self.at?;
        let latest = self.at_latest.unwrap_or(earliest);
        if latest < instant {
            Some(false)
        } else if earliest > instant {
            Some(true)
        } else {
            None
        }
    }
}
