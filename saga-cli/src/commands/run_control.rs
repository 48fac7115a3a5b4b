//! `saga run pause`, `resume` and `back`.

use super::decision::text_of_undos;
use super::request::{Confirm, Request};
use crate::arguments::{Arguments, SteerCommand};
use crate::connection::{operator, run};
use crate::escape::quoted;
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::decide::Planned;
use saga_core::operator::{Answer, Operator, OperatorAction, RewindProposal};
use saga_core::{CallNumber, RunId};
use serde::Serialize;

pub(super) async fn perform(arguments: &Arguments, command: &SteerCommand, screen: Screen) -> Result<(), Exit> {
    let operator = operator(arguments, false).await?;
    let (action, reason, what) = match command {
        SteerCommand::Pause { run: named, reason } => {
            let run = run(&operator, named).await?;
            (OperatorAction::PauseRun { run }, reason, format!("pause run {run}"))
        }
        SteerCommand::Resume { run: named, reason } => {
            let run = run(&operator, named).await?;
            (OperatorAction::ResumeRun { run }, reason, format!("resume run {run}"))
        }
        SteerCommand::Back { run: named, to, withdraw, reason } => {
            let run = run(&operator, named).await?;
            let to = call(&operator, run, to).await?;
            if !withdraw {
                return back(&operator, run, to, &reason.why, screen).await;
            }
            (
                OperatorAction::WithdrawRewind { run, to },
                reason,
                format!("withdraw the proposal to take run {run} back to call {to}"),
            )
        }
    };
    Request::new(&operator, action, &reason.why, what).await?.run(screen).await
}

/// The call that somebody names by its number, or by its step.
async fn call(operator: &Operator, run: RunId, to: &str) -> Result<CallNumber, Exit> {
    let steps = operator.rewind_targets(run).await?;
    let meant: Vec<_> = steps.iter().filter(|(call, step)| step == to || call.to_string() == to).cloned().collect();
    let listed = |steps: &[(CallNumber, String)]| -> String {
        steps.iter().map(|(call, step)| format!("\n  {call} {step}")).collect()
    };
    match &meant[..] {
        [(call, _)] => Ok(*call),
        [] if steps.is_empty() => Err(Exit::Refused(format!("run {run} has made no step yet"))),
        [] => Err(Exit::Refused(format!("run {run} has made no step `{to}`. Its steps are:{}", listed(&steps)))),
        _ => Err(Exit::Usage(format!("run {run} has made `{to}` more than once: give a number{}", listed(&meant)))),
    }
}

#[derive(Serialize)]
struct Would<'a> {
    to: CallNumber,
    step: &'a str,
    plan: &'a [Planned],
    two_people: bool,
    proposed: Option<&'a RewindProposal>,
}

async fn back(operator: &Operator, run: RunId, to: CallNumber, why: &str, screen: Screen) -> Result<(), Exit> {
    // Plan before the preview: if the run changes in between, the plan is stale and is refused.
    let mut request =
        Request::new(operator, OperatorAction::Rewind { run, to, seen_calls: None }, why, String::new()).await?;
    let (way, key) = (operator.preview_rewind(run, to).await?, operator.run(run, false).await?.status.key);
    request.intent = format!("take run {run} ({key}) back to {to} {}", way.step).into();
    let mut text = match &way.plan[..] {
        [] => "There is nothing to undo.".to_owned(),
        plan => format!("In this order:{}", text_of_undos(plan)),
    };
    if !way.amounts.is_empty() {
        let amounts: Vec<String> = way.amounts.iter().map(ToString::to_string).collect();
        text.push_str(&format!("\nUndone in all, with its children: {}.", amounts.join(", ")));
    }
    text.push_str(&format!("\nThen the run goes on with `{}`, under new keys.", way.step));
    match &way.proposed {
        Some(RewindProposal { by, at, why, .. }) => {
            text.push_str(&format!("\n{}", quoted(&format!("{by} proposed this at {at}: {why}"))));
        }
        None if way.two_people => text.push_str("\nA second person has to agree."),
        None => {}
    }
    let would =
        Would { to, step: &way.step, plan: &way.plan, two_people: way.two_people, proposed: way.proposed.as_ref() };
    let Some(answer) = request.confirmed(Confirm::Typed(key), text).submit(screen, would).await?.map(Answer::from)
    else {
        return Ok(());
    };
    screen.one(&answer, || match answer {
        Answer::Proposed { .. } => format!("{answer}, with `saga run back {run} --to {to} --reason ..`"),
        _ => format!("accepted: a worker takes the run back; see how it goes on with `saga run show {run}`"),
    })
}
