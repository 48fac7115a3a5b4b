//! `saga run answer`, `send` and `start`: a person gives a value, which is checked before it is sent.

use super::decision::ended;
use super::request::{Confirm, Request};
use crate::arguments::{Arguments, Asked, Given, Named, SendCommand, Start};
use crate::connection::{operator, run};
use crate::escape::quoted;
use crate::exit::Exit;
use crate::form;
use crate::screen::{Screen, prompt, tell};
use saga_core::journal::{Action, Reason};
use saga_core::operator::{Form, NewStart, Operator, OperatorAction, ReviewView};
use serde::Serialize;

pub(super) async fn perform(arguments: &Arguments, command: &SendCommand, screen: Screen) -> Result<(), Exit> {
    let operator = operator(arguments, false).await?;
    match command {
        SendCommand::Answer { question, value, reason } => {
            answer(&operator, question, value, &reason.why, screen).await
        }
        SendCommand::Send { run, signal, value, reason } => {
            send(&operator, run, signal.as_deref(), value, &reason.why, screen).await
        }
        SendCommand::Start(asked) => start(&operator, asked, screen).await,
    }
}

/// Returns the value and the reason. `action` builds the action from a value.
///
/// Without a form or without the right, the value stays empty and nothing is asked: the plan then has the refusal.
fn fill(
    operator: &Operator,
    action: impl Fn(&str) -> OperatorAction,
    form: Option<&Form>,
    given: &Given,
    why: &str,
) -> Result<(String, String), Exit> {
    let (mut value, mut why) = (String::new(), why.to_owned());
    if let Some(form) = form.filter(|_| operator.authorize(&action("")).is_ok()) {
        value = form::value(form, given)?.trim().to_owned();
        while form::is_interactive(given) && why.trim().is_empty() {
            why = prompt("\nYour reason, for the audit records: ")?;
        }
    }
    Ok((value, why))
}

#[derive(Serialize)]
struct Would<'a> {
    value: &'a str,
    two_people: bool,
}

/// The review that asks for an answer. Where none is open, the last one: a person who is late learns who was first.
async fn asking(operator: &Operator, asked: &Asked) -> Result<ReviewView, Exit> {
    let run = run(operator, &asked.run).await?;
    let mut questions = operator.run(run, false).await?.questions;
    questions.retain(|question| {
        question.reason == Reason::AnswerWanted && asked.number.is_none_or(|number| number == question.review)
    });
    let (mut open, mut decided): (Vec<ReviewView>, Vec<ReviewView>) =
        questions.into_iter().partition(|question| question.decided.is_none());
    if open.len() > 1 {
        let each = open.iter().map(|question| format!("\n  {}  {}", question.review, quoted(&question.last.message)));
        let each: String = each.collect();
        return Err(Exit::Usage(format!("run {run} waits for several answers: add the number of one{each}")));
    }
    open.pop().or_else(|| decided.pop()).ok_or_else(|| {
        let which = asked.number.map_or_else(String::new, |number| format!(" {number}"));
        Exit::Refused(format!(
            "run {run} has no review{which} that asks for an answer: see `saga run show {run}`, or use `saga run send`"
        ))
    })
}

async fn answer(operator: &Operator, asked: &Asked, given: &Given, why: &str, screen: Screen) -> Result<(), Exit> {
    let question = asking(operator, asked).await?;
    let ReviewView { run, review, key, .. } = &question;
    let form = match (&question.decided, operator.answer_form(*run, *review).await?) {
        (Some(_), _) => None,
        (None, Some(form)) => Some(form),
        (None, None) => return Err(Exit::Refused("no worker has registered the type of this answer".to_owned())),
    };
    if form.is_some() && form::is_interactive(given) {
        tell(&format!("Run {run} ({}) of {} asks {}:", quoted(key), question.saga, quoted(&question.owner)));
    }
    let action = |value: &str| OperatorAction::Answer { run: *run, review: *review, value: value.to_owned() };
    let (value, why) = fill(operator, action, form.as_ref(), given, why)?;
    let two_people = question.offers.iter().any(|offer| offer.action == Action::MarkApplied && offer.two_people);
    let two = if two_people { "A second person has to agree, with `saga review approve`." } else { "" };
    let what = format!("answer run {run} ({key}) with {value}");
    let request = Request::new(operator, action(&value), &why, what).await?.confirmed(Confirm::Yes, two);
    ended(operator, &question, request.submit(screen, Would { value: &value, two_people }).await?, screen).await
}

async fn send(
    operator: &Operator,
    named: &Named,
    signal: Option<&str>,
    given: &Given,
    why: &str,
    screen: Screen,
) -> Result<(), Exit> {
    let run = run(operator, named).await?;
    let forms = operator.signal_forms(run).await?;
    let signal = match (signal, &forms[..]) {
        (Some(signal), _) => signal,
        (None, [only]) => &only.title,
        (None, []) => return Err(Exit::Refused(format!("the saga of run {run} waits for no signal"))),
        (None, _) => {
            let names: Vec<&str> = forms.iter().map(|form| form.title.as_str()).collect();
            return Err(Exit::Usage(format!("name the signal behind the run: one of {}", names.join(", "))));
        }
    };
    let form = forms.iter().find(|form| form.title == signal);
    let action = |value: &str| OperatorAction::Signal { run, signal: signal.to_owned(), value: value.to_owned() };
    let (value, why) = fill(operator, action, form, given, why)?;
    let request =
        Request::new(operator, action(&value), &why, format!("send `{signal}` to run {run}: {value}")).await?;
    request.confirmed(Confirm::Yes, "").run_with(screen, Would { value: &value, two_people: false }).await
}

async fn start(operator: &Operator, asked: &Start, screen: Screen) -> Result<(), Exit> {
    let form = operator.start_form(&asked.saga, asked.version).await?.ok();
    let action = |input: &str| {
        let mut start = NewStart::new(&asked.saga, input);
        (start.version, start.tenant, start.key) = (asked.version, asked.tenant.clone(), asked.key.clone());
        OperatorAction::Start(start)
    };
    let (value, why) = fill(operator, action, form.as_ref(), &asked.value, &asked.reason.why)?;
    let mut request = Request::new(operator, action(&value), &why, String::new()).await?.confirmed(Confirm::Yes, "");
    let version =
        request.plan.details.version.or(asked.version).map_or_else(String::new, |version| format!(" v{version}"));
    let whose = if asked.tenant.is_empty() { String::new() } else { format!(" for the tenant `{}`", asked.tenant) };
    request.intent = format!("start a run of {}{version}{whose} with {value}", asked.saga).into();
    request.run_with(screen, Would { value: &value, two_people: false }).await
}
