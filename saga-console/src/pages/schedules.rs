//! Schedules with their next times. Decides that a person sees the number of a backfill's times before it starts.

use crate::components::{self, FormError, LINES};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::fields::{Fields, part};
use crate::layout;
use axum::Extension;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use saga_core::operator::OperatorAction;
use saga_core::schedule::ScheduleAction;
use saga_core::{ClientError, ScheduleStatus};

/// The name is in the query: a path cannot have every name, such as `..`.
fn link(context: &RequestContext, name: &str) -> String {
    context.to(format!("/schedules/one?name={}", part(name)))
}

/// A name in the query, with the spaces around it.
fn named<'a>(context: &'a RequestContext, field: &str) -> &'a str {
    context.query.filled().find(|(name, _)| *name == field).map_or("", |(_, text)| text)
}

pub(crate) async fn list(Extension(context): Extension<RequestContext>) -> Result<Markup, PageError> {
    let mut schedules = context.operator.schedules(named(&context, "after"), LINES + 1).await?;
    let has_more = schedules.len() > LINES as usize;
    schedules.truncate(LINES as usize);
    let content = html! {
        div.title { h1 { "Schedules" } p { "Runs that start by the calendar. Times are in the zone of their schedule." } }
        section #schedules data-live {
            @if schedules.is_empty() {
                p.empty { "There is no schedule. A program declares one with " code { "client.schedule(..)" } "." }
            } @else {
                table.lines {
                    thead { tr { th { "Schedule" } th { "Saga" } th { "Times" } th { "Next" } th { "State" } } }
                    tbody { @for schedule in &schedules {
                        tr data-row {
                            td.what { a href=(link(&context, &schedule.name)) { (schedule.name) } }
                            td data-label="Saga" { (schedule.saga) }
                            td data-label="Times" { @if let Some(cron) = &schedule.cron { code { (cron) } } }
                            td data-label="Next" { (next(schedule)) }
                            td data-label="State" { (schedule.in_words()) }
                        }
                    } }
                }
            }
            @if let Some(last) = schedules.last().filter(|_| has_more) {
                nav.turn aria-label="Further pages" { a rel="next" href={ (context.to("/schedules?after=")) (part(&last.name)) } { "Next" } }
            }
        }
    };
    Ok(layout::page(&context, "Schedules", &content))
}

fn next(schedule: &ScheduleStatus) -> Markup {
    html! { div { @for time in &schedule.next { div { (time.to_string().replacen('T', "\u{a0}", 1)) } } } }
}

async fn schedule(context: &RequestContext) -> Result<ScheduleStatus, PageError> {
    match context.operator.schedule(named(context, "name")).await {
        Err(ClientError::Schedule { .. }) => Err(PageError::missing("schedule")),
        found => Ok(found?),
    }
}

pub(crate) async fn show(Extension(context): Extension<RequestContext>) -> Result<Response, PageError> {
    Ok(page(&context, &schedule(&context).await?, None))
}

