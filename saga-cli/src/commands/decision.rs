//! Decides one review: shows what the decision would do, asks for confirmation, and waits until a worker has carried it
//! out.

use super::request::{Confirm, Request};
use super::{Intent, answered};
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::RunId;
use saga_core::decide::{Planned, State};
use saga_core::journal::{Action, Decision, Reason};
use saga_core::operator::{
    ActionOutcome, Answer, CarriedOut, Consequences, Operator, OperatorAction, Refusal, ReviewView, is_sensitive,
};
use saga_operator::text::{self, stall_reason};
use serde::Serialize;
use std::time::Duration;

/// How long to wait for a worker to carry a decision out.
const PATIENCE: Duration = Duration::from_secs(10);

/// What an unwind would do.
#[derive(Serialize)]
pub(super) struct Preview {
    /// Why the run cannot be read, if it cannot.
    unknown: Option<String>,
    plan: Vec<Planned>,
}

pub(super) async fn preview(operator: &Operator, run: RunId) -> Result<Preview, Exit> {
    Ok(match operator.preview(run).await {
        Ok(plan) => Preview { unknown: None, plan },
        Err(error @ (saga_core::ClientError::Journal(_) | saga_core::ClientError::Payload(_))) => {
            Preview { unknown: Some(error.to_string()), plan: Vec::new() }
        }
        Err(error) => return Err(error.into()),
    })
}

/// The effects that stay when somebody abandons a run.
fn text_of_left(preview: &Preview) -> String {
    if let Some(unknown) = &preview.unknown {
        return format!("The journal cannot be read, so this cannot list the effects that stay: {unknown}");
    }
    let named = preview.plan.iter().map(|Planned { call, step, .. }| format!("\n  {call} {step}"));
    match named.collect::<String>() {
        none if none.is_empty() => "No effects stay.".to_owned(),
        named => format!("These effects, certain or possible, stay for good:{named}"),
    }
}

pub(super) fn text_of_plan(preview: &Preview) -> String {
    if let Some(unknown) = &preview.unknown {
        return format!("The journal cannot be read, so this cannot list what would be undone: {unknown}");
    }
    if preview.plan.is_empty() {
        return "There is nothing to undo.".to_owned();
    }
    format!("To undo the whole run, in this order:{}", text_of_undos(&preview.plan))
}

/// A line for each effect.
pub(super) fn text_of_undos(plan: &[Planned]) -> String {
    plan.iter().map(|Planned { call, step, plan }| format!("\n  {call} {step}: {}", text::undo(*plan))).collect()
}

/// What a decision does to the effects of the run, also in words: the same for who proposes it and for who agrees.
pub(super) async fn consequences(
    operator: &Operator,
    question: &ReviewView,
    action: Action,
) -> Result<(Option<Preview>, String), Exit> {
    let Preview { unknown, plan } = preview(operator, question.run).await?;
    let (before, words, plan): (&str, fn(&Preview) -> String, Vec<Planned>) = match question.consequences(action, plan)
    {
        Consequences::Undoes(plan) => ("", text_of_plan, plan),
        Consequences::MayUndo(plan) => ("The saga may then undo earlier steps.\n", text_of_plan, plan),
        Consequences::Leaves(plan) => ("", text_of_left, plan),
        _ => return Ok((None, String::new())),
    };
    let preview = Preview { unknown, plan };
    let text = format!("{before}{}", words(&preview));
    Ok((Some(preview), text))
}

/// What a decision is about to meet, if somebody has cancelled the run.
pub(super) async fn cancelled(operator: &Operator, run: RunId) -> Result<Option<&'static str>, Exit> {
    let row = operator.client().store().run(run).await?;
    let is_cancelled = row.is_some_and(|row| row.cancel_requested && !row.state.is_terminal());
    Ok(is_cancelled.then_some("Somebody cancelled this run: whatever is there after the decision will be undone."))
}

#[derive(Serialize)]
struct Decided<'a> {
    #[serde(flatten)]
    answer: &'a Answer,
    #[serde(flatten)]
    carried_out: Option<&'a CarriedOut>,
}

#[derive(Serialize)]
struct Would {
    two_people: bool,
    #[serde(flatten)]
    preview: Option<Preview>,
}

