//! The sagas that workers have registered: their definitions, how many runs are open, and whether they are paused.
//! Decides nothing.

use super::{diagram, runs};
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::extractors::OfSaga;
use crate::fields::{Fields, part};
use crate::{display, layout};
use axum::Extension;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use saga_core::definition::StoredDefinition;
use saga_core::operator::{NewStart, OperatorAction};
use saga_core::store::PausedRow;
use saga_operator::text::step_contract;

pub(crate) async fn list(Extension(context): Extension<RequestContext>) -> Result<Markup, PageError> {
    let known = context.operator.definitions().await?;
    let around = context.operator.overview().await?;
    Ok(layout::page(
        &context,
        "Sagas",
        &html! {
            div.title { h1 { "Sagas" } p { "Every version that a worker has registered. Open one to start a run of it." } }
            section #sagas data-live {
                @if known.is_empty() { p.empty { "No worker has registered a saga yet." } }
                @else {
                    table.lines {
                        thead { tr { th { "Saga" } th { "Open runs" } th { "Workers" } th { "Owner" } th { "Definition" } th { "State" } } }
                        tbody { @for (row, blueprint) in &known {
                            @let definition = &row.definition;
                            @let workers = around.workers.iter().filter(|worker| worker.definitions.contains(definition)).count();
                            tr data-row {
                                td.what {
                                    a href=(link(&context, &definition.saga, definition.version)) { (definition.saga) " v" (definition.version) }
                                }
                                td.number data-label="Open runs" {
                                    a href=(runs::of_saga(&context, &definition.saga, definition.version)) { (row.open) }
                                }
                                td.number data-label="Workers" { (workers) }
                                td data-label="Owner" { (blueprint.as_ref().map_or("", |known| known.owner.as_str())) }
                                td data-label="Definition" { code { (definition.fingerprint) } }
                                td { (stands(paused(&around.paused, &definition.saga, definition.version), workers, row.open)) }
                            }
                        } }
                    }
                }
            }
        },
    ))
}

fn stands(paused: Option<&PausedRow>, workers: usize, open: u64) -> Markup {
    html! {
        @match paused {
            Some(paused) => span.state.waiting title=(paused.why) { "paused by " (paused.by) },
            None if workers > 0 => span.state.completed { "active" },
            None if open > 0 => span.state.review { "no worker" },
            None => span.state.refused { "unused" }
        }
    }
}

fn paused<'a>(paused: &'a [PausedRow], saga: &str, version: u32) -> Option<&'a PausedRow> {
    paused.iter().find(|paused| paused.saga == saga && paused.version == version)
}

pub(crate) fn link(context: &RequestContext, saga: &str, version: u32) -> String {
    context.to(format_args!("/sagas/{}/{version}", part(saga)))
}

pub(crate) async fn show(
    Extension(context): Extension<RequestContext>,
    OfSaga(saga, version): OfSaga,
) -> Result<Response, PageError> {
    page(&context, &saga, version, None).await
}

