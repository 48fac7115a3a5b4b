//! `saga schedule`: lists, shows and changes schedules.

use super::print_next_page_hint;
use super::request::{Confirm, Request};
use crate::arguments::{Arguments, ScheduleArgs, ScheduleCommand};
use crate::connection::operator;
use crate::escape::{one_line, quoted};
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::ScheduleStatus;
use saga_core::operator::{Operator, OperatorAction};
use saga_core::schedule::ScheduleAction;

pub(super) async fn perform(arguments: &Arguments, command: &ScheduleCommand, screen: Screen) -> Result<(), Exit> {
    let operator = operator(arguments, false).await?;
    let (schedule, action) = match command {
        ScheduleCommand::List { limit, after } => return list(&operator, after, *limit, screen).await,
        ScheduleCommand::Show { name } => {
            let status = operator.schedule(name).await?;
            return screen.one(&status, || describe(&status));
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
        ScheduleAction::Pause => (format!("pause the schedule {name}"), Confirm::No),
        ScheduleAction::Resume => (format!("resume the schedule {name}"), Confirm::No),
        ScheduleAction::RunNow => (format!("start one run of the schedule {name}"), Confirm::No),
        ScheduleAction::Delete => (format!("delete the schedule {name} and its backlog"), Confirm::Yes),
        _ if request.refusal().is_some() => (format!("backfill the schedule {name}"), Confirm::Yes),
        _ => (format!("backfill {times} occurrences of the schedule {name}, except those with a run"), Confirm::Yes),
    };
    (request.intent, request.confirm) = (intent.into(), confirm);
    request.run(screen).await
}

async fn list(operator: &Operator, after: &str, limit: u32, screen: Screen) -> Result<(), Exit> {
    let rows = operator.schedules(after, limit).await?;
    screen.list(&rows, &["SCHEDULE", "SAGA", "TIMES", "NEXT", "STATE"], "no schedules", |row| {
        let cron = row.cron.as_ref().map(ToString::to_string).unwrap_or_default();
        vec![row.name.clone(), row.saga.clone(), cron, next_times(row, "\n"), screen.cell(&row.in_words(), 200)]
    })?;
    let cursor = rows.last().map(|last| format!("'{}'", one_line(&last.name, 200).replace('\'', r"'\''")));
    print_next_page_hint(rows.len(), limit, cursor);
    Ok(())
}

fn next_times(status: &ScheduleStatus, separator: &str) -> String {
    status.next.iter().map(ToString::to_string).collect::<Vec<_>>().join(separator)
}

fn describe(status: &ScheduleStatus) -> String {
    let facts = [
        ("schedule", status.name.clone()),
        ("saga", status.saga.clone()),
        ("tenant", status.tenant.clone()),
        ("times", status.cron.as_ref().map(ToString::to_string).unwrap_or_default()),
        ("missed times", status.missed.to_string()),
        ("overlap", status.overlap.to_string()),
        ("state", quoted(&status.in_words())),
        ("open run", status.open_run.map(|run| run.to_string()).unwrap_or_default()),
        ("last skipped", status.skipped.clone().unwrap_or_default()),
        ("next", next_times(status, &format!("\n{:14}", ""))),
    ];
    facts.iter().filter(|(_, value)| !value.is_empty()).map(|(name, value)| format!("{name:<14}{value}\n")).collect()
}
