//! Decides one review: shows what the decision would do, asks for confirmation, and waits until a worker has carried it
//! out.

use super::request::{Confirm, Request};
use super::{Intent, print_answer};
use crate::exit::Exit;
use crate::screen::{Screen, print_message};
use saga_core::decide::{Plan, Planned, State};
use saga_core::journal::{Action, Decision, Reason};
use saga_core::operator::{
    ActionOutcome, Answer, CarriedOut, Consequences, DecisionPreview, Operator, OperatorAction, PlannedEffect, Refusal,
    ReviewView, is_sensitive,
};
use saga_core::{RunId, Status};
use saga_operator::text::{self, PlanLine, stall_or_error};
use serde::Serialize;
use std::time::Duration;

/// How long to wait for a worker to carry out a decision.
pub(super) const WORKER_TIMEOUT: Duration = Duration::from_secs(10);

/// The undos that unwinding the run would perform.
#[derive(Serialize)]
pub(super) struct Preview {
    /// The error, if the run's journal cannot be read.
    unknown: Option<String>,
    plan: Vec<Planned>,
    #[serde(skip)]
    pub(super) effects: Vec<PlannedEffect>,
}

pub(super) async fn preview(operator: &Operator, run: RunId) -> Result<Preview, Exit> {
    Ok(match operator.preview(run).await {
        Ok(plan) => Preview { unknown: None, plan, effects: operator.effect_tree(run).await? },
        Err(error @ (saga_core::ClientError::Journal(_) | saga_core::ClientError::Payload(_))) => {
            Preview { unknown: Some(error.to_string()), plan: Vec::new(), effects: Vec::new() }
        }
        Err(error) => return Err(error.into()),
    })
}

/// Describes the effects that remain if the run is abandoned.
fn describe_remaining(preview: &Preview) -> String {
    if let Some(unknown) = &preview.unknown {
        return format!("The journal cannot be read, so the remaining effects are unknown: {unknown}");
    }
    match describe_undos(&preview.plan, &preview.effects, |_| "remains".to_owned()) {
        none if none.is_empty() => text::NO_EFFECTS_REMAIN.to_owned(),
        lines => format!("These certain or possible effects remain permanently:{lines}"),
    }
}

pub(super) fn describe_plan(preview: &Preview) -> String {
    if let Some(unknown) = &preview.unknown {
        return format!("The journal cannot be read, so the effects to undo are unknown: {unknown}");
    }
    if preview.plan.is_empty() {
        return "There is nothing to undo.".to_owned();
    }
    format!("To undo the whole run, in this order:{}", describe_undos(&preview.plan, &preview.effects, text::undo))
}

/// Formats one line per effect. `undo` describes what happens to an effect.
pub(super) fn describe_undos(plan: &[Planned], effects: &[PlannedEffect], undo: fn(Plan) -> String) -> String {
    let describe = |PlanLine { call, step, text, children, .. }: PlanLine| {
        let children: String = children.iter().map(|child| format!("\n      {}{}", child.step, child.text)).collect();
        format!("\n  {call} {step}{}{text}{children}", if text.starts_with(',') { "" } else { ":" })
    };
    text::plan_lines(plan, effects, undo).into_iter().map(describe).collect()
}

/// Returns a decision's consequences for the run's effects, as data and as text. Shown to proposers and approvers.
pub(super) async fn consequences(
    operator: &Operator,
    run: RunId,
    decision: &DecisionPreview,
) -> Result<(Option<Preview>, String), Exit> {
    let (prefix, describe, plan): (&str, fn(&Preview) -> String, _) = match &decision.consequences {
        Consequences::Undoes(plan) => ("", describe_plan, plan),
        Consequences::MayUndo(plan) => ("The saga may then undo earlier steps.\n", describe_plan, plan),
        Consequences::Leaves(plan) => ("", describe_remaining, plan),
        _ => return Ok((None, String::new())),
    };
    let preview = Preview { plan: plan.clone(), ..preview(operator, run).await? };
    let text = format!("{prefix}{}", describe(&preview));
    Ok((Some(preview), text))
}

