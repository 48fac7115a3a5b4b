//! The registered sagas: their definitions, their open runs, and the forms to pause and resume them.

use super::{diagram, runs};
use crate::components::{self, FormError};
use crate::context::{FormPlan, RequestContext};
use crate::error::{PageError, PageResult};
use crate::extractors::SagaPath;
use crate::fields::{Fields, encode_segment};
use crate::{display, layout};
use maud::{Html, html};
use saga_core::definition::StoredDefinition;
use saga_core::operator::{NewStart, OperatorAction};
use saga_core::store::PausedRow;
use saga_operator::diagram::Diagram;
use saga_operator::text::{parse_version, step_contract};

pub(crate) async fn list(context: RequestContext) -> PageResult<Html> {
    let definitions = context.operator.definitions().await?;
    let (overview, _) = context.operator.bounded_overview().await?;
    let content = html! {
        div.title { h1 { "Sagas" } p { "Every version that a worker has registered. Open one to start a run of it." } }
        section #sagas data-live {
            @if definitions.is_empty() { p.empty { "No worker has registered a saga yet." } }
            @else {
                table.lines {
                    thead { tr { th { "Saga" } th { "Open runs" } th { "Workers" } th { "Owner" } th { "Definition" } th { "State" } } }
                    tbody { @for (row, stored) in &definitions {
                        @let definition = &row.definition;
                        @let workers = overview.workers.iter().filter(|worker| worker.definitions.contains(definition)).count();
                        tr data-row {
                            td.what {
                                a href=(link(&context, &definition.saga, definition.version)) { (definition.saga) " v" (definition.version) }
                            }
                            td.number data-label="Open runs" {
                                a href=(runs::saga_url(&context, &definition.saga, definition.version)) { (row.open) }
                            }
                            td.number data-label="Workers" { (workers) }
                            td data-label="Owner" { (stored.as_ref().map_or("", |stored| stored.owner.as_str())) }
                            td data-label="Definition" { code { (definition.fingerprint) } }
                            td { (status_badge(find_pause(&overview.paused, &definition.saga, definition.version), workers, row.open)) }
                        }
                    } }
                }
            }
        }
    };
    Ok(layout::page(&context, "Sagas", &content))
}

fn status_badge(paused: Option<&PausedRow>, workers: usize, open: u64) -> Html {
    html! {
        @match paused {
            Some(paused) => span.state.waiting title=(paused.why) { "paused by " (paused.by) },
            None if workers > 0 => span.state.completed { "active" },
            None if open > 0 => span.state.review { "no worker" },
            None => span.state.refused { "unused" }
        }
    }
}

fn find_pause<'a>(paused: &'a [PausedRow], saga: &str, version: u32) -> Option<&'a PausedRow> {
    paused.iter().find(|paused| paused.saga == saga && paused.version == version)
}

pub(crate) fn link(context: &RequestContext, saga: &str, version: u32) -> String {
    context.url(format_args!("/sagas/{}/{version}", encode_segment(saga)))
}

pub(crate) async fn show(context: RequestContext, SagaPath(saga, version): SagaPath) -> PageResult {
    page(&context, &saga, version, None).await
}

