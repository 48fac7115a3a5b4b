//! The schedule pages. A backfill starts only after the user has confirmed the number of scheduled times in its period.

use super::runbooks;
use crate::components::{self, FormError, PAGE_SIZE};
use crate::context::RequestContext;
use crate::display;
use crate::error::{PageError, PageResult};
use crate::fields::{Fields, encode_segment};
use crate::layout;
use maud::{Html, html};
use saga_core::operator::{ActionOutcome, OperatorAction};
use saga_core::schedule::ScheduleAction;
use saga_core::{ClientError, ScheduleStatus, Timestamp};
use saga_operator::{HoldUp, RequestedRun, ScheduleView, text};

/// Returns the URL of a schedule. The name is a query parameter, because a path cannot hold names such as `..`.
fn link(context: &RequestContext, name: &str) -> String {
    context.url(format!("/schedules/one?name={}", encode_segment(name)))
}

/// Returns a query parameter without trimming it, since a schedule's name can start or end with spaces.
fn raw_param<'a>(context: &'a RequestContext, field: &str) -> &'a str {
    context.query.filled().find(|(name, _)| *name == field).map_or("", |(_, text)| text)
}

pub(crate) async fn list(context: RequestContext) -> PageResult<Html> {
    let mut schedules = context.operator.schedules(raw_param(&context, "after"), PAGE_SIZE + 1).await?;
    let has_more = schedules.len() > PAGE_SIZE as usize;
    schedules.truncate(PAGE_SIZE as usize);
    let next_page_after = if has_more { schedules.last() } else { None };
    let mut views = Vec::new();
    for schedule in &schedules {
        views.push(context.operator.schedule_view(schedule.clone()).await?);
    }
    let content = html! {
        div.title { h1 { "Schedules" } p { "Schedules start runs at set times. Times are shown in each schedule's time zone." } (runbooks::SCHEDULE.link(&context)) }
        section #schedules data-live {
            @if schedules.is_empty() {
                p.empty { "There are no schedules. A program declares one with " code { "client.schedule(..)" } "." }
            } @else {
                table.lines {
                    thead { tr { th { "Schedule" } th { "Saga" } th { "When" } th { "Next" } th { "State" } } }
                    tbody { @for view in &views {
                        @let schedule = &view.status;
                        tr data-row {
                            td.what { a href=(link(&context, &schedule.name)) { (schedule.name) } }
                            td data-label="Saga" { (schedule.saga) }
                            td.wrap data-label="When" { (times(schedule)) }
                            td data-label="Next" { (next(schedule)) }
                            td.wrap data-label="State" { (state(&context, view)) }
                        }
                    } }
                }
            }
            @if let Some(last) = next_page_after {
                nav.pagination aria-label="Pagination" { a rel="next" href={ (context.url("/schedules?after=")) (encode_segment(&last.name)) } { "Next" } }
            }
        }
    };
    Ok(layout::page(&context, "Schedules", &content))
}

fn times(schedule: &ScheduleStatus) -> Html {
    html! { @if let Some(cron) = &schedule.cron { (cron.in_words()) br; small { code { (cron) } } } }
}

fn state(context: &RequestContext, view: &ScheduleView) -> Html {
    let Some(held_up) = &view.held_up else { return html! { (view) } };
    html! {
        @if held_up.needs_attention { span.state.review { "blocked" } " " }
        (cause(context, held_up)) @if let Some(overdue) = view.status.overdue_in_words() { "; " (overdue) }
    }
}

fn cause(context: &RequestContext, held_up: &HoldUp) -> Html {
    let Some(run) = held_up.run else { return html! { (held_up) } };
    html! { "held up by " a href=(context.run_url(run)) { "run " (run) } ", which " (display::message(&held_up.reason)) }
}

/// Renders the state of the run that the user has just requested with "Run now", if any.
async fn requested_run(context: &RequestContext, schedule: &ScheduleStatus) -> PageResult<Html> {
    let Some(at) = context.query.get("requested").and_then(|at| at.parse().ok()) else { return Ok(html! {}) };
    Ok(match context.operator.requested_run(schedule, Timestamp(at)).await? {
        RequestedRun::Started(run) => {
            html! { p.notice.good role="status" { a href=(context.run_url(run)) { "The run" } " has started." } }
        }
        RequestedRun::Queued(_) if schedule.backlog == 0 => html! {},
        RequestedRun::Queued(Some(held_up)) => {
            html! { p.notice.warn role="status" { "The run is queued, and " (cause(context, &held_up)) "." } }
        }
        RequestedRun::Queued(None) => {
            html! { p.notice role="status" { "The run is queued, and starts when a worker next polls." } }
        }
    })
}

fn next(schedule: &ScheduleStatus) -> Html {
    html! { div { @for time in &schedule.next { div { (time.to_string().replacen('T', "\u{a0}", 1)) } } } }
}

async fn schedule(context: &RequestContext) -> PageResult<ScheduleStatus> {
    match context.operator.schedule(raw_param(context, "name")).await {
        Err(ClientError::Schedule { .. }) => Err(PageError::not_found("schedule")),
        found => Ok(found?),
    }
}

pub(crate) async fn show(context: RequestContext) -> PageResult {
    page(&context, None).await
}

