//! `saga schedule`: lists, shows and changes schedules.

use super::Intent;
use super::print_next_page_hint;
use super::request::{Confirm, Request};
use crate::arguments::{Arguments, ScheduleArgs, ScheduleCommand};
use crate::connection::{operator, reader};
use crate::escape::{one_line, quoted};
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::ScheduleStatus;
use saga_core::operator::{ActionOutcome, Answer, Operator, OperatorAction};
use saga_core::schedule::{Cron, ScheduleAction};
use saga_operator::{ScheduleView, text};
use serde::Serialize;

pub(super) async fn perform(arguments: &Arguments, command: &ScheduleCommand, screen: Screen) -> Result<(), Exit> {
    let only_reads = matches!(command, ScheduleCommand::List { .. } | ScheduleCommand::Show { .. });
    let operator = if only_reads { reader(arguments, false).await? } else { operator(arguments, false).await? };
    let (schedule, action) = match command {
        ScheduleCommand::List { limit, after } => return list(&operator, after, *limit, screen).await,
        ScheduleCommand::Show { name } => {
            let view = operator.schedule_view(operator.schedule(name).await?).await?;
            return screen.one(&view, || describe(&view));
        }
        ScheduleCommand::Pause(schedule) => (schedule, ScheduleAction::Pause),
        ScheduleCommand::Resume(schedule) => (schedule, ScheduleAction::Resume),
        ScheduleCommand::RunNow(schedule) => (schedule, ScheduleAction::RunNow),
        ScheduleCommand::Delete(schedule) => (schedule, ScheduleAction::Delete),
        ScheduleCommand::Backfill { schedule, from, to } => {
            (schedule, operator.schedule(&schedule.name).await?.backfill(from, to).map_err(Exit::Usage)?)
        }
    };
    let ScheduleArgs { name, reason } = schedule;
    let change = OperatorAction::ChangeSchedule { name: name.clone(), change: action };
    let mut request = Request::new(&operator, change, &reason.text, String::new()).await?;
    let times = request.plan.details.schedule_times;
    let (intent, confirm) = match action {
        ScheduleAction::Pause => (format!("pause the schedule {name}").into(), Confirm::No),
        ScheduleAction::Resume => (format!("resume the schedule {name}").into(), Confirm::No),
        ScheduleAction::RunNow => (format!("start one run of the schedule {name}").into(), Confirm::No),
        ScheduleAction::Delete => (format!("delete the schedule {name} and its backlog").into(), Confirm::Yes),
        _ if request.refusal().is_some() => (format!("backfill the schedule {name}").into(), Confirm::Yes),
        _ => (
            Intent::counting(
                "backfill",
                times,
                "occurrence",
                &format!(" of the schedule {name}, except those with a run"),
            ),
            Confirm::Yes,
        ),
    };
    (request.intent, request.confirm) = (intent, confirm);
    if action == ScheduleAction::Delete {
        text::DELETE_SCHEDULE.clone_into(&mut request.notes);
    }
    if action != ScheduleAction::RunNow {
        return request.run(screen).await;
    }
    let Some(ActionOutcome::Done { at }) = request.submit(screen, ()).await? else { return Ok(()) };
    let state = operator.requested_run(&operator.schedule(name).await?, at).await?.to_string();
    screen.one(&Requested { answer: Answer::Done { at }, state: &state }, || format!("done: {}", quoted(&state)))
}

/// The JSON output of `run-now`.
#[derive(Serialize)]
struct Requested<'a> {
    #[serde(flatten)]
    answer: Answer,
    state: &'a str,
}

async fn list(operator: &Operator, after: &str, limit: u32, screen: Screen) -> Result<(), Exit> {
    let mut rows = Vec::new();
    for status in operator.schedules(after, limit).await? {
        rows.push(operator.schedule_view(status).await?);
    }
    screen.list(&rows, &["SCHEDULE", "SAGA", "TIMES", "NEXT", "STATE"], "no schedules", |view| {
        let row = &view.status;
        let cron = row.cron.as_ref().map(ToString::to_string).unwrap_or_default();
        vec![row.name.clone(), row.saga.clone(), cron, next_times(row, "\n"), screen.cell(&view.to_string(), 200)]
    })?;
    let cursor = rows.last().map(|last| format!("'{}'", one_line(&last.status.name, 200).replace('\'', r"'\''")));
    print_next_page_hint(rows.len(), limit, cursor);
    Ok(())
}

fn next_times(status: &ScheduleStatus, separator: &str) -> String {
    status.next.iter().map(ToString::to_string).collect::<Vec<_>>().join(separator)
}

fn describe(view: &ScheduleView) -> String {
    let status = &view.status;
    let facts = [
        ("schedule", status.name.clone()),
        ("saga", status.saga.clone()),
        ("tenant", status.tenant.clone()),
        ("times", status.cron.as_ref().map(ToString::to_string).unwrap_or_default()),
        ("in words", status.cron.as_ref().map(Cron::in_words).unwrap_or_default()),
        ("missed times", text::missed(status.missed).to_owned()),
        ("overlap", text::overlap(status.overlap).to_owned()),
        ("state", quoted(&view.to_string())),
        ("open run", status.open_run.map(|run| run.to_string()).unwrap_or_default()),
        ("last skipped", status.skipped.clone().unwrap_or_default()),
        ("next", next_times(status, &format!("\n{:14}", ""))),
    ];
    facts.iter().filter(|(_, value)| !value.is_empty()).map(|(name, value)| format!("{name:<14}{value}\n")).collect()
}
