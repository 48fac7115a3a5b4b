//! The health of the store and its workers at a glance. Decides which numbers are a reason to worry.

use super::{reviews, runs};
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::fields::Fields;
use crate::query::Query;
use crate::{display, layout};
use axum::Extension;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use saga_core::journal::QUARANTINE_REVIEW;
use saga_core::operator::{ActionOutcome, OperatorAction};
use saga_operator::text::duration;
use std::collections::BTreeMap;
use std::time::Duration;

/// The most runs that one press removes: the operator API's own limit.
const MOST: u64 = 1_000;

pub(crate) async fn show(Extension(context): Extension<RequestContext>) -> Result<Response, PageError> {
    page(&context, None).await
}

async fn page(context: &RequestContext, form_error: Option<FormError>) -> Result<Response, PageError> {
    let overview = context.operator.overview().await?;
    let mut query = Query::of(&context.query).beside(&["removed"]);
    let part = query.part(|run| Some(run.to_owned()));
    let operator = &context.operator;
    let behind = |run: String, limit| async move { operator.quarantined_after(&run, limit).await };
    let mut aside = query.done(part)?.read(behind, |page| operator.quarantined(page)).await?;
    let turn = components::turn(context, &mut aside, |run| run.run.clone());
    let known = context.operator.definitions().await?;
    let warnings = context.operator.warnings().await?;
    let has_amounts = !context.operator.sagas_with_amounts().await?.is_empty();
    let (health, now) = (&overview.health, overview.now);
    let missing = known.iter().map(|(row, _)| row).filter(|row| {
        row.open > 0 && !overview.workers.iter().any(|worker| worker.definitions.contains(&row.definition))
    });
    let missing: Vec<_> = missing.collect();
    let figure = |label: &str, number: u64, is_bad: bool, what: &str| {
        html! {
            div.figure.bad[is_bad] { b { (number) } span { (label) } small { (what) } }
        }
    };
    let page = layout::page(
        context,
        "Health",
        &html! {
            div.title {
                h1 { "Health" }
                p { "The store's clock says " (display::time(now)) "." }
                nav.aside aria-label="More figures" {
                    a href=(context.to("/failures")) data-zone { "Failures over time" }
                    @if has_amounts { a href=(context.to("/amounts")) { "Amounts" } }
                }
            }
            (components::form_error(form_error.as_ref()))
            @if let Some(removed) = context.query.number("removed") {
                p.notice.good role="status" {
                    (removed) @if removed == 1 { " run was removed." } @else { " runs were removed." }
                    @if removed >= MOST { " There may be more: repeat this to remove them." }
                }
            }
            section #warnings data-live { @for warning in &warnings { p.notice.bad role="alert" { (warning) } } }
            section #figures data-live {
                div.figures {
                    (figure("workers", health.workers, health.workers == 0, "running, and taking up runs"))
                    (figure("without a worker", health.without_worker, health.without_worker > 0, "open runs whose code no worker has"))
                    (figure("quarantined", health.quarantined, health.quarantined > 0, "runs that no worker can go on with"))
                    (figure("reviews", health.open_reviews, false, "open: they wait for a person"))
                    (figure("due", health.due, health.due > 0 && health.workers == 0, "runs that wait for a free worker"))
                }
                nav.counts aria-label="States" { @for (state, count) in &health.runs {
                    a href={ (context.to("/runs")) "?state=" (state.name()) } .none[*count == 0] { (display::state(*state)) " " b { (count) } }
                } }
            }
            @if let Some(oldest) = &overview.oldest {
                section #oldest data-live { h2 { "The oldest review" } (reviews::table(context, std::slice::from_ref(oldest), &BTreeMap::new(), now)) }
            }
            section #missing data-live { @if !missing.is_empty() {
                h2 { "Runs without a worker" }
                table.lines {
                    thead { tr { th { "Saga" } th { "Open runs" } th { "Definition" } } }
                    tbody { @for row in missing { tr {
                        td {
                            a href=(runs::of_saga(context, &row.definition.saga, row.definition.version)) { (row.definition.saga) " v" (row.definition.version) }
                        }
                        td.number data-label="Open runs" { (row.open) }
                        td data-label="Definition" { code { (row.definition.fingerprint) } }
                    } } }
                }
            } }
            section #aside data-live { @if !aside.is_empty() {
                h2 { "Quarantined runs" }
                table.lines {
                    thead { tr { th { "Since" } th { "Run" } th { "Reason" } th { "Cause" } th { "Owner" } } }
                    tbody { @for run in &aside { tr data-row {
                        td.age data-label="Since" { @if let Some(since) = run.since { (display::age(since, now)) } }
                        td.what {
                            @if run.since.is_some() {
                                a href=(context.to(format_args!("/runs/{}/questions/{QUARANTINE_REVIEW}", run.run))) { code { (run.run) } }
                            }
                            @else { code { (run.run) } }
                        }
                        td { (display::reason(run.reason)) }
                        td.long title=(run.cause) { (run.cause) }
                        td data-label="Owner" { (run.owner) }
                    } } }
                }
                (turn)
            } }
            section #workers data-live {
                h2 { "Workers" }
                @if overview.workers.is_empty() { p.notice.bad { "No worker is running, so no run moves." } }
                @else { table.lines {
                    thead { tr { th { "Worker" } th { "Sagas" } th title="Otherwise it counts as stopped" { "Must report within" } th title="Of a due run, until this worker took it" { "Longest wait" } th title="From workers that did not renew their lease in time" { "Runs taken over" } } }
                    tbody { @for worker in &overview.workers { tr {
                        td { code.break { (worker.worker.0) } }
                        td data-label="Sagas" { @for (index, definition) in worker.definitions.iter().enumerate() {
                            @if index > 0 { ", " } (definition.saga) " v" (definition.version)
                        } }
                        td data-label="Must report within"
        { (duration(worker.until.since(now))) }
                        td data-label="Longest wait" { (duration(worker.claims.waited)) }
                        td.number data-label="Runs taken over" { (worker.claims.taken_over) }
                    } } }
                } }
            }
            section #cleaning { (cleaning(context, form_error.as_ref())) }
        },
    );
    Ok((form_error.map(|form_error| form_error.status).unwrap_or_default(), page).into_response())
}

