//! Descriptions of undo plans, step contracts and the states of runs.

use crate::PlannedEffect;
use saga_engine::Status;
use saga_model::contract::{Idempotency, Reversibility};
use saga_model::decide::{Plan, Planned, State};
use saga_model::definition::Promise;
use saga_model::journal::{Amount, QUARANTINE_REVIEW, ReviewKind};
use saga_model::run::{CallNumber, Timestamp};
use saga_store::UndeliveredRow;
use saga_store::audit::AuditRecord;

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
        // A decision can change the plan for a step of the run itself, as when it marks a step in doubt as applied.
        let is_same = |effect: &&PlannedEffect| {
            effect.planned.step == planned.step && (!effect.is_in_child || effect.planned.plan == planned.plan)
        };
        let effect = effects_of_call().find(is_same);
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
