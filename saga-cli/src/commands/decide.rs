//! Decides one review: shows what the decision would do, asks for confirmation, and waits until a worker has carried it out.

use super::{Intent, answered, dry_run, not_in_vain};
use crate::exit::Exit;
use crate::screen::Screen;
use crate::words::{self, why};
use saga_core::RunId;
use saga_core::decide::{Plan, Planned, State};
use saga_core::journal::{Action, Decision, Reason};
use saga_core::operator::{Answer, CarriedOut, Consequences, Operator, ReviewView, is_sensitive};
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
    let mut text = String::new();
    for Planned { call, step, plan } in plan {
        let plan = match plan {
            Plan::Undo => "is undone".to_owned(),
            Plan::UndoInCase => "may be there; its undo runs in any case".to_owned(),
            Plan::FindOutFirst => "may be there; a worker finds out, then undoes it".to_owned(),
            Plan::UndoChild { child } => format!("its child, run {child}, undoes its own effects"),
            Plan::Keep => "stays, as its step declares".to_owned(),
            Plan::CannotUndo => "CANNOT be undone".to_owned(),
            Plan::NotKnown => "not known: no worker has registered the definition of this saga".to_owned(),
        };
        text.push_str(&format!("\n  {call} {step}: {plan}"));
    }
    text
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
    let row = operator.desk().store().run(run).await?;
    let is_cancelled = row.is_some_and(|row| row.cancel_requested && !row.state.is_terminal());
    Ok(is_cancelled.then_some("Somebody cancelled this run: whatever is there after the decision will be undone."))
}

/// What a decision does, for people: it depends on what the review is about.
/// Of a cancelled run nothing goes on: what is there is undone.
pub(super) fn in_words(question: &ReviewView, action: Action, is_cancelled: bool) -> String {
    let about_undo = matches!(question.reason, Reason::UndoFailed | Reason::UndoRefused);
    let Some(step) = &question.step else {
        return match action {
            Action::Retry => "try the run again".to_owned(),
            Action::Compensate => "undo the whole run".to_owned(),
            Action::Escalate => "ask another owner: `saga review escalate`".to_owned(),
            Action::Abandon => "end the run, and leave its effects".to_owned(),
            other => other.name().replace('_', " "),
        };
    };
    match action {
        Action::MarkApplied if question.reason == Reason::AnswerWanted => {
            format!("give the run its `{step}`: `saga run answer`")
        }
        Action::MarkUndone if question.reason == Reason::Discrepancy => {
            format!("somebody put the difference about `{step}` right; the run stays as it is")
        }
        Action::MarkApplied if is_cancelled => {
            format!("the effect of `{step}` is there: the run undoes it, as it was cancelled")
        }
        Action::MarkNotApplied if is_cancelled => {
            format!("the effect of `{step}` is not there: the run undoes what came before, as it was cancelled")
        }
        Action::Compensate if is_cancelled => format!("undo `{step}`, if its effect is there, and what came before"),
        Action::Retry if about_undo => format!("try to undo `{step}` again"),
        Action::Retry => format!("send `{step}` again, under the same key"),
        Action::Verify => format!("ask the other side whether the effect of `{step}` is there"),
        Action::Compensate => format!("undo `{step}`, if its effect is there; the saga is told that it failed"),
        Action::MarkApplied => format!("the effect of `{step}` is there: the saga goes on with its result"),
        Action::MarkNotApplied => {
            format!(
                "the effect of `{step}` is not there: the saga is told that it failed, and may undo what came before"
            )
        }
        Action::MarkUndone => format!("somebody undid the effect of `{step}` by hand"),
        Action::Escalate => "ask another owner: `saga review escalate`".to_owned(),
        Action::Abandon => "end the run, and leave its effects".to_owned(),
    }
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
    let (name, key) = (action.name().replace('_', " "), &question.key);
    let what = Intent::new(
        format!("decide review {review} of run {run} ({key}): {}", in_words(question, action, cancelled.is_some())),
        format!("{name} question {review} of run {run} ({key})"),
    );
    let offer = question.offers.iter().find(|offer| offer.action == action);
    let unsaid = || (is_sensitive(action) && why.trim().is_empty()).then(|| "say why: `--reason`".to_owned());
    let refused = match offer {
        Some(offer) => offer.refused.clone().or_else(unsaid),
        None => Some("the question does not offer it".to_owned()),
    };
    let misfit = operator.output_refused(run, review, &decision).await?;
    let refused = refused.or_else(|| misfit.clone());
    if screen.dry_run {
        let two_people = offer.is_some_and(|offer| offer.two_people);
        let two = if two_people { "A second person has to agree.\n" } else { "" };
        let text = format!("{two}{}{plan_text}", cancelled.map_or_else(String::new, |words| format!("{words}\n")));
        return dry_run(screen, refused, what, Would { two_people, preview: plan }, text);
    }
    not_in_vain(screen, refused)?;
    let cancelled = cancelled.map_or_else(String::new, |words| format!("{words}\n"));
    let asked = format!("This will {}.\n{cancelled}{plan_text}", what.text);
    match action {
        Action::Escalate => {}
        action if is_sensitive(action) => screen.confirm_typed(asked.trim_end(), &question.key)?,
        _ => screen.confirm(asked.trim_end())?,
    }
    let answer = operator.decide(run, review, decision, why, Some(question.length)).await?;
    let end = ended(operator, question, &answer, screen).await;
    match (end, misfit) {
        // Kept from 0.1.0, whose programs look for these words.
        (Err(Exit::Refused(words)), Some(_)) => Err(Exit::Refused(format!("{words}; the question is open as before"))),
        (end, _) => end,
    }
}

/// Waits for a worker to carry it out, and prints what became of it.
pub(super) async fn ended(
    operator: &Operator,
    question: &ReviewView,
    answer: &Answer,
    screen: Screen,
) -> Result<(), Exit> {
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
            let name = words::decision(question.reason, *action);
            format!("carried out: {name}. The run is now {}", became(operator, question.run, began).await?)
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
            let more = why(&status).or_else(|| status.error.clone()).map_or_else(String::new, |why| format!(": {why}"));
            let see = if moves { format!("; see how it goes on with `saga run show {run}`") } else { String::new() };
            return Ok(format!("{}{more}{see}", status.state));
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}
