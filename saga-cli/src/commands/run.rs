//! `saga run`: dispatches its subcommands, and implements `show`, `cancel` and `start-again`.

use super::decision::{decide, describe_plan, preview, status_of};
use super::request::{Confirm, Request};
use super::{Intent, dry_run, export, run_control, run_input, run_list, run_retry};
use crate::arguments::{Arguments, Journal, ReviewSelector, RunAction, RunCommand, RunSelector};
use crate::connection::{find_review_offering, find_run, operator, reader};
use crate::escape::{escape_controls, quoted};
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::journal::Decision;
use saga_core::operator::{Amounts, Operator, OperatorAction, RunDetails, StepPage};
use saga_core::store::Page;
use saga_core::store::audit::Recorded;
use saga_core::{KeyForm, Timestamp};
use saga_operator::text::{age, audit_action, cancel_caveat, stall_reason, status_first, step_contract};

pub(super) async fn perform(arguments: &Arguments, command: &RunCommand, screen: Screen) -> Result<(), Exit> {
    let reader = async |payloads| reader(arguments, payloads).await;
    let writer = async || operator(arguments, false).await;
    match command {
        RunCommand::Input(command) => run_input::perform(arguments, command, screen).await,
        RunCommand::Control(command) => run_control::perform(arguments, command, screen).await,
        RunCommand::Import(args) => export::import(arguments, args, screen).await,
        RunCommand::Journal(args) if args.open => export::export_open_runs(arguments, args, screen).await,
        RunCommand::List { filter, limit, after, skip } => {
            let operator = reader(false).await?;
            let now = operator.client().now().await?;
            let after = match after {
                Some(last) => {
                    Some(find_run(&operator, &RunSelector { run: last.clone(), tenant: String::new() }).await?)
                }
                None => None,
            };
            run_list::list(&operator, filter.runs(now)?, after, Page { skip: *skip, limit: *limit }, screen).await
        }
        RunCommand::Amounts { filter } => {
            let operator = reader(false).await?;
            let mut runs = filter.runs(operator.client().now().await?)?;
            // Include ended runs by default, because abandoned runs leave amounts behind.
            if filter.state.is_empty() {
                runs.filter.states.clear();
            }
            run_list::amounts(&operator, runs, screen).await
        }
        RunCommand::Find { text } => {
            let operator = reader(false).await?;
            let found = operator.search(text).await?;
            let empty =
                "nothing found. Archived runs are not searched: to search an archive, use `saga run import` first";
            run_list::print(&operator, &found.runs, empty, screen).await?;
            if let Some(since) = found.since {
                let which = if found.many_open { "runs" } else { "ended runs" };
                eprintln!(
                    "{which} that started before {since} were searched only by ID, key and label: use `saga run list --all` with \
                     `--text` or `--reference` for a full search"
                );
            }
            Ok(())
        }
        RunCommand::Count { filter } => {
            let operator = reader(false).await?;
            let query = filter.runs(operator.client().now().await?)?;
            run_list::count(&operator, query, screen).await
        }
        RunCommand::Causes(args) => super::causes::list(&reader(false).await?, args, screen).await,
        RunCommand::Show { run: selector, whole, payloads } => {
            let operator = reader(*payloads).await?;
            let details = operator.run_details(find_run(&operator, selector).await?, *whole).await?;
            let now = operator.client().now().await?;
            let in_children = operator.amounts_of_children(details.page.status.run).await?;
            let text = describe_run(&operator, &details, &in_children, *payloads, now).await?;
            screen.one(&details, || text)
        }
        RunCommand::Journal(Journal { run: name, tenant, payloads, .. }) => {
            let operator = reader(*payloads).await?;
            let selector =
                &RunSelector { run: name.clone().unwrap_or_default(), tenant: tenant.clone().unwrap_or_default() };
            let run = find_run(&operator, selector).await?;
            // Programs depend on the wording in the JSON output.
            let history = match screen.format.is_json() {
                true => operator.run(run, true).await?.moments,
                false => operator.readable_history(run).await?,
            };
            let names = ["#", "AT", "STEP", "WHAT HAPPENED", "VALUE"];
            screen.list(&history, &names, "the journal has no entries", |entry| {
                let value = screen.cell(entry.payload.as_deref().unwrap_or_default(), 200);
                let step = entry.step.clone().unwrap_or_default();
                vec![
                    entry.sequence.to_string(),
                    entry.at.to_string(),
                    step,
                    screen.cell(&status_first(&entry.words), 200),
                    value,
                ]
            })
        }
        RunCommand::Cancel(RunAction { run, reason }) => cancel(&writer().await?, run, &reason.text, screen).await,
        RunCommand::Retry(args) => run_retry::retry(&writer().await?, args, screen).await,
        RunCommand::TakeOver(args) => run_retry::take_over(&writer().await?, args, screen).await,
        RunCommand::Restart { action, new_key } => {
            run_retry::restart(&writer().await?, action, new_key.clone(), screen).await
        }
        RunCommand::Verify(args) => decide_open_review(&writer().await?, args, Decision::Verify, screen).await,
        RunCommand::Compensate(args) => decide_open_review(&writer().await?, args, Decision::Compensate, screen).await,
        RunCommand::StartAgain { run, input, new_key, reason } => {
            restart(&writer().await?, run, input, new_key.clone(), &reason.text, screen).await
        }
        RunCommand::Note { run: selector, text } => {
            let operator = writer().await?;
            let run = find_run(&operator, selector).await?;
            let intent = Intent::new(format!("add a note to run {run}"), format!("write a note about run {run}"));
            Request::new(&operator, OperatorAction::Note { run, review: None }, text, intent).await?.run(screen).await
        }
    }
}

