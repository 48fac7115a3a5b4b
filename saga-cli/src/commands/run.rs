//! `saga run ..`

use super::decide::{decide, preview, text_of_plan};
use super::send::Begun;
use super::{Intent, Nothing, answered, dry_run, export, hindrance, not_in_vain, run_list, send, steer};
use crate::arguments::{Arguments, Asked, Journal, Named, RunCommand};
use crate::connect::{operator, question_for, reader, run};
use crate::exit::Exit;
use crate::screen::Screen;
use crate::words::{ago, inert, quoted, why};
use saga_core::journal::Decision;
use saga_core::operator::{Amounts, Operator, Right, RunPage, StepFacts, StepPage};
use saga_core::store::Page;
use saga_core::store::audit::Recorded;
use saga_core::{CallNumber, KeyForm, RunId, Timestamp};
use serde::Serialize;
use std::collections::BTreeMap;

pub(super) async fn perform(arguments: &Arguments, command: &RunCommand, screen: Screen) -> Result<(), Exit> {
    let operator = match command {
        RunCommand::Send(command) => return send::perform(arguments, command, screen).await,
        RunCommand::Steer(command) => return steer::perform(arguments, command, screen).await,
        RunCommand::Import(asked) => return export::import(arguments, asked, screen).await,
        RunCommand::Journal(asked) if asked.open => return export::open_runs(arguments, asked, screen).await,
        RunCommand::Show { payloads, .. } | RunCommand::Journal(Journal { payloads, .. }) => {
            reader(arguments, *payloads).await?
        }
        RunCommand::List { .. } | RunCommand::Count { .. } | RunCommand::Amounts { .. } => {
            reader(arguments, false).await?
        }
        _ => operator(arguments, false).await?,
    };
    let now = operator.desk().store().now().await?;
    match command {
        // These have returned above.
        RunCommand::Send(_) | RunCommand::Steer(_) | RunCommand::Import(_) => Ok(()),
        RunCommand::List { filter, limit, after, skip } => {
            let after = match after {
                Some(last) => Some(run(&operator, &Named { run: last.clone(), tenant: String::new() }).await?),
                None => None,
            };
            run_list::list(&operator, filter.runs(now)?, after, Page { skip: *skip, limit: *limit }, screen).await
        }
        RunCommand::Amounts { filter } => {
            let mut runs = filter.runs(now)?;
            // Abandoned runs have ended, and count here.
            if filter.state.is_empty() {
                runs.states.clear();
            }
            run_list::amounts(&operator, runs, screen).await
        }
        RunCommand::Find { text } => {
            let found = operator.search(text).await?;
            run_list::print(&operator, &found.runs, "nothing found", screen).await?;
            if let Some(since) = found.since {
                let which = if found.many_open { "runs" } else { "ended runs" };
                eprintln!(
                    "{which} that started before {since} were searched by their ID and their keys alone: `saga run list --all --text` and \
                     `--reference` search all"
                );
            }
            Ok(())
        }
        RunCommand::Count { filter } => {
            let rows: Vec<Counted> = operator.count(filter.runs(now)?).await?.into_iter().map(Counted::from).collect();
            screen.list(&rows, &["STATE", "RUNS"], "no runs match; `--all` includes ended runs", |row| {
                vec![row.state.to_string(), row.runs.to_string()]
            })
        }
        RunCommand::Show { run: named, whole, .. } => {
            let page = operator.run(run(&operator, named).await?, *whole).await?;
            let run = page.status.run;
            let amounts =
                operator.amounts_of(std::slice::from_ref(&page.status)).await?.remove(&run).unwrap_or_default();
            let shown = Shown { step_facts: operator.step_facts(run, &page.steps).await?, amounts, page };
            screen.one(&shown, || text_of(&shown, now))
        }
        RunCommand::Journal(Journal { run: name, tenant, .. }) => {
            let named = &Named { run: name.clone().unwrap_or_default(), tenant: tenant.clone().unwrap_or_default() };
            let page = operator.run(run(&operator, named).await?, true).await?;
            let names = ["#", "AT", "STEP", "WHAT HAPPENED", "VALUE"];
            screen.list(&page.moments, &names, "the journal has no entries", |entry| {
                let value = entry.payload.as_deref().unwrap_or_default();
                let step = entry.step.clone().unwrap_or_default();
                vec![
                    entry.sequence.to_string(),
                    entry.at.to_string(),
                    step,
                    screen.cell(&entry.words, 200),
                    screen.cell(value, 200),
                ]
            })
        }
        RunCommand::Cancel { run: named, reason } => cancel(&operator, named, &reason.why, screen).await,
        RunCommand::Retry { run, reason } => about(&operator, run, Decision::Retry, &reason.why, screen).await,
        RunCommand::Verify { run, reason } => about(&operator, run, Decision::Verify, &reason.why, screen).await,
        RunCommand::Compensate { run, reason } => {
            about(&operator, run, Decision::Compensate, &reason.why, screen).await
        }
        RunCommand::StartAgain { run: named, input, new_key, reason } => {
            let run = run(&operator, named).await?;
            let input = crate::files::typed(input)?;
            let what = Intent::new(
                format!("start a new run of the same saga as run {run}, with another input"),
                format!("start run {run} anew with another input"),
            );
            let mut refused = hindrance(&operator, Right::Act, &reason.why);
            if refused.is_none() {
                refused = operator.input_refused(run, &input).await?;
            }
            // Whoever gives the new run a key says which one is meant.
            if refused.is_none() && new_key.is_none() {
                let twice = operator.restarted_with(run, &input).await?;
                refused = twice.map(|there| {
                    let (by, at, run) = (there.by, there.at, there.run);
                    format!("{by} started it again with this input at {at}, as run {run}. To start another one, give it a key: `--new-key`")
                });
            }
            let status = operator.run(run, false).await?.status;
            let beside = if status.state.is_terminal() {
                ""
            } else {
                "\nThe old run has not ended, and goes on beside the new one."
            };
            if screen.dry_run {
                return dry_run(screen, refused, what, Nothing {}, beside.trim_start().to_owned());
            }
            not_in_vain(screen, refused)?;
            let restarts = operator.restarts(run).await?;
            let there = restarts
                .iter()
                .map(|there| format!("\n{} started it again at {}, as run {}.", there.by, there.at, there.run));
            let there: String = there.collect();
            screen.confirm(&format!("This will {}.{beside}{there}", what.text))?;
            if screen.yes && !there.is_empty() {
                eprintln!("{}", inert(there.trim_start()));
            }
            match operator.start_again_once(run, &input, new_key.as_deref(), &reason.why, restarts.len()).await? {
                Ok(run) => screen.one(&Begun { run }, || run.to_string()),
                Err(answer) => answered(screen, &answer),
            }
        }
        RunCommand::Note { run: named, text } => {
            let run = run(&operator, named).await?;
            if screen.dry_run {
                let refused = operator.may_not(Right::Arrange);
                let what = Intent::new(format!("add a note to run {run}"), format!("write a note about run {run}"));
                return dry_run(screen, refused, what, Nothing {}, String::new());
            }
            answered(screen, &operator.note(run, None, text).await?)
        }
    }
}

