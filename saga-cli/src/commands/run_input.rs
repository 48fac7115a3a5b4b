//! `saga run answer`, `send` and `start`: the commands that read a value and validate it before sending it.

use super::decision::print_outcome;
use super::request::{Confirm, Request};
use crate::arguments::{Arguments, InputCommand, ReviewSelector, RunSelector, Start, ValueArgs};
use crate::connection::{find_run, operator};
use crate::escape::quoted;
use crate::exit::Exit;
use crate::form;
use crate::screen::{Screen, print_message, prompt};
use saga_core::journal::{Action, Reason};
use saga_core::operator::{Form, NewStart, Operator, OperatorAction, ReviewView};
use serde::Serialize;

pub(super) async fn perform(arguments: &Arguments, command: &InputCommand, screen: Screen) -> Result<(), Exit> {
    let operator = operator(arguments, false).await?;
    match command {
        InputCommand::Answer { selector, value, reason } => {
            answer(&operator, selector, value, &reason.text, screen).await
        }
        InputCommand::Send { run, signal, value, reason } => {
            send(&operator, run, signal.as_deref(), value, &reason.text, screen).await
        }
        InputCommand::Start(args) => start(&operator, args, screen).await,
    }
}

/// Reads the value and the reason from flags or prompts. `action` builds the action from a value.
///
/// If there is no form or the action is not authorized, returns an empty value without prompting. Planning the action
/// then produces the refusal.
fn read_value(
    operator: &Operator,
    action: impl Fn(&str) -> OperatorAction,
    form: Option<&Form>,
    args: &ValueArgs,
    reason: &str,
) -> Result<(String, String), Exit> {
    let mut value = String::new();
    let mut reason = reason.to_owned();
    if let Some(form) = form
        && operator.authorize(&action("")).is_ok()
    {
        value = form::value(form, args)?.trim().to_owned();
        while form::is_interactive(args) && reason.trim().is_empty() {
            reason = prompt("\nReason, for the audit log: ")?;
        }
    }
    Ok((value, reason))
}

#[derive(Serialize)]
struct DryRunDetails<'a> {
    value: &'a str,
    two_people: bool,
}

#[derive(Serialize)]
struct StartDetails<'a> {
    #[serde(flatten)]
    details: DryRunDetails<'a>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

/// Returns the review that asks for an answer. Falls back to the last decided review, so that a person who answers too
/// late is told who answered first.
async fn find_answer_review(operator: &Operator, selector: &ReviewSelector) -> Result<ReviewView, Exit> {
    let run = find_run(operator, &selector.run).await?;
    let mut reviews = operator.run(run, false).await?.questions;
    reviews.retain(|view| {
        view.reason == Reason::AnswerWanted && selector.number.is_none_or(|number| number == view.review)
    });
    let (mut open, mut decided): (Vec<ReviewView>, Vec<ReviewView>) =
        reviews.into_iter().partition(|view| view.decided.is_none());
    if open.len() > 1 {
        let lines = open.iter().map(|view| format!("\n  {}  {}", view.review, quoted(&view.last.message)));
        let lines: String = lines.collect();
        return Err(Exit::Usage(format!("run {run} waits for several answers: add the number of one{lines}")));
    }
    open.pop().or_else(|| decided.pop()).ok_or_else(|| {
        let which = selector.number.map_or_else(String::new, |number| format!(" {number}"));
        Exit::Refused(format!(
            "run {run} has no review{which} that asks for an answer: see `saga run show {run}`, or use `saga run send`"
        ))
    })
}

