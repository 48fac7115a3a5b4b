//! `saga schedule ..`

use super::{Intent, Nothing, answered, dry_run, more};
use crate::arguments::{Arguments, OfSchedule, ScheduleCommand};
use crate::connect::operator;
use crate::exit::Exit;
use crate::screen::Screen;
use crate::words::{line, quoted};
use saga_core::ScheduleStatus;
use saga_core::operator::Operator;
use saga_core::schedule::ScheduleAction;

pub(super) async fn perform(arguments: &Arguments, command: &ScheduleCommand, screen: Screen) -> Result<(), Exit> {
    let operator = operator(arguments, false).await?;
    let (schedule, action) = match command {
        ScheduleCommand::List { limit, after } => return list(&operator, after, *limit, screen).await,
        ScheduleCommand::Show { name } => {
            let status = operator.schedule(name).await?;
            return screen.one(&status, || facts(&status));
        }
        ScheduleCommand::Pause(schedule) => (schedule, ScheduleAction::Pause),
        ScheduleCommand::Resume(schedule) => (schedule, ScheduleAction::Resume),
        ScheduleCommand::RunNow(schedule) => (schedule, ScheduleAction::RunNow),
        ScheduleCommand::Delete(schedule) => (schedule, ScheduleAction::Delete),
        ScheduleCommand::Backfill { schedule, from, to } => {
            (schedule, operator.schedule(&schedule.name).await?.backfill(from, to).map_err(Exit::Usage)?)
        }
    };
    let OfSchedule { name, reason } = schedule;
    let preview = operator.preview_schedule(name, action, &reason.why).await?;
    let (what, needs_a_yes) = match (action, &preview) {
        (ScheduleAction::Pause, _) => (format!("pause the schedule {name}"), false),
        (ScheduleAction::Resume, _) => (format!("resume the schedule {name}"), false),
        (ScheduleAction::RunNow, _) => (format!("start one run of the schedule {name}"), false),
        (ScheduleAction::Delete, _) => (format!("delete the schedule {name} and its backlog"), true),
        (_, Ok(times)) => {
            (format!("backfill {times} times of the schedule {name}, except those that have a run"), true)
        }
        (_, Err(_)) => (format!("backfill the schedule {name}"), true),
    };
    if screen.dry_run {
        return dry_run(screen, preview.err(), Intent::same(what), Nothing {}, String::new());
    }
    if needs_a_yes && preview.is_ok() {
        screen.confirm(&format!("This will {what}."))?;
    }
    answered(screen, &operator.change_schedule(name, action, &reason.why).await?)
}

async fn list(operator: &Operator, after: &str, limit: u32, screen: Screen) -> Result<(), Exit> {
    let rows = operator.schedules(after, limit).await?;
    screen.list(&rows, &["SCHEDULE", "SAGA", "TIMES", "NEXT", "STATE"], "there is no schedule", |row| {
        let cron = row.cron.as_ref().map(ToString::to_string).unwrap_or_default();
        vec![row.name.clone(), row.saga.clone(), cron, next(row, "\n"), screen.cell(&row.in_words(), 200)]
    })?;
    more(rows.len(), limit, rows.last().map(|last| format!("'{}'", line(&last.name, 200).replace('\'', r"'\''"))));
    Ok(())
}

fn next(status: &ScheduleStatus, between: &str) -> String {
    status.next.iter().map(ToString::to_string).collect::<Vec<_>>().join(between)
}

fn facts(status: &ScheduleStatus) -> String {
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
        ("next", next(status, &format!("\n{:14}", ""))),
    ];
    facts.iter().filter(|(_, value)| !value.is_empty()).map(|(name, value)| format!("{name:<14}{value}\n")).collect()
}