async fn restart(
    operator: &Operator,
    selector: &RunSelector,
    input: &str,
    key: Option<String>,
    reason: &str,
    screen: Screen,
) -> Result<(), Exit> {
    let run = find_run(operator, selector).await?;
    let input = crate::files::inline_or_file(input)?;
    let intent = Intent::new(
        format!("start a new run of the same saga as run {run}, with another input"),
        format!("start run {run} anew with another input"),
    );
    let restarts = operator.restarts(run).await?;
    let status = operator.run(run, false).await?.status;
    let earlier: String = restarts
        .iter()
        .map(|restart| format!("{} started it again at {}, as run {}.\n", restart.by, restart.at, restart.run))
        .collect();
    let overlap_warning = if status.state.is_terminal() {
        ""
    } else {
        "The old run has not ended, and continues alongside the new one.\n"
    };
    let repeated = if key.is_none() { operator.restarted_with(run, &input).await? } else { None };
    let action = OperatorAction::Restart { run, input, key, seen_restarts: Some(restarts.len()) };
    let request = Request::new(operator, action, reason, intent).await?;
    let other_version = request.plan.details.version.filter(|version| *version != status.version);
    let other_version = other_version.map_or_else(String::new, |version| {
        format!("No worker has v{} any more, so the new run uses v{version}.\n", status.version)
    });
    let request = request.confirmed(Confirm::Yes, format!("{overlap_warning}{other_version}{earlier}"));
    // Restarting with the same input and no key is probably an accidental repeat, so require `--yes`.
    let allows_repeat = screen.yes && !screen.dry_run;
    if let Some(first) = repeated
        && request.refusal().is_none()
        && !allows_repeat
    {
        let message = format!(
            "{} started it again with this input at {}, as run {}. To start another one, give it a key: `--new-key`",
            first.by, first.at, first.run
        );
        return match screen.dry_run {
            true => dry_run(screen, Some(message), &request.intent, (), &request.notes),
            false => Err(Exit::Refused(format!("refused: {message}"))),
        };
    }
    if screen.yes && !earlier.is_empty() {
        eprint!("{}", escape_controls(&earlier));
    }
    request.run(screen).await
}

/// Decides the open review of a run, preferring one that offers the decision.
async fn decide_open_review(
    operator: &Operator,
    RunAction { run, reason }: &RunAction,
    decision: Decision,
    screen: Screen,
) -> Result<(), Exit> {
    let selector = ReviewSelector { run: run.clone(), number: None };
    let view = find_review_offering(operator, &selector, decision.action()).await?;
    decide(operator, &view, decision, &reason.text, screen).await
}

async fn cancel(operator: &Operator, selector: &RunSelector, reason: &str, screen: Screen) -> Result<(), Exit> {
    let run = find_run(operator, selector).await?;
    let plan = preview(operator, run).await?;
    let request = Request::new(operator, OperatorAction::Cancel { run }, reason, format!("cancel run {run}")).await?;
    let mut notes = format!("{}\n{}", describe_plan(&plan), saga_operator::text::LATER_EFFECTS);
    if request.refusal().is_none() {
        let caveat = cancel_caveat(&status_of(operator, run).await?, &plan.effects);
        notes.extend(caveat.map(|caveat| format!("\n{caveat}")));
    }
    request.confirmed(Confirm::Yes, notes).run_with(screen, plan).await
}