pub(super) async fn decide(
    operator: &Operator,
    question: &ReviewView,
    decision: Decision,
    why: &str,
    screen: Screen,
) -> Result<(), Exit> {
    let (run, review, action) = (question.run, question.review, decision.action());
    let (plan, plan_text) = consequences(operator, question, action).await?;
    let cancelled = cancelled(operator, run).await?;
    let (name, key, wording) =
        (action.name().replace('_', " "), &question.key, text::decision(question, action, cancelled.is_some()));
    let step = question.step.as_ref().map_or_else(String::new, |step| format!(" about `{step}`"));
    let what = Intent::new(
        format!("decide review {review} of run {run} ({key}){step}: {}", wording.label.to_lowercase()),
        format!("{name} question {review} of run {run} ({key})"),
    );
    let two_people = question.offers.iter().any(|offer| offer.action == action && offer.two_people);
    let notes =
        [Some(wording.description), two_people.then_some("A second person has to agree."), cancelled, Some(&plan_text)];
    let confirm = match action {
        Action::Escalate => Confirm::No,
        action if is_sensitive(action) => Confirm::Typed(key.clone()),
        _ => Confirm::Yes,
    };
    let decide = OperatorAction::Decide { run, review, decision, seen: Some(question.length) };
    let request = Request::new(operator, decide, why, what)
        .await?
        .confirmed(confirm, Vec::from_iter(notes.into_iter().flatten()).join("\n"));
    match request.submit(screen, Would { two_people, preview: plan }).await {
        // Programs written for 0.1.0 look for these words.
        Err(Exit::Refused(message)) if matches!(request.plan.refusal, Some(Refusal::InvalidInput(_))) => {
            Err(Exit::Refused(format!("{message}; the question is open as before")))
        }
        outcome => ended(operator, question, outcome?, screen).await,
    }
}

/// Waits for a worker to carry it out, and prints what became of it.
pub(super) async fn ended(
    operator: &Operator,
    question: &ReviewView,
    outcome: Option<ActionOutcome>,
    screen: Screen,
) -> Result<(), Exit> {
    let Some(answer) = &outcome.map(Answer::from) else { return Ok(()) };
    if !matches!(answer, Answer::Done { .. }) {
        return answered(screen, answer);
    }
    let began = std::time::Instant::now();
    let carried_out = loop {
        let carried_out = operator.carried_out(question.run, question.review, question.length).await?;
        if carried_out != CarriedOut::NotYet || began.elapsed() > PATIENCE {
            break carried_out;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    };
    let words = match &carried_out {
        CarriedOut::Yes { action } => {
            let name = text::decision_name(question, *action).replace('_', " ");
            match question.reason {
                // The review of a discrepancy does not change its run.
                Reason::Discrepancy => format!("carried out: {name}"),
                _ => format!("carried out: {name}. The run is now {}", became(operator, question.run, began).await?),
            }
        }
        CarriedOut::No { why } => why.clone(),
        CarriedOut::NotYet => {
            "accepted, and not carried out yet: this needs a worker that has the saga's code".to_owned()
        }
    };
    let refused = matches!(carried_out, CarriedOut::No { .. });
    if screen.form.is_json() || !refused {
        screen.one(&Decided { answer, carried_out: Some(&carried_out) }, || words.clone())?;
    }
    if refused {
        // Kept from 0.1.0, whose programs look for these words.
        Err(Exit::Refused(format!("a worker could not carry this out, and the question is open as before: {words}")))
    } else {
        Ok(())
    }
}

/// The state of a run after a decision, as soon as it rests; otherwise where it is.
async fn became(operator: &Operator, run: RunId, began: std::time::Instant) -> Result<String, Exit> {
    loop {
        let status = operator.run(run, false).await?.status;
        let moves = matches!(status.state, State::Running | State::Unwinding) && status.quarantined.is_none();
        if !moves || began.elapsed() > PATIENCE {
            let more = stall_reason(&status)
                .or_else(|| status.error.clone())
                .map_or_else(String::new, |why| format!(": {why}"));
            let see = if moves { format!("; see how it goes on with `saga run show {run}`") } else { String::new() };
            return Ok(format!("{}{more}{see}", status.state));
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}
