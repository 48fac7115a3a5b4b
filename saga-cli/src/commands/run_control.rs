//! `saga run pause`, `resume` and `back`, which rewinds a run.

use super::Intent;
use super::decision::describe_undos;
use super::request::{Confirm, Request};
use crate::arguments::{Arguments, ControlCommand, RunAction};
use crate::connection::{find_run, operator};
use crate::escape::quoted;
use crate::exit::Exit;
use crate::screen::{Screen, print_message};
use saga_core::decide::Planned;
use saga_core::operator::{Answer, Operator, OperatorAction, RewindProposal, SeenRewind};
use saga_core::{CallNumber, RunId};
use saga_operator::text::undo_for_rewind;
use serde::Serialize;

pub(super) async fn perform(arguments: &Arguments, command: &ControlCommand, screen: Screen) -> Result<(), Exit> {
    let operator = operator(arguments, false).await?;
    let (action, reason, intent) = match command {
        ControlCommand::Pause(RunAction { run: selector, reason }) => {
            let run = find_run(&operator, selector).await?;
            (OperatorAction::PauseRun { run }, reason, format!("pause run {run}").into())
        }
        ControlCommand::Resume(RunAction { run: selector, reason }) => {
            let run = find_run(&operator, selector).await?;
            (OperatorAction::ResumeRun { run }, reason, format!("resume run {run}").into())
        }
        ControlCommand::Rewind { run: selector, to, withdraw, propose, approve, reason } => {
            let run = find_run(&operator, selector).await?;
            let to = find_call(&operator, run, to).await?;
            if !withdraw {
                let part = if *propose {
                    Some(Part::Proposer)
                } else if *approve {
                    Some(Part::Approver)
                } else {
                    None
                };
                return rewind(&operator, run, to, part, &reason.text, screen).await;
            }
            (
                OperatorAction::WithdrawRewind { run, to, seen_proposal: None },
                reason,
                Intent::new(
                    format!("withdraw the proposal to rewind run {run} to call {to}"),
                    format!("withdraw the proposal to take run {run} back to call {to}"),
                ),
            )
        }
    };
    Request::new(&operator, action, &reason.text, intent).await?.run(screen).await
}

/// Resolves `--to`, which is a call number or the name of a step.
async fn find_call(operator: &Operator, run: RunId, to: &str) -> Result<CallNumber, Exit> {
    let steps = operator.rewind_targets(run).await?;
    let matching: Vec<_> = steps.iter().filter(|(call, step)| step == to || call.to_string() == to).cloned().collect();
    let format_steps = |steps: &[(CallNumber, String)]| -> String {
        steps.iter().map(|(call, step)| format!("\n  {call} {step}")).collect()
    };
    match &matching[..] {
        [(call, _)] => Ok(*call),
        [] if steps.is_empty() => Err(Exit::Refused(format!("run {run} has not called any step yet"))),
        [] => {
            Err(Exit::Refused(format!("run {run} has called no step `{to}`. Its steps are:{}", format_steps(&steps))))
        }
        _ => Err(Exit::Usage(format!(
            "run {run} has called `{to}` more than once: give a call number{}",
            format_steps(&matching)
        ))),
    }
}

#[derive(Serialize)]
struct DryRunDetails<'a> {
    to: CallNumber,
    step: &'a str,
    plan: &'a [Planned],
    two_people: bool,
    proposed: Option<&'a RewindProposal>,
}

/// The part that the user has asked to take in a rewind that needs two people.
#[derive(Clone, Copy)]
enum Part {
    Proposer,
    Approver,
}

async fn rewind(
    operator: &Operator,
    run: RunId,
    to: CallNumber,
    part: Option<Part>,
    reason: &str,
    screen: Screen,
) -> Result<(), Exit> {
    // Plan before the preview: if the run changes in between, the plan is stale and is refused.
    let action = OperatorAction::Rewind { run, to, seen: SeenRewind::default() };
    let mut request = Request::new(operator, action, reason, String::new()).await?;
    let preview = operator.preview_rewind(run, to).await?;
    let key = operator.run(run, false).await?.status.key;
    let mismatch = match (part, &preview.proposed) {
        (Some(Part::Proposer), Some(proposal)) => Some(format!("{} has already proposed this rewind", proposal.by)),
        (Some(Part::Proposer), None) if !preview.two_people => Some("this rewind needs no second person".to_owned()),
        (Some(Part::Approver), None) => Some("nobody has proposed this rewind".to_owned()),
        _ => None,
    };
    if let Some(mismatch) = mismatch
        && request.refusal().is_none()
    {
        return Err(Exit::Refused(format!("refused: {mismatch}")));
    }
    request.intent = Intent::new(
        format!("rewind run {run} ({key}) to {to} {}", preview.step),
        format!("take run {run} ({key}) back to {to} {}", preview.step),
    );
    let mut text = match &preview.plan[..] {
        [] => "There is nothing to undo.".to_owned(),
        plan => format!("In this order:{}", describe_undos(plan, &operator.effect_tree(run).await?, undo_for_rewind)),
    };
    if !preview.amounts.is_empty() {
        let amounts: Vec<String> = preview.amounts.iter().map(ToString::to_string).collect();
        text.push_str(&format!("\nTotal to undo, including child runs: {}.", amounts.join(", ")));
    }
    text.push_str(&format!("\nThe run then continues at `{}`, under new keys. Remote services treat these as new requests, so a charge or an email is repeated.", preview.step));
    match &preview.proposed {
        Some(RewindProposal { by, at, why, .. }) => {
            let proposal = quoted(&format!("{by} proposed this at {at}: {why}"));
            text.push_str(&format!("\n{proposal}\nYou are the second person, so the rewind is carried out."));
            // Scripts for earlier releases approve without `--approve`, so this can only warn.
            let skips_confirmation = screen.yes && !screen.dry_run;
            if part.is_none() && skips_confirmation && request.refusal().is_none() {
                print_message(&format!("warning: this approves a proposal: {proposal}"));
            }
        }
        None if preview.two_people => text.push_str("\nA second person must approve."),
        None => {}
    }
    let details = DryRunDetails {
        to,
        step: &preview.step,
        plan: &preview.plan,
        two_people: preview.two_people,
        proposed: preview.proposed.as_ref(),
    };
    let Some(answer) = request.confirmed(Confirm::Typed(key), text).submit(screen, details).await?.map(Answer::from)
    else {
        return Ok(());
    };
    screen.one(&answer, || match answer {
        Answer::Proposed { .. } => format!("{answer}, with `saga run rewind {run} --to {to} --reason .. --approve`"),
        _ => format!("accepted: a worker will rewind the run; follow it with `saga run show {run}`"),
    })
}