/// Removes runs that ended long ago.
fn cleaning(context: &RequestContext, form_error: Option<&FormError>) -> Markup {
    let typed = |name: &str| form_error.and_then(|form_error| form_error.typed.get(name));
    if let Some(why) = context.forbidden(&OperatorAction::Purge { ended_for: Duration::MAX }) {
        return html! { div.offer.off aria-disabled="true" { b { "Remove runs that ended long ago" } small { (why) } } };
    }
    html! {
        details.offer open[form_error.is_some()] {
            summary { b { "Remove runs that ended long ago" } small { "With their journals and keys, for good. The audit records stay." } }
            form method="post" action=(context.to("/purge")) {
                (components::once())
                label {
                    span { "Ended more than this many days ago" }
                    input type="number" name="days" min="0" required value=(typed("days").unwrap_or("90"));
                }
                (components::why("Reason", true, typed("why")))
                (components::confirm("remove"))
                button.grave type="submit" { "Remove up to " (MOST) " runs" }
            }
        }
    }
}

pub(crate) async fn purge(Extension(context): Extension<RequestContext>, form: Fields) -> Result<Response, PageError> {
    let days = form.number("days");
    let action =
        OperatorAction::Purge { ended_for: Duration::from_secs(days.unwrap_or(u64::MAX).saturating_mul(86_400)) };
    if days.is_none() && context.forbidden(&action).is_none() {
        return page(&context, Some(FormError::unready("Nothing was done: enter the number of days.", form))).await;
    }
    match components::submit(&context, &action, Some("remove"), &form).await? {
        Ok(ActionOutcome::Removed { runs, .. }) => {
            Ok(Redirect::to(&context.to(format_args!("/health?removed={}", runs.len()))).into_response())
        }
        other => page(&context, other.err()).await,
    }
}
