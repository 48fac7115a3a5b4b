//! `saga run pause`, `resume` and `back`.

use super::decide::text_of_undos;
use super::{Intent, Nothing, answered, confirmed, dry_run, hindrance};
use crate::arguments::{Arguments, SteerCommand};
use crate::connect::{operator, run};
use crate::exit::Exit;
use crate::screen::Screen;
use crate::words::quoted;
use saga_core::decide::Planned;
use saga_core::operator::{Answer, Operator, RewindProposal, Right};
use saga_core::{CallNumber, RunId};
use serde::Serialize;

pub(super) async fn perform(arguments: &Arguments, command: &SteerCommand, screen: Screen) -> Result<(), Exit> {
    let operator = operator(arguments, false).await?;
    match command {
        SteerCommand::Pause { run: named, reason } => {
            let run = run(&operator, named).await?;
            if screen.dry_run {
                let refused = hindrance(&operator, Right::Act, &reason.why).or(needless(&operator, run, true).await?);
                return dry_run(screen, refused, Intent::same(format!("pause run {run}")), Nothing {}, String::new());
            }
            answered(screen, &operator.pause_run(run, &reason.why).await?)
        }
        SteerCommand::Resume { run: named, reason } => {
            let run = run(&operator, named).await?;
            if screen.dry_run {
                let refused = operator.may_not(Right::Act).or(needless(&operator, run, false).await?);
                let refused = refused.or(operator.hinders_resuming(run).await?);
                return dry_run(screen, refused, Intent::same(format!("resume run {run}")), Nothing {}, String::new());
            }
            answered(screen, &operator.resume_run(run, &reason.why).await?)
        }
        SteerCommand::Back { run: named, to, withdraw: true, reason } => {
            let run = run(&operator, named).await?;
            let to = call(&operator, run, to).await?;
            if screen.dry_run {
                let refused = operator.withdrawal_refused(&operator.way_back(run, to).await?);
                let would = Intent::same(format!("withdraw the proposal to take run {run} back to call {to}"));
                return dry_run(screen, refused, would, Nothing {}, String::new());
            }
            answered(screen, &operator.withdraw_way_back(run, to, &reason.why).await?)
        }
        SteerCommand::Back { run: named, to, reason, .. } => {
            back(&operator, run(&operator, named).await?, to, &reason.why, screen).await
        }
    }
}

/// Why the run needs no pause, or no end of one.
async fn needless(operator: &Operator, run: RunId, pauses: bool) -> Result<Option<String>, Exit> {
    let state = operator.run(run, false).await?.status.state;
    if state.is_terminal() {
        return Ok(Some(format!("run {run} is already {state}")));
    }
    let words = if pauses { "the run is paused already" } else { "the run is not paused" };
    Ok((operator.is_paused(run).await? == pauses).then(|| words.to_owned()))
}

/// The call that somebody names by its number, or by its step.
async fn call(operator: &Operator, run: RunId, to: &str) -> Result<CallNumber, Exit> {
    let steps = operator.steps_to_go_back_to(run).await?;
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

async fn back(operator: &Operator, run: RunId, to: &str, why: &str, screen: Screen) -> Result<(), Exit> {
    let way = operator.way_back(run, call(operator, run, to).await?).await?;
    let key = operator.run(run, false).await?.status.key;
    let what = format!("take run {run} ({key}) back to {} {}", way.to, way.step);
    let mut text = match &way.plan[..] {
        [] => "There is nothing to undo.".to_owned(),
        plan => format!("In this order:{}", text_of_undos(plan)),
    };
    if !way.amounts.is_empty() {
        let amounts: Vec<String> = way.amounts.iter().map(ToString::to_string).collect();
        text.push_str(&format!("\nUndone in all, with its children: {}.", amounts.join(", ")));
    }
    text.push_str(&format!("\nThen the run goes on with `{}`, under new keys.", way.step));
    let mut refused = way.refused.clone();
    match &way.proposed {
        Some(RewindProposal { by, at, why, .. }) => {
            text.push_str(&format!("\n{}", quoted(&format!("{by} proposed this at {at}: {why}"))));
            let is_own = by.trim().eq_ignore_ascii_case(operator.who().actor.id.trim());
            let own = is_own.then(|| "you proposed it: a second person has to agree".to_owned());
            refused = refused.or(own).or_else(|| operator.may_not(Right::Approve));
        }
        None if way.two_people => text.push_str("\nA second person has to agree."),
        None => {}
    }
    let hindrance = hindrance(operator, Right::Decide, why);
    if screen.dry_run {
        let (two_people, proposed) = (way.two_people, way.proposed.as_ref());
        let would = Would { to: way.to, step: &way.step, plan: &way.plan, two_people, proposed };
        return dry_run(screen, hindrance.or(refused), Intent::same(what), would, text);
    }
    confirmed(screen, hindrance, refused, || screen.confirm_typed(&format!("This will {what}.\n{text}"), &key))?;
    match operator.go_back(&way, why).await? {
        answer @ Answer::Done { .. } => screen.one(&answer, || {
            format!("accepted: a worker takes the run back; see how it goes on with `saga run show {run}`")
        }),
        answer @ Answer::Proposed { .. } => {
            screen.one(&answer, || format!("{answer}, with `saga run back {run} --to {} --reason ..`", way.to))
        }
        answer => answered(screen, &answer),
    }
}