fn page(context: &RequestContext, schedule: &ScheduleStatus, form_error: Option<FormError>) -> Response {
    let typed = form_error.as_ref().map(|error| error.typed.clone()).unwrap_or_default();
    let form = |name: &str, like: ScheduleAction, title: &str, hint: &str, fields: Markup| {
        let is_open = typed.get("action") == Some(name);
        html! {
            details.offer open[is_open] {
                summary { b { (title) } small { (hint) } }
                @if let Some(why) = context.forbidden(&OperatorAction::ChangeSchedule { name: schedule.name.clone(), change: like }) { p { small { (why) } } } @else {
                    form method="post" action=(link(context, &schedule.name)) {
                        (components::once()) (fields) (components::why("Reason", true, typed.get("why").filter(|_| is_open)))
                        button type="submit" name="action" value=(name) { (title) }
                    }
                }
            }
        }
    };
    let period = html! {
        (components::field(&typed, "from", "From, such as 2026-03-01")) (components::field(&typed, "to", "To, inclusive"))
        @if let Some(times) = typed.get("times") { (components::confirm(times)) }
    };
    let any_backfill = ScheduleAction::Backfill { from: saga_core::Timestamp(0), to: saga_core::Timestamp(0) };
    let content = html! {
        div.title { h1 { (schedule.name) } p { (schedule.in_words()) } }
        (components::form_error(form_error.as_ref()))
        (facts(context, schedule))
        section {
            h2 { "Actions" }
            @if schedule.paused.is_some() {
                (form("resume", ScheduleAction::Resume, "Resume", "The times of the pause get no runs, unless you backfill them.", html! {}))
            } @else {
                (form("pause", ScheduleAction::Pause, "Pause", "Runs that have started go on.", html! {}))
            }
            (form("run", ScheduleAction::RunNow, "Run now", "Starts one run for the present time.", html! {}))
            (form("backfill", any_backfill, "Backfill", "Starts a run for each past time in a period that has none.", period))
            (form("delete", ScheduleAction::Delete, "Delete", "A program that declares it brings it back.", components::confirm("delete")))
        }
    };
    (form_error.map(|error| error.status).unwrap_or_default(), layout::page(context, &schedule.name, &content))
        .into_response()
}

fn facts(context: &RequestContext, schedule: &ScheduleStatus) -> Markup {
    let runs = context.to(format!("/runs?state=all&text={}", part(&format!("{}@", schedule.name))));
    html! {
        dl.facts {
            dt { "Saga" } dd { (schedule.saga) ", " a href=(runs) { "the runs of this schedule" } }
            @if !schedule.tenant.is_empty() { dt { "Tenant" } dd { (schedule.tenant) } }
            @if let Some(cron) = &schedule.cron { dt { "Times" } dd { code { (cron) } } }
            dt { "Missed times" } dd { (schedule.missed) }
            dt { "Overlap" } dd { (schedule.overlap) }
            @if let Some(run) = schedule.open_run { dt { "Open run" } dd { a href={ (context.to("/runs/")) (run) } { (run) } } }
            @if let Some(skipped) = &schedule.skipped { dt { "Last skipped" } dd { (skipped) } }
            dt { "Next" } dd { (next(schedule)) }
        }
    }
}

pub(crate) async fn change(Extension(context): Extension<RequestContext>, form: Fields) -> Result<Response, PageError> {
    let (operator, schedule, why) = (&context.operator, schedule(&context).await?, form.written("why"));
    let again = |error: FormError| Ok(page(&context, &schedule, Some(error)));
    let action = match form.get("action") {
        Some("pause") => Ok(ScheduleAction::Pause),
        Some("resume") => Ok(ScheduleAction::Resume),
        Some("run") => Ok(ScheduleAction::RunNow),
        Some("delete") => Ok(ScheduleAction::Delete),
        Some("backfill") => schedule.backfill(&form.written("from"), &form.written("to")),
        _ => Err("choose an action".to_owned()),
    };
    let action = match action {
        Ok(action) => action,
        Err(why) => return again(FormError::unready(format!("Nothing was done: {why}."), form)),
    };
    let plan = operator.plan(OperatorAction::ChangeSchedule { name: schedule.name.clone(), change: action }).await?;
    match (action, plan.check(&why).map(|()| plan.details.schedule_times.to_string())) {
        (ScheduleAction::Delete, Ok(_)) if !components::is_confirmed(&form, "delete") => {
            return again(FormError::unconfirmed("delete", form));
        }
        (ScheduleAction::Backfill { .. }, Ok(times)) if !components::is_confirmed(&form, &times) => {
            let words = format!("The period has {times} times. Type this number to start those that have no run.");
            return again(FormError::unready(words, form.with("times", Some(&times))));
        }
        _ => {}
    }
    if let Err(refusal) = operator.apply(&plan, &why).await? {
        return again(FormError::refused(&context, &refusal, form));
    }
    let to = if action == ScheduleAction::Delete { context.to("/schedules") } else { link(&context, &schedule.name) };
    Ok(Redirect::to(&to).into_response())
}
