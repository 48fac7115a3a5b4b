//! Descriptions of decisions, undo plans and step contracts.

use crate::views::meaning_of_retry;
use crate::{PlannedEffect, ReviewView};
use saga_engine::Status;
use saga_model::contract::{Idempotency, Reversibility};
use saga_model::decide::{Plan, Planned, State};
use saga_model::definition::Promise;
use saga_model::journal::{Action, Amount, QUARANTINE_REVIEW, Reason, ReviewKind, Violation};
use saga_model::recovery::Concern;
use saga_model::run::{CallNumber, Timestamp};
use saga_store::UndeliveredRow;
use saga_store::audit::AuditRecord;

/// The wording of a decision.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct DecisionText {
    /// A short label, as on a button.
    pub label: &'static str,
    /// The consequences, in full sentences.
    pub description: &'static str,
}

/// The wording of a skip.
pub const SKIP_STEP: DecisionText = DecisionText {
    label: "Skip the step",
    description: "The step is never applied, and the run continues without it. If you do its work by hand, mark it as applied instead.",
};

/// Describes a decision about a review of this run.
pub fn decision(review: &ReviewView, action: Action, run: &Status) -> DecisionText {
    let is_cancelled = run.cancel_requested && !run.state.is_terminal();
    let is_about_run = review.call.is_none();
    let is_about_undo = matches!(review.reason, Reason::UndoFailed | Reason::UndoRefused);
    let (label, description) = match action {
        _ if let Some(text) = Violation::of(&review.last).and_then(|violation| about_violation(violation, action)) => {
            text
        }
        Action::MarkApplied if review.reason == Reason::AnswerWanted => {
            ("Answer", "The run continues with the answer.")
        }
        Action::MarkUndone if review.reason == Reason::Discrepancy => (
            "Mark as corrected",
            "The discrepancy is corrected or explained. Closes the review without changing the run.",
        ),
        Action::Retry if is_about_run && let Some(concern) = Concern::of(&review.last) => (
            if concern == Concern::Stop { "Checked: stop waiting" } else { "Checked: continue" },
            meaning_of_retry(concern),
        ),
        Action::Compensate if is_about_run && Concern::of(&review.last).is_some() => (
            "Undo the whole run",
            "Undoes the effects in the run's journal, and ends it. Effects of the lost period that the journal lacks stay, so undo those by hand.",
        ),
        Action::Retry if is_about_run => ("Try the run again", "A worker continues the run where it stopped."),
        Action::Retry if is_about_undo => ("Try to undo it again", "Retries the undo under the same key."),
        Action::Retry => {
            ("Send the step again", "Retries the step under the same key, so an existing effect is not repeated.")
        }
        Action::Verify => ("Look it up", "Asks the remote service whether the effect exists. Changes nothing."),
        Action::Compensate if is_about_run => ("Undo the whole run", "Undoes all effects of the run, and ends it."),
        Action::Compensate if is_cancelled => ("Undo it", "Undoes the effect if it exists, and then the earlier ones."),
        Action::Compensate => ("Undo it", "Undoes the effect if it exists. The saga sees the step as failed."),
        Action::MarkApplied if is_cancelled => (
            "It is applied",
            "The effect exists. The run was cancelled: it undoes this effect too, unless the step declares that its effect may stay.",
        ),
        Action::MarkApplied => {
            ("It is applied", "The effect exists. The run continues with the result that you enter.")
        }
        Action::MarkNotApplied if is_cancelled => (
            "It is not applied",
            "The effect does not exist. The run was cancelled: it undoes its other effects, and ends.",
        ),
        Action::MarkNotApplied if Concern::of(&review.last) == Some(Concern::Step) => {
            ("It is not applied", "The effect does not exist. The run sends the step now, unless it is being undone.")
        }
        Action::MarkNotApplied if review.reason == Reason::UnknownOutcome => (
            "It is not applied",
            "The effect does not exist. The saga sees the step as failed, and may undo earlier steps. If an earlier or concurrent step cannot be undone, the run sends a retriable step again instead. The request may still be in progress, so look for the effect only after the step's timeout has passed.",
        ),
        Action::MarkNotApplied if run.past_pivot || review.reason == Reason::ForwardExhausted => (
            "It is not applied",
            "The effect does not exist. If an earlier or concurrent step cannot be undone, the run sends a retriable step again, under a new key unless it is in doubt. Otherwise the saga sees it as failed.",
        ),
        Action::MarkNotApplied => (
            "It is not applied",
            "The effect does not exist. The saga sees the step as failed, and may undo earlier steps. If a concurrent step cannot be undone, the run sends a retriable step again instead.",
        ),
        Action::MarkUndone => ("It was undone by hand", "The effect no longer exists."),
        Action::Escalate => ("Escalate", "Passes the review to another owner. It stays open."),
        Action::Abandon => ("Abandon the run", "Ends the run as it is. Its effects remain, and are never undone."),
    };
    DecisionText { label, description }
}

