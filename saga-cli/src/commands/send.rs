//! `saga run answer`, `send` and `start`: a person gives a value, which is checked before it is sent.

use super::decide::ended;
use super::{Intent, answered, confirmed, dry_run, hindrance};
use crate::arguments::{Arguments, Asked, Given, Named, SendCommand, Start};
use crate::connect::{operator, run};
use crate::exit::Exit;
use crate::form;
use crate::screen::{Screen, prompt, tell};
use crate::words::quoted;
use saga_core::journal::{Action, Decision, Reason};
use saga_core::operator::{Form, NewStart, Operator, ReviewView, Right};
use saga_core::{Payload, RunId};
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

/// A value, and the reason for it.
struct Filled {
    value: String,
    why: String,
    /// Why this person may not send it.
    hindrance: Option<String>,
}

/// Nobody fills a form in that they may not send. Without a form there is no value, and the operator client says why.
fn filled(operator: &Operator, right: Right, form: Option<&Form>, given: &Given, why: &str) -> Result<Filled, Exit> {
    let (mut value, mut why) = (String::new(), why.to_owned());
    if let Some(form) = form.filter(|_| operator.may_not(right).is_none()) {
        value = form::value(form, given)?.trim().to_owned();
        while form::is_interactive(given) && why.trim().is_empty() {
            why = prompt("\nYour reason, for the audit records: ")?;
        }
    }
    Ok(Filled { hindrance: hindrance(operator, right, &why), value, why })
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
    let Filled { value, why, hindrance } = filled(operator, Right::Decide, form.as_ref(), given, why)?;
    let decision = Decision::MarkApplied { output: Payload::from_bytes(value.as_bytes()) };
    let certain = question.decided.as_ref().map(ToString::to_string).or(hindrance);
    let misfit = operator.output_refused(*run, *review, &decision).await?;
    let two_people = question.offers.iter().any(|offer| offer.action == Action::MarkApplied && offer.two_people);
    let two = if two_people { "A second person has to agree, with `saga review approve`." } else { "" };
    let what = format!("answer run {run} ({key}) with {value}");
    if screen.dry_run {
        let would = Would { value: &value, two_people };
        return dry_run(screen, certain.or(misfit), Intent::same(what), would, two.to_owned());
    }
    confirmed(screen, certain, misfit, || screen.confirm(format!("This will {what}.\n{two}").trim_end()))?;
    ended(operator, &question, &operator.answer(*run, *review, &value, &why).await?, screen).await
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
    let Filled { value, why, hindrance } = filled(operator, Right::Decide, form, given, why)?;
    let refused = operator.signal_refused(run, signal, &value).await?;
    let what = format!("send `{signal}` to run {run}: {value}");
    if screen.dry_run {
        let would = Would { value: &value, two_people: false };
        return dry_run(screen, hindrance.or(refused), Intent::same(what), would, String::new());
    }
    confirmed(screen, hindrance, refused, || screen.confirm(&format!("This will {what}")))?;
    answered(screen, &operator.send(run, signal, &value, &why).await?)
}

#[derive(Serialize)]
pub(super) struct Begun {
    pub(super) run: RunId,
}

async fn start(operator: &Operator, asked: &Start, screen: Screen) -> Result<(), Exit> {
    let form = operator.start_form(&asked.saga, asked.version).await?.ok();
    let Filled { value, why, hindrance } =
        filled(operator, Right::Act, form.as_ref(), &asked.value, &asked.reason.why)?;
    let mut new = NewStart::new(&asked.saga, &value);
    (new.version, new.tenant, new.key) = (asked.version, asked.tenant.clone(), asked.key.clone());
    let preview = operator.preview_start(&new).await?;
    // The version that somebody confirms is the one that starts.
    new.version = preview.as_ref().map_or(new.version, |definition| Some(definition.version));
    let version = new.version.map_or_else(String::new, |version| format!(" v{version}"));
    let whose = if new.tenant.is_empty() { String::new() } else { format!(" for the tenant `{}`", new.tenant) };
    let what = format!("start a run of {}{version}{whose} with {value}", new.saga);
    let mut refused = preview.err();
    if let (None, Some(key)) = (&refused, &new.key) {
        let there = operator.desk().store().find(&new.tenant, key).await?;
        refused = there
            .map(|there| format!("the key `{key}` belongs to run {}: for a second run, choose another key", there.run));
    }
    if screen.dry_run {
        let would = Would { value: &value, two_people: false };
        return dry_run(screen, hindrance.or(refused), Intent::same(what), would, String::new());
    }
    confirmed(screen, hindrance, refused, || screen.confirm(&format!("This will {what}.")))?;
    match operator.start(&new, &why).await? {
        Ok(run) => screen.one(&Begun { run }, || run.to_string()),
        Err(answer) => answered(screen, &answer),
    }
}