#[derive(Serialize)]
struct Counted {
    state: saga_core::decide::State,
    runs: u64,
}

impl From<(saga_core::decide::State, u64)> for Counted {
    fn from((state, runs): (saga_core::decide::State, u64)) -> Counted {
        Counted { state, runs }
    }
}

#[derive(Serialize)]
struct Shown {
    #[serde(flatten)]
    page: RunPage,
    #[serde(skip_serializing_if = "Amounts::is_empty")]
    amounts: Amounts,
    /// Amounts and links, by the number of the call.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    step_facts: BTreeMap<CallNumber, StepFacts>,
}

/// Decides the open review of a run.
async fn about(operator: &Operator, run: &Named, decision: Decision, why: &str, screen: Screen) -> Result<(), Exit> {
    let run = Named { run: run.run.clone(), tenant: run.tenant.clone() };
    let question = question_for(operator, &Asked { run, number: None }, decision.action()).await?;
    decide(operator, &question, decision, why, screen).await
}

async fn cancel(operator: &Operator, named: &Named, why: &str, screen: Screen) -> Result<(), Exit> {
    let run = run(operator, named).await?;
    let plan = preview(operator, run).await?;
    let text = text_of_plan(&plan);
    let status = operator.run(run, false).await?.status;
    let refused = hindrance(operator, Right::Act, why)
        .or_else(|| (!status.cancellable).then(|| format!("it cannot be cancelled any more: {status}")));
    if screen.dry_run {
        return dry_run(screen, refused, Intent::same(format!("cancel run {run}")), plan, text);
    }
    not_in_vain(screen, refused)?;
    screen.confirm(&format!("This will cancel run {run}.\n{text}"))?;
    answered(screen, &operator.cancel(run, why).await?)
}