/// Describes the decisions that have a meaning of their own in the review of a violation.
fn about_violation(violation: Violation, action: Action) -> Option<(&'static str, &'static str)> {
    Some(match (violation, action) {
        (Violation::Leftover, Action::Compensate) => (
            "Undo it",
            "Undoes this effect, and any that it has consumed. The saga's result and its other effects stay.",
        ),
        (Violation::Leftover, Action::MarkApplied) => ("Keep it", "The effect remains, and the run continues."),
        (Violation::Leftover, Action::Retry) => {
            ("Check again", "The run continues if the deployed saga now names the step in `keeps`. Sends nothing.")
        }
        (Violation::Duplicate, Action::MarkNotApplied) => (
            "Do not send it",
            "The saga sees the step as failed, and may undo earlier steps. The holder's effect stays.",
        ),
        (Violation::Duplicate, Action::Retry) => {
            ("Check again", "Sends the step only if the holder has failed or was undone in the meantime.")
        }
        (Violation::Duplicate, Action::MarkApplied) => {
            ("Use the holder's effect", "Sends nothing. The run continues with the result that you enter.")
        }
        (Violation::Duplicate, Action::MarkUndone) => (
            "Release the claim and send it",
            "Takes the claim from the holder, and sends the step. The effect then exists twice, unless the holder's was undone by hand.",
        ),
        _ => return None,
    })
}

/// Returns the name of a decision as it appears in the audit log, such as `mark_corrected`.
pub fn decision_name(review: &ReviewView, action: Action) -> &'static str {
    crate::views::decision_name(review.review, action)
}

/// Describes what an undo does to an effect, as a phrase that follows the name of its step.
pub fn undo(plan: Plan) -> String {
    match plan {
        Plan::Undo => "is undone",
        Plan::UndoInCase => "may be there (outcome unknown): its undo runs in any case",
        Plan::FindOutFirst => "may be there (outcome unknown): a worker checks, and then undoes it",
        Plan::UndoChild { .. } => "is a child run, and undoes its own effects",
        Plan::Keep => "stays, as its step declares",
        Plan::CannotUndo => "cannot be undone",
        Plan::NotKnown => "may be there (outcome unknown): no worker has registered whether it can be undone",
    }
    .to_owned()
}

/// Like [`undo`], for a rewind, after which the run calls the step again.
pub fn undo_for_rewind(plan: Plan) -> String {
    if plan == Plan::Keep { "is not undone, and is sent again".to_owned() } else { undo(plan) }
}

/// Returns the caveat for a cancel that an open review may hold up. `effects` includes those of children.
pub fn cancel_caveat(run: &Status, effects: &[PlannedEffect]) -> Option<&'static str> {
    let is_in_doubt = |effect: &PlannedEffect| matches!(effect.planned.plan, Plan::UndoInCase | Plan::FindOutFirst);
    if run.state == State::Review {
        return Some("An open review must be decided first. If its effect turns out not to exist, it is not undone.");
    }
    if effects.iter().any(is_in_doubt) {
        return Some("An unknown outcome may need a review before the run can be undone.");
    }
    None
}

/// One effect in the preview of an undo.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct PlanLine {
    /// The call of the run itself that the effect belongs to.
    pub call: CallNumber,
    /// The name of the step.
    pub step: String,
    /// The text that directly follows the name, such as `, 24.00 EUR, is undone`.
    pub text: String,
    /// For a child: the effects that are undone in it and in its descendants.
    pub children: Vec<PlanLine>,
}