/// Returns a warning if the run is being cancelled. The text also appears in JSON output.
pub(super) fn cancelled(run: &Status) -> Option<&'static str> {
    let is_cancelled = run.cancel_requested && !run.state.is_terminal();
    let warning = "Somebody cancelled this run: any effect that exists after the decision will be undone.";
    if is_cancelled { Some(warning) } else { None }
}

/// Prints a warning, even with `--yes`, if a request in progress could make this mark untrue.
pub(super) async fn warn_of_early_mark(operator: &Operator, view: &ReviewView, action: Action) -> Result<(), Exit> {
    if matches!(action, Action::MarkNotApplied | Action::MarkUndone)
        && let Some(warning) = operator.review_warning(view).await?
    {
        print_message(&format!("warning: {warning}"));
    }
    Ok(())
}

pub(super) async fn status_of(operator: &Operator, run: RunId) -> Result<Status, Exit> {
    Ok(operator.run(run, false).await?.status)
}

#[derive(Serialize)]
struct Decided<'a> {
    #[serde(flatten)]
    answer: &'a Answer,
    #[serde(flatten)]
    carried_out: Option<&'a CarriedOut>,
}

#[derive(Serialize)]
struct DryRunDetails {
    two_people: bool,
    /// What the decision would do to this run, in words.
    description: String,
    #[serde(flatten)]
    preview: Option<Preview>,
}

pub(super) async fn decide(
    operator: &Operator,
    view: &ReviewView,
    decision: Decision,
    reason: &str,
    screen: Screen,
) -> Result<(), Exit> {
    let run = view.run;
    let review = view.review;
    let action = decision.action();
    let leaves_access = matches!(&decision, Decision::Escalate { owner } if !operator.access().allows_owner(owner));
    // Plan before reading what the prompt shows, so that a change in between makes the plan stale.
    let decide = OperatorAction::Decide { run, review, decision, seen: Some(view.length) };
    let mut request = Request::new(operator, decide, reason, String::new()).await?;
    warn_of_early_mark(operator, view, action).await?;
    let preview = operator.preview_decisions(view).await?.of(action);
    let (plan, plan_text) = consequences(operator, run, &preview).await?;
    let cancelled = cancelled(&status_of(operator, run).await?);
    let name = action.name().replace('_', " ");
    let key = &view.key;
    let wording = text::decision(view, action, &preview);
    let step = view.step.as_ref().map_or_else(String::new, |step| format!(" about `{step}`"));
    let run_name = operator.run_name(run).await?;
    request.intent = Intent::new(
        format!(
            "decide {} of run {run} ({run_name}){step}: {}",
            text::review_name(review),
            wording.label.to_lowercase()
        ),
        format!("{name} question {review} of run {run} ({key})"),
    );
    let two_people = view.offers.iter().any(|offer| offer.action == action && offer.two_people);
    let mut notes: Vec<&str> = vec![&wording.description];
    if two_people {
        notes.push("A second person must approve.");
    }
    notes.extend(cancelled);
    notes.push(&plan_text);
    let confirm = match action {
        Action::Escalate => Confirm::No,
        action if is_sensitive(action) => Confirm::Typed(run_name),
        _ => Confirm::Yes,
    };
    let request = request.confirmed(confirm, notes.join("\n"));
    match request.submit(screen, DryRunDetails { two_people, description: wording.description, preview: plan }).await {
        // Scripts written for 0.1.0 match on this text.
        Err(Exit::Refused(message)) if matches!(request.plan.refusal, Some(Refusal::InvalidInput(_))) => {
            Err(Exit::Refused(format!("{message}; the question is open as before")))
        }
        // The review went to an owner outside this user's access. The run may no longer be visible to them, so its
        // progress cannot be followed.
        Ok(Some(outcome)) if leaves_access => print_answer(screen, &outcome.into()),
        outcome => print_outcome(operator, view, outcome?, screen).await,
    }
}