async fn page(
    context: &RequestContext,
    saga: &str,
    version: u32,
    form_error: Option<FormError>,
) -> Result<Response, PageError> {
    let mut machines = context.operator.definitions().await?;
    machines.retain(|(row, _)| row.definition.saga == saga && row.definition.version == version);
    if machines.is_empty() {
        return Err(PageError::missing("saga"));
    }
    let around = context.operator.overview().await?;
    let paused = paused(&around.paused, saga, version);
    let (title, now) = (format!("{saga} v{version}"), around.now);
    let refusal = context.refusal(switch(saga, version, paused.is_none())).await?;
    let content = html! {
        p.crumbs { a href=(context.to("/sagas")) { "Sagas" } }
        div.title { h1 { (title) } p { a href=(runs::of_saga(context, saga, version)) { "Its open runs" } } }
        (components::form_error(form_error.as_ref()))
        @match context.forbidden(&OperatorAction::Start(NewStart::new(saga, ""))) {
            Some(why) => (components::off("Start a run", &why)),
            None => a.offer href={ (link(context, saga, version)) "/start" } { b { "Start a run" } small { "With an input that you enter" } }
        }
        section #pausing data-live {
            @if let Some(paused) = paused {
                p.notice.warn { "Paused by " (paused.by) " " (display::age(paused.at, now)) " ago: " (paused.why) ". Workers take up none of its runs." }
            }
            (pausing(context, saga, version, paused.is_some(), refusal, form_error.as_ref()))
        }
        @for (row, blueprint) in &machines {
            section {
                h2 { "Definition " code { (row.definition.fingerprint) } }
                @match blueprint {
                    Some(blueprint) => { (diagram::draw(blueprint, None)) (promises(blueprint)) }
                    None => p.empty { "A newer version of this library has registered it, and this console cannot read it." }
                }
            }
        }
    };
    let status = form_error.map(|form_error| form_error.status).unwrap_or_default();
    Ok((status, layout::page(context, &title, &content)).into_response())
}

fn pausing(
    context: &RequestContext,
    saga: &str,
    version: u32,
    is_paused: bool,
    refusal: Option<String>,
    form_error: Option<&FormError>,
) -> Markup {
    let name = if is_paused { "Resume the saga" } else { "Pause the saga" };
    if let Some(why) = refusal {
        return html! { div.offer.off aria-disabled="true" { b { (name) } small { (why) } } };
    }
    html! {
        details.offer id="pause" open[form_error.is_some()] {
            summary {
                b { (name) }
                small { @if is_paused { "Workers take up its runs again" } @else { "Workers take up none of its runs until somebody resumes it" } }
            }
            form method="post" action=(context.to(if is_paused { "/sagas/resume" } else { "/sagas/pause" })) {
                (components::once())
                input type="hidden" name="saga" value=(saga);
                input type="hidden" name="version" value=(version);
                @if !is_paused { (components::why("Reason", true, form_error.and_then(|form_error| form_error.typed.get("why")))) (components::confirm("pause")) }
                button.grave[!is_paused] type="submit" { (name) }
            }
        }
    }
}

fn promises(blueprint: &StoredDefinition) -> Markup {
    html! {
        table.lines {
            thead { tr { th { "Step" } th { "Declares" } th { "Owner" } th { "Secret values" } } }
            tbody { @for promise in &blueprint.steps { tr {
                td.name { b { (promise.step) } }
                td.long { (step_contract(promise)) }
                td data-label="Owner" { (promise.owner.as_deref().unwrap_or(&blueprint.owner)) }
                td data-label="Secret values" { @if promise.masked { "all" }
    @else { (promise.redacted.join(", ")) } }
            } } }
        }
    }
}

pub(crate) async fn pause(Extension(context): Extension<RequestContext>, form: Fields) -> Result<Response, PageError> {
    change(&context, form, true).await
}

pub(crate) async fn resume(Extension(context): Extension<RequestContext>, form: Fields) -> Result<Response, PageError> {
    change(&context, form, false).await
}

async fn change(context: &RequestContext, form: Fields, pauses: bool) -> Result<Response, PageError> {
    let saga = form.get("saga").unwrap_or_default().to_owned();
    let version = form.get("version").and_then(crate::query::version).unwrap_or_default();
    match components::submit(context, &switch(&saga, version, pauses), pauses.then_some("pause"), &form).await? {
        Ok(_) => Ok(Redirect::to(&link(context, &saga, version)).into_response()),
        Err(refused) => page(context, &saga, version, Some(refused)).await,
    }
}

fn switch(saga: &str, version: u32, pauses: bool) -> OperatorAction {
    let saga = saga.to_owned();
    if pauses { OperatorAction::PauseSaga { saga, version } } else { OperatorAction::ResumeSaga { saga, version } }
}