/// Describes a plan. `effects` supplies the amounts and the effects of children, and `undo` the wording.
pub fn plan_lines(plan: &[Planned], effects: &[PlannedEffect], undo: fn(Plan) -> String) -> Vec<PlanLine> {
    let line = |call, planned: &Planned, amount: Option<&Amount>| {
        let amount = amount.map_or_else(String::new, |amount| format!(", {amount},"));
        PlanLine {
            call,
            step: planned.step.clone(),
            text: format!("{amount} {}", undo(planned.plan)),
            children: Vec::new(),
        }
    };
    let describe = |planned: &Planned| {
        let effects_of_call = || effects.iter().filter(|effect| effect.under == planned.call);
        let effect =
            effects_of_call().find(|effect| effect.planned.step == planned.step && effect.planned.plan == planned.plan);
        let mut described = line(planned.call, planned, effect.and_then(|effect| effect.amount.as_ref()));
        if let Plan::UndoChild { .. } = planned.plan {
            described.step = crate::call_name(&planned.step, planned.call);
            // The plan itself lists the effects that children keep.
            let is_undone = |plan| !matches!(plan, Plan::Keep | Plan::UndoChild { .. });
            let undone = effects_of_call().filter(|effect| effect.is_in_child && is_undone(effect.planned.plan));
            described.children =
                undone.map(|effect| line(planned.call, &effect.planned, effect.amount.as_ref())).collect();
        }
        described
    };
    plan.iter().map(describe).collect()
}

/// Names a review in a sentence. Only the reviews about steps have a number that means something to people.
pub fn review_name(review: u32) -> String {
    let has_number = review != QUARANTINE_REVIEW && !ReviewKind::of(review).is_non_blocking();
    if has_number { format!("review {review}") } else { "the review".to_owned() }
}

/// Describes the state of an undelivered message.
pub fn message_state(message: &UndeliveredRow, now: Timestamp) -> String {
    match (message.dead_since.map(|at| super::time::age(now, at)), message.holds_key) {
        (None, _) => "a relay tries again".to_owned(),
        (Some(age), true) => format!("not delivered for {age}; later messages for {} wait", message.key),
        (Some(age), false) => format!("not delivered for {age}"),
    }
}

/// Summarizes the contract that a step declares.
pub fn step_contract(promise: &Promise) -> String {
    let reversibility = match promise.reversibility {
        Reversibility::Compensable { .. } => "compensable",
        Reversibility::Kept => "may stay",
        Reversibility::Irreversible => "irreversible",
        Reversibility::ReadOnly => "read only",
    };
    let idempotency = match promise.idempotency {
        Idempotency::Idempotent => "idempotent",
        Idempotency::ByKey => "idempotent by key",
        Idempotency::NotIdempotent => "not idempotent",
        Idempotency::Transactional => "transactional",
    };
    let verifiable = if promise.verifiable { ", verifiable" } else { "" };
    let two_people = if promise.two_people { ", needs two people" } else { "" };
    format!("{reversibility}{verifiable}, {idempotency}{two_people}")
}

/// Returns the reason why a run is not progressing. For a quarantined run and a completed child, this differs from
/// `Status::why`, which keeps an older wording because programs rely on it.
pub fn stall_reason(status: &Status) -> Option<String> {
    if let Some(cause) = &status.quarantined {
        return Some(format!("quarantined: {cause}"));
    }
    let reason = status.why.as_ref()?;
    if let Some(parent) = reason.strip_prefix("is completed, and ends with its parent") {
        return Some(format!("done; can still be undone by its parent{parent}"));
    }
    if status.cancel_requested && status.state == State::Review {
        return Some(format!("{reason}; the run was cancelled, and is undone after the decision"));
    }
    Some(reason.clone())
}

/// Like [`AuditRecord::in_words`], but names the step of a rewind without the call numbers that its record stores.
pub fn audit_action(record: &AuditRecord) -> String {
    if record.action == "dispute" {
        return format!("found a difference in {}", record.detail);
    }
    let text = record.in_words();
    without_call_numbers(&text).unwrap_or(text)
}

/// Turns `back to call 2 (reserve), of 5 calls` within a text into `back to reserve`.
fn without_call_numbers(text: &str) -> Option<String> {
    let (action, rest) = text.split_once("back to call ")?;
    let (_call, rest) = rest.split_once(" (")?;
    let (step, rest) = rest.split_once("), of ")?;
    let (_count, rest) = rest.split_once(" calls")?;
    Some(format!("{action}back to {step}{rest}"))
}

/// The caveat of taking over a run.
pub const TAKE_OVER: &str =
    "An attempt in flight ends first, and may succeed. Act by hand only once the review is open.";

/// The warning about a request to take over a run whose review is not open yet.
pub const NOT_STOPPED_YET: &str =
    "The run has not stopped yet, or a request can still take effect. Act by hand only once its review is open.";

/// Like [`stall_reason`], but falls back to the run's last error.
pub fn stall_or_error(status: &Status) -> Option<String> {
    stall_reason(status).or_else(|| status.error.clone())
}
