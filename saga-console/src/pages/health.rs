//! The health page: warnings, workers, quarantined runs, and the form that purges old runs.

use super::{causes, reviews, runbooks, runs};
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::display;
use crate::error::PageResult;
use crate::fields::Fields;
use crate::query::Query;
use maud::{Html, html};
use saga_core::journal::QUARANTINE_REVIEW;
use saga_core::operator::{ActionOutcome, OperatorAction};
use saga_core::store::limits::LONGEST_BATCH;
use saga_operator::text::{duration, key_policy};
use std::time::Duration;

/// The maximum number of runs that one purge removes. The operator API sets this limit.
const MAX_PURGED: u64 = LONGEST_BATCH as u64;

pub(crate) async fn show(context: RequestContext) -> PageResult {
    page(&context, None).await
}

async fn page(context: &RequestContext, form_error: Option<FormError>) -> PageResult {
    let (overview, counts) = context.operator.bounded_overview().await?;
    let mut query = Query::new(&context.query).allow(&["removed"]);
    let pagination = query.pagination(|run| Some(run.to_owned()));
    let operator = &context.operator;
    let by_cursor = |run: String, limit| async move { operator.quarantined_after(&run, limit).await };
    let mut quarantined = query.finish(pagination)?.fetch(by_cursor, |page| operator.quarantined(page)).await?;
    let page_links = components::paginate(context, &mut quarantined, |run| run.run.clone());
    let definitions = context.operator.definitions().await?;
    let warnings = context.operator.warnings().await?;
    let has_amounts = !context.operator.sagas_with_amounts().await?.is_empty();
    let failing = operator.failing_runs(None, None).await?;
    let retrying = failing.retrying.len() as u64;
    let mut lasting = failing.causes;
    lasting.retain(|cause| cause.is_lasting(overview.now));
    let keys =
        operator.key_policy().await.map_or_else(|error| format!("The key policy is unknown: {error}."), key_policy);
    let health = &overview.health;
    let now = overview.now;
    let mut without_worker = Vec::new();
    for (row, _) in &definitions {
        let has_worker = || overview.workers.iter().any(|worker| worker.definitions.contains(&row.definition));
        if row.open > 0 && !has_worker() {
            without_worker.push(row);
        }
    }
    let figure = |label: &str, number: u64, is_bad: bool, description: &str| {
        html! {
            div.figure.bad[is_bad] { b { (number) } span { (label) } small { (description) } }
        }
    };
    let content = html! {
        div.title {
            h1 { "Health" }
            p { "The store's time is " (display::time(now)) "." }
            nav.more-links aria-label="More figures" {
                a href=(context.url("/failures")) data-zone { "Failures over time" }
                @if has_amounts { a href=(context.url("/amounts")) { "Amounts" } }
                (runbooks::QUARANTINE.link(context))
            }
        }
        (components::form_error(form_error.as_ref()))
        @if let Some(removed) = context.query.number("removed") {
            p.notice.good role="status" {
                (removed) @if removed == 1 { " run was removed." } @else { " runs were removed." }
                @if removed >= MAX_PURGED { " There may be more: repeat this to remove them." }
            }
        }
        section #warnings data-live { @for warning in &warnings { p.notice.bad role="alert" { (display::message(warning)) } } }
        section #figures data-live {
            div.figures {
                (figure("workers", health.workers, health.workers == 0, "alive and claiming runs"))
                (figure("without a worker", health.without_worker, health.without_worker > 0, "open runs whose saga no worker has registered"))
                (figure("quarantined", health.quarantined, health.quarantined > 0, "runs that no worker can continue"))
                (figure("retrying", retrying, !lasting.is_empty(), "runs with a failing step"))
                (figure("reviews", health.open_reviews, false, "open, waiting for a person"))
                (figure("due", health.due, health.due > 0 && health.workers == 0, "runs waiting for a free worker"))
            }
            nav.counts aria-label="States" { @for &(state, _) in &counts {
                @let count = display::run_count(&counts, |other| other == state);
                a href={ (context.url("/runs")) "?state=" (state.name()) } { (display::state(state)) " " b { (count) } }
            } }
        }
        section #causes data-live { @if !lasting.is_empty() {
            h2 { "Steps that keep failing" } (causes::table(context, &lasting, None, now))
        } }
        @if let Some(oldest) = &overview.oldest {
            section #oldest data-live { h2 { "The oldest review" } (reviews::list_table(context, std::slice::from_ref(oldest), false, now).await?) }
        }
        section #missing data-live { @if !without_worker.is_empty() {
            h2 { "Runs without a worker" }
            table.lines {
                thead { tr { th { "Saga" } th { "Open runs" } th { "Definition" } } }
                tbody { @for row in without_worker { tr {
                    td {
                        a href=(runs::saga_url(context, &row.definition.saga, row.definition.version)) { (row.definition.saga) " v" (row.definition.version) }
                    }
                    td.number data-label="Open runs" { (row.open) }
                    td data-label="Definition" { code { (row.definition.fingerprint) } }
                } } }
            }
        } }
        section #quarantine data-live { @if !quarantined.is_empty() {
            h2 { "Quarantined runs" }
            table.lines {
                thead { tr { th { "Since" } th { "Run" } th { "Reason" } th { "Cause" } th { "Owner" } } }
                tbody { @for run in &quarantined { tr data-row {
                    td.age data-label="Since" { @if let Some(since) = run.since { (display::ago(since, now)) } }
                    td.what {
                        @if run.since.is_some() {
                            a href=(context.url(format_args!("/runs/{}/reviews/{QUARANTINE_REVIEW}", run.run))) { code { (run.run) } }
                        }
                        @else { code { (run.run) } }
                    }
                    td { (display::reason(run.reason)) }
                    td.long title=(run.cause) { span.two-lines { (display::message(&run.cause)) } }
                    td data-label="Owner" { (run.owner) }
                } } }
            }
            (page_links)
        } }
        section #workers data-live {
            h2 { "Workers" }
            @if overview.workers.is_empty() { p.notice.bad { "No worker is running, so no run makes progress." } }
            @else { table.lines {
                thead { tr { th { "Worker" } th { "Sagas" } th title="Without a heartbeat in this time, the worker counts as stopped" { "Heartbeat due in" } th title="The longest time that a due run waited until this worker claimed it" { "Longest wait" } th title="From workers that did not renew their lease in time" { "Runs taken over" } } }
                tbody { @for worker in &overview.workers { tr {
                    td { code.break { (worker.worker.0) } }
                    td.wrap data-label="Sagas" { @for (index, definition) in worker.definitions.iter().enumerate() {
                        @if index > 0 { ", " } (definition.saga) " v" (definition.version)
                    } }
                    td data-label="Heartbeat due in" { (duration(worker.until.since(now))) }
                    td data-label="Longest wait" { (duration(worker.claims.waited)) }
                    td.number data-label="Runs taken over" { (worker.claims.taken_over) }
                } } }
            } }
        }
        section #purge { (purge_form(context, &keys, form_error.as_ref())) }
    };
    Ok(components::form_page(context, "Health", &content, form_error))
}

