//! The schedule pages. A backfill starts only after the user has confirmed the number of scheduled times in its period.

use crate::components::{self, FormError, PAGE_SIZE};
use crate::context::RequestContext;
use crate::error::{PageError, PageResult};
use crate::fields::{Fields, encode_segment};
use crate::layout;
use axum::response::Response;
use maud::{Markup, html};
use saga_core::operator::OperatorAction;
use saga_core::schedule::ScheduleAction;
use saga_core::{ClientError, ScheduleStatus};

/// Returns the URL of a schedule. The name is a query parameter, because a path cannot hold names such as `..`.
fn link(context: &RequestContext, name: &str) -> String {
    context.url(format!("/schedules/one?name={}", encode_segment(name)))
}

/// Returns a query parameter without trimming it, since a schedule's name can start or end with spaces.
fn raw_param<'a>(context: &'a RequestContext, field: &str) -> &'a str {
    context.query.filled().find(|(name, _)| *name == field).map_or("", |(_, text)| text)
}

pub(crate) async fn list(context: RequestContext) -> PageResult<Markup> {
    let mut schedules = context.operator.schedules(raw_param(&context, "after"), PAGE_SIZE + 1).await?;
    let has_more = schedules.len() > PAGE_SIZE as usize;
    schedules.truncate(PAGE_SIZE as usize);
    let content = html! {
        div.title { h1 { "Schedules" } p { "Schedules start runs at set times. Times are shown in each schedule's time zone." } }
        section #schedules data-live {
            @if schedules.is_empty() {
                p.empty { "There are no schedules. A program declares one with " code { "client.schedule(..)" } "." }
            } @else {
                table.lines {
                    thead { tr { th { "Schedule" } th { "Saga" } th { "Cron" } th { "Next" } th { "State" } } }
                    tbody { @for schedule in &schedules {
                        tr data-row {
                            td.what { a href=(link(&context, &schedule.name)) { (schedule.name) } }
                            td data-label="Saga" { (schedule.saga) }
                            td data-label="Cron" { @if let Some(cron) = &schedule.cron { code { (cron) } } }
                            td data-label="Next" { (next(schedule)) }
                            td data-label="State" { (schedule.in_words()) }
                        }
                    } }
                }
            }
            @if let Some(last) = schedules.last().filter(|_| has_more) {
                nav.pagination aria-label="Pagination" { a rel="next" href={ (context.url("/schedules?after=")) (encode_segment(&last.name)) } { "Next" } }
            }
        }
    };
    Ok(layout::page(&context, "Schedules", &content))
}

fn next(schedule: &ScheduleStatus) -> Markup {
    html! { div { @for time in &schedule.next { div { (time.to_string().replacen('T', "\u{a0}", 1)) } } } }
}

async fn schedule(context: &RequestContext) -> PageResult<ScheduleStatus> {
    match context.operator.schedule(raw_param(context, "name")).await {
        Err(ClientError::Schedule { .. }) => Err(PageError::not_found("schedule")),
        found => Ok(found?),
    }
}

pub(crate) async fn show(context: RequestContext) -> PageResult {
    Ok(page(&context, &schedule(&context).await?, None))
}