async fn describe_run(
    operator: &Operator,
    details: &RunDetails,
    in_children: &Amounts,
    payloads: bool,
    now: Timestamp,
) -> Result<String, Exit> {
    let RunDetails { page, amounts, related, trace_id, .. } = details;
    let status = &page.status;
    let mut readable = status.clone();
    readable.why = stall_reason(status);
    // Omit the error if the reason for the stall already quotes it.
    readable.error.take_if(|error| readable.why.as_ref().is_some_and(|why| why.contains(error.as_str())));
    for text in [&mut readable.why, &mut readable.error].into_iter().flatten() {
        *text = status_first(&operator.with_run_name(text).await?);
    }
    let name = operator.run_name(status.run).await?;
    let mut text = format!("{}\n\n", quoted(&readable.to_string()));
    let mut fact = |name: &str, value: &str| {
        if !value.is_empty() {
            text.push_str(&format!("{name:<10}{}\n", quoted(value)));
        }
    };
    fact("name", if name == status.key { "" } else { &name });
    fact("key", &status.key);
    fact("tenant", &status.tenant);
    fact("owner", &page.owner);
    fact("amount", &amounts.to_string());
    fact("children", &in_children.to_string());
    fact("created", &format!("{} ({} ago)", status.created, age(now, status.created)));
    fact("updated", &format!("{} ({} ago)", status.updated, age(now, status.updated)));
    fact("deadline", &page.deadline.map(|at| at.to_string()).unwrap_or_default());
    if let Some(parent) = page.parent {
        fact("parent", &format!("{parent} ({})", operator.run_name(parent).await?));
    }
    for (relation, run) in related {
        fact("related", &format!("{run} ({relation})"));
    }
    fact("journal", &page.broken.as_ref().map(|reason| format!("damaged: {reason}")).unwrap_or_default());
    fact("input", page.inputs.as_deref().unwrap_or_default());
    fact("context", details.context.as_deref().unwrap_or_default());
    page.labels().for_each(|label| fact("label", label));
    fact("trace", trace_id.as_deref().unwrap_or_default());
    fact("shows", page.published_state().unwrap_or_default());
    fact("result", page.result.as_deref().unwrap_or_default());
    for step in &page.steps {
        text.push_str(&describe_step(details, &name, step));
    }
    let has_payloads = || page.inputs.is_some() || page.published_state().is_some();
    if !payloads && has_payloads() {
        text.push_str("\n[not shown]: add `--payloads` to see inputs and results\n");
    }
    for view in &page.questions {
        let choices = super::review::Choices::of(operator, view).await?;
        text.push_str(&format!("\n{}", super::review::describe_review(view, &choices, now)));
        text.push_str(&super::review::describe_choices(view, &choices));
    }
    for recorded in &page.deeds {
        text.push_str(&format!("\n{}", describe_record(recorded)));
    }
    Ok(text)
}

/// Formats an audit record as one line.
fn describe_record(recorded: &Recorded) -> String {
    let record = &recorded.deed;
    let refused = recorded.refused.as_ref().map_or_else(String::new, |reason| format!(" (refused: {reason})"));
    let action = match audit_action(record) {
        note if note.is_empty() => "note".to_owned(),
        action => action,
    };
    quoted(&format!("{} {} {action}: {}{refused}", recorded.at, record.actor.name, record.why))
}

fn describe_step(details: &RunDetails, run_name: &str, step: &StepPage) -> String {
    let status = &details.page.status;
    let view = &step.view;
    let run = status.run;
    let facts = details.step_facts.get(&view.call);
    let contract = step.promise.as_ref().map_or_else(String::new, |contract| format!(" ({})", step_contract(contract)));
    let mut text = format!("\n{} {}: {}{contract}\n", view.call, view.step, view.state);
    if view.child.is_some() {
        let name = format!("{run_name}/{}", saga_operator::call_name(&view.step, view.call));
        text.push_str(&format!("    child   {}\n", crate::escape::key(&status.tenant, &name)));
    }
    let input = |(name, value): &(String, String)| match details.evidence(view.call, name) {
        Some(evidence) => format!("{name}: {evidence}"),
        None => format!("{name}: {value}"),
    };
    let inputs: Vec<String> = view.inputs.iter().map(input).collect();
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
    if let Some(progress) = details.progress.get(&view.call) {
        text.push_str(&format!("    status  {} (at {})\n", quoted(&progress.text), progress.at));
    }
    for attempt in &step.tries {
        let phase = format!("{:?}", attempt.phase).to_lowercase();
        let failure = attempt.failure.as_ref().map_or_else(String::new, |failure| {
            let class = format!("{:?}", failure.class).to_lowercase();
            let code = failure.code.as_ref().map_or_else(String::new, |code| format!(" [{code}]"));
            let reference = failure.reference.as_ref().map_or_else(String::new, |known| format!(", reference {known}"));
            format!(": {class}{code}: {}{reference}", status_first(&failure.message))
        });
        let worker = attempt.worker.as_ref().map_or_else(String::new, |worker| format!(" by {worker}"));
        let line = format!("{} {phase} {}{worker}: {}{failure}", attempt.began, attempt.attempt, attempt.outcome);
        text.push_str(&format!("    {}\n", quoted(&line)));
    }
    text
}