async fn page(context: &RequestContext, saga: &str, version: u32, form_error: Option<FormError>) -> PageResult {
    let mut definitions = context.operator.definitions().await?;
    definitions.retain(|(row, _)| row.definition.saga == saga && row.definition.version == version);
    if definitions.is_empty() {
        return Err(PageError::not_found("saga"));
    }
    let pause = pause_action(saga, version, true);
    let resume = pause_action(saga, version, false);
    let pause = context.plan(pause).await?;
    let resume = context.plan(resume).await?;
    let (overview, _) = context.operator.bounded_overview().await?;
    let paused = find_pause(&overview.paused, saga, version);
    let title = format!("{saga} v{version}");
    let now = overview.now;
    let start_url = format!("{}/start", link(context, saga, version));
    let plan = if paused.is_some() { resume } else { pause };
    let content = html! {
        p.crumbs { a href=(context.url("/sagas")) { "Sagas" } }
        div.title { h1 { (title) } p { a href=(runs::saga_url(context, saga, version)) { "Its open runs" } } }
        (components::form_error(form_error.as_ref()))
        (components::action_link(context, &OperatorAction::Start(NewStart::new(saga, "")), &start_url, "Start a run", "With an input that you enter"))
        section #pause-controls data-live {
            @if let Some(paused) = paused {
                p.notice.warn { "Paused by " (paused.by) " " (display::ago(paused.at, now)) ": " (paused.why) ". Workers do not claim its runs." }
            }
            (pause_form(context, saga, version, paused.is_some(), plan, form_error.as_ref()))
        }
        @for (row, stored) in &definitions {
            section {
                h2 { "Definition " code { (row.definition.fingerprint) } }
                @match stored {
                    Some(stored) => { (diagram::draw(context, &Diagram::described(stored, &row.machine))) (step_table(stored)) }
                    None => p.empty { "This definition was registered by a newer version of the library, and this console cannot read it." }
                }
            }
        }
    };
    Ok(components::form_page(context, &title, &content, form_error))
}

fn pause_form(
    context: &RequestContext,
    saga: &str,
    version: u32,
    is_paused: bool,
    FormPlan { refusal, token }: FormPlan,
    form_error: Option<&FormError>,
) -> Html {
    let name = if is_paused { "Resume the saga" } else { "Pause the saga" };
    if let Some(reason) = refusal {
        return components::disabled_action(name, &reason);
    }
    html! {
        details.offer id="pause" open[form_error.is_some()] {
            summary {
                b { (name) }
                small { @if is_paused { "Workers claim its runs again" } @else { "Workers stop claiming its runs until it is resumed" } }
            }
            form method="post" action=(context.url(if is_paused { "/sagas/resume" } else { "/sagas/pause" })) {
                (components::form_key())
                (components::plan_field(&token))
                input type="hidden" name="saga" value=(saga);
                input type="hidden" name="version" value=(version);
                @if !is_paused { (components::reason_field("Reason", true, form_error.and_then(|form_error| form_error.submitted.get("why")))) (components::confirmation_field("pause")) }
                button.danger[!is_paused] type="submit" { (name) }
            }
        }
    }
}

fn step_table(stored: &StoredDefinition) -> Html {
    html! {
        table.lines {
            thead { tr { th { "Step" } th { "Declares" } th { "Owner" } th { "Secret values" } } }
            tbody { @for contract in &stored.steps { tr {
                td.name { b { (contract.step) } }
                td.long { (step_contract(contract)) }
                td data-label="Owner" { (contract.owner.as_deref().unwrap_or(&stored.owner)) }
                td data-label="Secret values" { @if contract.masked { "all" } @else { (contract.redacted.join(", ")) } }
            } } }
        }
    }
}

pub(crate) async fn pause(context: RequestContext, form: Fields) -> PageResult {
    set_paused(&context, form, true).await
}

pub(crate) async fn resume(context: RequestContext, form: Fields) -> PageResult {
    set_paused(&context, form, false).await
}

async fn set_paused(context: &RequestContext, form: Fields, should_pause: bool) -> PageResult {
    let saga = form.get("saga").unwrap_or_default().to_owned();
    let version = form.get("version").and_then(parse_version).unwrap_or_default();
    let action = pause_action(&saga, version, should_pause);
    let confirmation = if should_pause { Some("pause") } else { None };
    match components::submit(context, &action, confirmation, &form).await? {
        Ok(_) => Ok(components::redirect(&link(context, &saga, version))),
        Err(refused) => page(context, &saga, version, Some(refused)).await,
    }
}

fn pause_action(saga: &str, version: u32, should_pause: bool) -> OperatorAction {
    let saga = saga.to_owned();
    if should_pause {
        OperatorAction::PauseSaga { saga, version }
    } else {
        OperatorAction::ResumeSaga { saga, version }
    }
}