fn page(context: &RequestContext, schedule: &ScheduleStatus, form_error: Option<FormError>) -> Response {
    let submitted = form_error.as_ref().map(|error| error.submitted.clone()).unwrap_or_default();
    let form = |name: &str, sample: ScheduleAction, title: &str, hint: &str, fields: Markup| {
        let is_open = submitted.get("action") == Some(name);
        html! {
            details.offer open[is_open] {
                summary { b { (title) } small { (hint) } }
                @if let Some(refusal) = context.forbidden(&OperatorAction::ChangeSchedule { name: schedule.name.clone(), change: sample }) { p { small { (refusal) } } } @else {
                    form method="post" action=(link(context, &schedule.name)) {
                        (components::form_key()) (fields) (components::reason_field("Reason", true, submitted.get("why").filter(|_| is_open)))
                        button type="submit" name="action" value=(name) { (title) }
                    }
                }
            }
        }
    };
    let period = html! {
        (components::text_field(&submitted, "from", "From, such as 2026-03-01")) (components::text_field(&submitted, "to", "To, inclusive"))
        @if let Some(times) = submitted.get("times") { (components::confirmation_field(times)) }
    };
    let any_backfill = ScheduleAction::Backfill { from: saga_core::Timestamp(0), to: saga_core::Timestamp(0) };
    let content = html! {
        div.title { h1 { (schedule.name) } p { (schedule.in_words()) } }
        (components::form_error(form_error.as_ref()))
        (facts(context, schedule))
        section {
            h2 { "Actions" }
            @if schedule.paused.is_some() {
                (form("resume", ScheduleAction::Resume, "Resume", "Runs missed during the pause do not start unless you backfill them.", html! {}))
            } @else {
                (form("pause", ScheduleAction::Pause, "Pause", "Runs that have already started continue.", html! {}))
            }
            (form("run", ScheduleAction::RunNow, "Run now", "Starts one run for the current time.", html! {}))
            (form("backfill", any_backfill, "Backfill", "Starts the missing runs for a past period.", period))
            (form("delete", ScheduleAction::Delete, "Delete", "Removes the schedule and its overdue runs. It is recreated when a program declares it again.", components::confirmation_field("delete")))
        }
    };
    components::form_page(context, &schedule.name, &content, form_error)
}

fn facts(context: &RequestContext, schedule: &ScheduleStatus) -> Markup {
    let runs = context.url(format!("/runs?state=all&text={}", encode_segment(&format!("{}@", schedule.name))));
    html! {
        dl.facts {
            dt { "Saga" } dd { (schedule.saga) ", " a href=(runs) { "the runs of this schedule" } }
            @if !schedule.tenant.is_empty() { dt { "Tenant" } dd { (schedule.tenant) } }
            @if let Some(cron) = &schedule.cron { dt { "Cron" } dd { code { (cron) } } }
            dt { "Missed starts" } dd { (schedule.missed) }
            dt { "If a run is still open" } dd { (schedule.overlap) }
            @if let Some(run) = schedule.open_run { dt { "Open run" } dd { a href={ (context.url("/runs/")) (run) } { (run) } } }
            @if let Some(skipped) = &schedule.skipped { dt { "Last skipped" } dd { (skipped) } }
            dt { "Next" } dd { (next(schedule)) }
        }
    }
}

pub(crate) async fn change(context: RequestContext, form: Fields) -> PageResult {
    let (operator, schedule, reason) = (&context.operator, schedule(&context).await?, form.text("why"));
    let reject = |error: FormError| Ok(page(&context, &schedule, Some(error)));
    let action = match form.get("action") {
        Some("pause") => Ok(ScheduleAction::Pause),
        Some("resume") => Ok(ScheduleAction::Resume),
        Some("run") => Ok(ScheduleAction::RunNow),
        Some("delete") => Ok(ScheduleAction::Delete),
        Some("backfill") => schedule.backfill(&form.text("from"), &form.text("to")),
        _ => Err("choose an action".to_owned()),
    };
    let action = match action {
        Ok(action) => action,
        Err(problem) => return reject(FormError::invalid(format!("Nothing was done: {problem}."), form)),
    };
    let plan = operator.plan(OperatorAction::ChangeSchedule { name: schedule.name.clone(), change: action }).await?;
    match (action, plan.check(&reason).map(|()| plan.details.schedule_times.to_string())) {
        (ScheduleAction::Delete, Ok(_)) if !components::is_confirmed(&form, "delete") => {
            return reject(FormError::unconfirmed("delete", form));
        }
        (ScheduleAction::Backfill { .. }, Ok(times)) if !components::is_confirmed(&form, &times) => {
            let message =
                format!("The period has {times} scheduled times. Type this number to start the runs that are missing.");
            return reject(FormError::invalid(message, form.with("times", Some(&times))));
        }
        _ => {}
    }
    if let Err(refusal) = operator.apply(&plan, &reason).await? {
        return reject(FormError::refused(&context, &refusal, form));
    }
    let to = if action == ScheduleAction::Delete { context.url("/schedules") } else { link(&context, &schedule.name) };
    Ok(components::redirect(&to))
}