async fn answer(
    operator: &Operator,
    selector: &ReviewSelector,
    args: &ValueArgs,
    reason: &str,
    screen: Screen,
) -> Result<(), Exit> {
    let view = find_answer_review(operator, selector).await?;
    let ReviewView { run, review, key, .. } = &view;
    let form = match (&view.decided, operator.answer_form(*run, *review).await?) {
        (Some(_), _) => None,
        (None, Some(form)) => Some(form),
        (None, None) => return Err(Exit::Refused("no worker has registered the type of this answer".to_owned())),
    };
    if form.is_some() && form::is_interactive(args) {
        print_message(&format!("Run {run} ({}) of {} asks {}:", quoted(key), view.saga, quoted(&view.owner)));
    }
    let action = |value: &str| OperatorAction::Answer { run: *run, review: *review, value: value.to_owned() };
    let (value, reason) = read_value(operator, action, form.as_ref(), args, reason)?;
    let two_people = view.offers.iter().any(|offer| offer.action == Action::MarkApplied && offer.two_people);
    let approval_note = if two_people { "A second person must approve, with `saga review approve`." } else { "" };
    let intent = format!("answer run {run} ({key}) with {value}");
    let request = Request::new(operator, action(&value), &reason, intent).await?.confirmed(Confirm::Yes, approval_note);
    print_outcome(operator, &view, request.submit(screen, DryRunDetails { value: &value, two_people }).await?, screen)
        .await
}

async fn send(
    operator: &Operator,
    selector: &RunSelector,
    signal: Option<&str>,
    args: &ValueArgs,
    reason: &str,
    screen: Screen,
) -> Result<(), Exit> {
    let run = find_run(operator, selector).await?;
    let forms = operator.signal_forms(run).await?;
    let signal = match (signal, &forms[..]) {
        (Some(signal), _) => signal,
        (None, [only]) => &only.title,
        (None, []) => return Err(Exit::Refused(format!("the saga of run {run} waits for no signal"))),
        (None, _) => {
            let names: Vec<&str> = forms.iter().map(|form| form.title.as_str()).collect();
            return Err(Exit::Usage(format!("add the signal's name after the run: one of {}", names.join(", "))));
        }
    };
    let form = forms.iter().find(|form| form.title == signal);
    let action = |value: &str| OperatorAction::Signal { run, signal: signal.to_owned(), value: value.to_owned() };
    let (value, reason) = read_value(operator, action, form, args, reason)?;
    let request =
        Request::new(operator, action(&value), &reason, format!("send `{signal}` to run {run}: {value}")).await?;
    request.confirmed(Confirm::Yes, "").run_with(screen, DryRunDetails { value: &value, two_people: false }).await
}

async fn start(operator: &Operator, args: &Start, screen: Screen) -> Result<(), Exit> {
    let form = operator.start_form(&args.saga, args.version).await?.ok();
    let tenant = match operator.only_tenant() {
        Some(only_tenant) if args.tenant.is_empty() => only_tenant,
        _ => &args.tenant,
    };
    let new_start = |input: &str| {
        let mut start = NewStart::new(&args.saga, input);
        start.version = args.version;
        start.tenant = tenant.to_owned();
        start.key = args.key.clone();
        start.priority = args.priority;
        start
    };
    let action = |input: &str| OperatorAction::Start(new_start(input));
    let (value, reason) = read_value(operator, action, form.as_ref(), &args.value, &args.reason.text)?;
    let warnings = operator.start_warnings(&new_start(&value)).await?;
    let warnings = Vec::from_iter(warnings.iter().map(ToString::to_string));
    // The warnings are normally part of the confirmation prompt. `--yes` skips that prompt, so print them here.
    if screen.yes && !screen.dry_run {
        warnings.iter().for_each(|warning| print_message(&format!("warning: {warning}")));
    }
    let request = Request::new(operator, action(&value), &reason, String::new()).await?;
    let mut request = request.confirmed(Confirm::Yes, warnings.join("\n"));
    let version =
        request.plan.details.version.or(args.version).map_or_else(String::new, |version| format!(" v{version}"));
    let tenant = if tenant.is_empty() { String::new() } else { format!(" for the tenant `{tenant}`") };
    request.intent = format!("start a run of {}{version}{tenant} with {value}", args.saga).into();
    let details = DryRunDetails { value: &value, two_people: false };
    request.run_with(screen, StartDetails { details, warnings }).await
}