fn text_of(Shown { page, amounts, step_facts }: &Shown, now: Timestamp) -> String {
    let status = &page.status;
    let mut readable = status.clone();
    readable.why = why(status);
    let mut text = format!("{}\n\n", quoted(&readable.to_string()));
    let mut fact = |name: &str, value: &str| {
        if !value.is_empty() {
            text.push_str(&format!("{name:<10}{}\n", quoted(value)));
        }
    };
    fact("key", &status.key);
    fact("tenant", &status.tenant);
    fact("owner", &page.owner);
    fact("amount", &amounts.to_string());
    fact("created", &format!("{} ({} ago)", status.created, ago(now, status.created)));
    fact("updated", &format!("{} ({} ago)", status.updated, ago(now, status.updated)));
    fact("deadline", &page.deadline.map(|at| at.to_string()).unwrap_or_default());
    fact("parent", &page.parent.map(|parent| parent.to_string()).unwrap_or_default());
    for (what, run) in page.related() {
        fact("related", &format!("{run} ({what})"));
    }
    fact("journal", &page.broken.as_ref().map(|why| format!("damaged: {why}")).unwrap_or_default());
    fact("input", page.inputs.as_deref().unwrap_or_default());
    page.labels().for_each(|label| fact("label", label));
    fact("trace", page.trace_id().unwrap_or_default());
    fact("shows", page.shown_state().unwrap_or_default());
    fact("result", page.result.as_deref().unwrap_or_default());
    for step in &page.steps {
        text.push_str(&step_text(status.run, step, step_facts.get(&step.view.call)));
    }
    if text.contains("[not shown]") {
        text.push_str("\n[not shown]: add `--payloads` to see inputs and results\n");
    }
    for question in &page.questions {
        text.push_str(&format!("\n{}", super::review::shown(question, page.status.cancel_requested, now)));
    }
    for recorded in &page.deeds {
        text.push_str(&format!("\n{}", deed(recorded)));
    }
    text
}

/// What somebody did or wrote, on a line of its own.
pub(super) fn deed(recorded: &Recorded) -> String {
    let deed = &recorded.deed;
    let refused = recorded.refused.as_ref().map_or_else(String::new, |why| format!(" (refused: {why})"));
    let what = match deed.in_words() {
        note if note.is_empty() => "note".to_owned(),
        what => what,
    };
    quoted(&format!("{} {} {what}: {}{refused}", recorded.at, deed.actor.name, deed.why))
}

fn step_text(run: RunId, step: &StepPage, facts: Option<&StepFacts>) -> String {
    let view = &step.view;
    let promise =
        step.promise.as_ref().map_or_else(String::new, |promise| format!(" ({})", super::definition::class(promise)));
    let mut text = format!("\n{} {}: {}{promise}\n", view.call, view.step, view.state);
    let inputs: Vec<String> = view.inputs.iter().map(|(name, value)| format!("{name}: {value}")).collect();
    if !inputs.is_empty() {
        text.push_str(&format!("    input   {}\n", inputs.join(", ")));
    }
    if let Some(output) = &view.output {
        text.push_str(&format!("    result  {output}\n"));
    }
    text.push_str(&format!("    key     {}\n", step.key));
    let [short, uuid] = [KeyForm::Short, KeyForm::Uuid].map(|form| step.key_in(run, form));
    if short != step.key {
        text.push_str(&format!("            short {short}, UUID {uuid}\n"));
    }
    if let Some(amount) = facts.and_then(|facts| facts.amount.as_ref()) {
        text.push_str(&format!("    amount  {}\n", quoted(&amount.to_string())));
    }
    if let Some(link) = facts.and_then(|facts| facts.link.as_ref()) {
        text.push_str(&format!("    link    {}\n", quoted(link)));
    }
    for attempt in &step.tries {
        let phase = format!("{:?}", attempt.phase).to_lowercase();
        let failure = attempt.failure.as_ref().map_or_else(String::new, |failure| {
            let class = format!("{:?}", failure.class).to_lowercase();
            let code = failure.code.as_ref().map_or_else(String::new, |code| format!(" [{code}]"));
            let reference = failure.reference.as_ref().map_or_else(String::new, |known| format!(", reference {known}"));
            format!(": {class}{code}: {}{reference}", failure.message)
        });
        let worker = attempt.worker.as_ref().map_or_else(String::new, |worker| format!(" by {worker}"));
        let line = format!("{} {phase} {}{worker}: {}{failure}", attempt.began, attempt.attempt, attempt.outcome);
        text.push_str(&format!("    {}\n", quoted(&line)));
    }
    text
}