async fn page(context: &RequestContext, form_error: Option<FormError>) -> PageResult {
    // Plan before reading the schedule, so that a change in between makes the forms stale.
    let mut tokens = Vec::new();
    for change in [ScheduleAction::Pause, ScheduleAction::Resume, ScheduleAction::RunNow, ScheduleAction::Delete] {
        let name = raw_param(context, "name").to_owned();
        tokens.push((change, context.plan(OperatorAction::ChangeSchedule { name, change }).await?.token));
    }
    let schedule = &schedule(context).await?;
    let view = context.operator.schedule_view(schedule.clone()).await?;
    let requested = requested_run(context, schedule).await?;
    let submitted = form_error.as_ref().map(|error| error.submitted.clone()).unwrap_or_default();
    let form = |name: &str, sample: ScheduleAction, title: &str, hint: &str, fields: Html| {
        let is_open = submitted.get("action") == Some(name);
        let submitted_reason = if is_open { submitted.get("why") } else { None };
        html! {
            details.offer open[is_open] {
                summary { b { (title) } small { (hint) } }
                @if let Some(refusal) = context.forbidden(&OperatorAction::ChangeSchedule { name: schedule.name.clone(), change: sample }) { p { small { (refusal) } } } @else {
                    form method="post" action=(link(context, &schedule.name)) {
                        (components::form_key())
                        @if let Some((_, token)) = tokens.iter().find(|(change, _)| *change == sample) { (components::plan_field(token)) }
                        (fields)
                        (components::reason_field("Reason", true, submitted_reason))
                        button type="submit" name="action" value=(name) { (title) }
                    }
                }
            }
        }
    };
    let period = html! {
        (components::text_field(&submitted, "from", "From, such as 2026-03-01")) (components::text_field(&submitted, "to", "To, inclusive"))
        @if let Some(times) = submitted.get("times") {
            (components::plan_field(&submitted.text("plan"))) (components::confirmation_field(times))
        }
    };
    let any_backfill = ScheduleAction::Backfill { from: Timestamp(0), to: Timestamp(0) };
    let content = html! {
        div.title { h1 { (schedule.name) } (runbooks::SCHEDULE.link(context)) }
        (components::form_error(form_error.as_ref()))
        div #status data-live { (requested) p.why { (state(context, &view)) } (facts(context, schedule)) }
        section {
            h2 { "Actions" }
            @if schedule.paused.is_some() {
                (form("resume", ScheduleAction::Resume, "Resume", "Runs missed during the pause do not start unless you backfill them.", html! {}))
            } @else {
                (form("pause", ScheduleAction::Pause, "Pause", "Runs that have already started continue.", html! {}))
            }
            (form("run", ScheduleAction::RunNow, "Run now", "Queues one run for the current time, ahead of any overdue runs.", html! {}))
            (form("backfill", any_backfill, "Backfill", "Starts the missing runs for a past period.", period))
            (form("delete", ScheduleAction::Delete, "Delete", text::DELETE_SCHEDULE, components::confirmation_field("delete")))
        }
    };
    Ok(components::form_page(context, &schedule.name, &content, form_error))
}

fn facts(context: &RequestContext, schedule: &ScheduleStatus) -> Html {
    let runs = context.url(format!("/runs?state=all&text={}", encode_segment(&format!("{}@", schedule.name))));
    html! {
        dl.facts {
            dt { "Saga" } dd { (schedule.saga) ", " a href=(runs) { "the runs of this schedule" } }
            @if !schedule.tenant.is_empty() { dt { "Tenant" } dd { (schedule.tenant) } }
            @if schedule.cron.is_some() { dt { "When" } dd { (times(schedule)) } }
            dt { "Missed times" } dd { (text::missed(schedule.missed)) }
            dt { "Overlap" } dd { (text::overlap(schedule.overlap)) }
            @if let Some(run) = schedule.open_run { dt { "Open run" } dd { a href={ (context.url("/runs/")) (run) } { (run) } } }
            @if let Some(skipped) = &schedule.skipped { dt { "Last skipped" } dd { (skipped) } }
            dt { "Next" } dd { (next(schedule)) }
        }
    }
}

pub(crate) async fn change(context: RequestContext, form: Fields) -> PageResult {
    let operator = &context.operator;
    let schedule = schedule(&context).await?;
    let reason = form.text("why");
    let reject = |error: FormError| page(&context, Some(error));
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
        Err(problem) => return reject(FormError::invalid(format!("Nothing was done: {problem}."), form)).await,
    };
    let plan = operator.plan(OperatorAction::ChangeSchedule { name: schedule.name.clone(), change: action }).await?;
    let is_stale = form.get("plan").is_some_and(|shown| shown != plan.token);
    match (action, plan.check(&reason).map(|()| plan.details.schedule_times.to_string())) {
        (ScheduleAction::Delete, Ok(_)) if !components::is_confirmed(&form, "delete") => {
            return reject(FormError::unconfirmed("delete", form)).await;
        }
        (ScheduleAction::Backfill { .. }, Ok(times)) if is_stale || !components::is_confirmed(&form, &times) => {
            let message =
                format!("The period has {times} scheduled times. Type this number to start the runs that are missing.");
            let form = form.with("times", Some(&times)).with("plan", Some(&plan.token));
            return reject(FormError::invalid(message, form)).await;
        }
        _ => {}
    }
    let to = match (components::submit(&context, &plan.action, None, &form).await?, action) {
        (Err(refused), _) => return reject(refused).await,
        (Ok(_), ScheduleAction::Delete) => context.url("/schedules"),
        (Ok(ActionOutcome::Done { at }), ScheduleAction::RunNow) => {
            format!("{}&requested={}", link(&context, &schedule.name), at.0)
        }
        (Ok(_), _) => link(&context, &schedule.name),
    };
    Ok(components::redirect(&to))
}