pub(super) async fn skip(operator: &Operator, view: &ReviewView, reason: &str, screen: Screen) -> Result<(), Exit> {
    let ReviewView { run, review, length, .. } = *view;
    let run_name = operator.run_name(run).await?;
    let step = view.step.as_ref().map_or_else(|| "its step".to_owned(), |step| format!("`{step}`"));
    let intent = format!("decide {} of run {run} ({run_name}): skip {step}", text::review_name(review));
    let action = OperatorAction::Skip { run, review, seen: Some(length) };
    let request = Request::new(operator, action, reason, intent).await?;
    warn_of_early_mark(operator, view, Action::MarkNotApplied).await?;
    let two_people = request.plan.details.proposes;
    let preview = operator.preview_decisions(view).await?.of_skip();
    let (plan, plan_text) = consequences(operator, run, &preview).await?;
    let description = text::skip(view, &preview).description;
    let mut notes: Vec<&str> = vec![&description];
    if two_people {
        notes.push("A second person must approve.");
    }
    notes.extend(cancelled(&status_of(operator, run).await?));
    notes.push(&plan_text);
    let request = request.confirmed(Confirm::Typed(run_name), notes.join("\n"));
    let outcome = request.submit(screen, DryRunDetails { two_people, description, preview: plan }).await?;
    print_outcome(operator, view, outcome, screen).await
}

/// Waits for a worker to carry out an accepted decision, and prints the result.
pub(super) async fn print_outcome(
    operator: &Operator,
    view: &ReviewView,
    outcome: Option<ActionOutcome>,
    screen: Screen,
) -> Result<(), Exit> {
    let Some(answer) = &outcome.map(Answer::from) else { return Ok(()) };
    if !matches!(answer, Answer::Done { .. }) {
        return print_answer(screen, answer);
    }
    let started = std::time::Instant::now();
    let carried_out = operator.wait_until_carried_out(view.run, view.review, view.length, WORKER_TIMEOUT).await?;
    let message = match &carried_out {
        CarriedOut::Yes { action } => {
            let name = operator.carried_out_name(view, *action).await?.replace('_', " ");
            // A discrepancy review does not change the state of its run.
            if view.reason == Reason::Discrepancy {
                format!("carried out: {name}")
            } else {
                format!("carried out: {name}. The run is now {}", describe_state(operator, view.run, started).await?)
            }
        }
        CarriedOut::No { why } => why.clone(),
        CarriedOut::NotYet => {
            "accepted, but not carried out yet: this needs a worker that has registered the saga".to_owned()
        }
    };
    let refused = matches!(carried_out, CarriedOut::No { .. });
    if screen.format.is_json() || !refused {
        screen.one(&Decided { answer, carried_out: Some(&carried_out) }, || message.clone())?;
    }
    if refused {
        // Scripts written for 0.1.0 match on this text.
        Err(Exit::Refused(format!("a worker could not carry this out, and the question is open as before: {message}")))
    } else {
        Ok(())
    }
}

/// Waits until the run stops making progress or the timeout expires, and describes its state.
async fn describe_state(operator: &Operator, run: RunId, started: std::time::Instant) -> Result<String, Exit> {
    loop {
        let status = status_of(operator, run).await?;
        let is_active = matches!(status.state, State::Running | State::Unwinding) && status.quarantined.is_none();
        if !is_active || started.elapsed() > WORKER_TIMEOUT {
            let detail = stall_or_error(&status).map_or_else(String::new, |reason| format!(": {reason}"));
            let hint = if is_active { format!("; follow it with `saga run show {run}`") } else { String::new() };
            return Ok(format!("{}{detail}{hint}", status.state));
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}