/// Renders the form that removes old runs.
fn purge_form(context: &RequestContext, keys: &str, form_error: Option<&FormError>) -> Html {
    let submitted = |name: &str| form_error.and_then(|form_error| form_error.submitted.get(name));
    if let Some(reason) = context.forbidden(&OperatorAction::Purge { ended_for: Duration::MAX }) {
        return components::disabled_action("Remove old runs", &reason);
    }
    html! {
        details.offer open[form_error.is_some()] {
            summary { b { "Remove old runs" } small { "Permanently removes ended runs with their journals. Audit records are kept." } }
            form method="post" action=(context.url("/purge")) {
                (components::form_key())
                p { (keys) " To change that, use " code { "saga store keys" } "." }
                label {
                    span { "Ended more than this many days ago" }
                    input type="number" name="days" min="0" required value=(submitted("days").unwrap_or("90"));
                }
                (components::reason_field("Reason", true, submitted("why")))
                (components::confirmation_field("remove"))
                button.danger type="submit" { "Remove up to " (MAX_PURGED) " runs" }
            }
        }
    }
}

pub(crate) async fn purge(context: RequestContext, form: Fields) -> PageResult {
    let days = form.number("days");
    let action =
        OperatorAction::Purge { ended_for: Duration::from_secs(days.unwrap_or(u64::MAX).saturating_mul(86_400)) };
    if days.is_none() && context.forbidden(&action).is_none() {
        return page(&context, Some(FormError::invalid("Nothing was done: enter the number of days.", form))).await;
    }
    match components::submit(&context, &action, Some("remove"), &form).await? {
        Ok(ActionOutcome::Removed { runs, .. }) => {
            Ok(components::redirect(&context.url(format_args!("/health?removed={}", runs.len()))))
        }
        other => page(&context, other.err()).await,
    }
}
