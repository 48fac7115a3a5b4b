//! The form that starts a run, generated from the saga's input type.

use super::sagas;
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::display;
use crate::error::{PageError, PageResult};
use crate::extractors::SagaPath;
use crate::fields::Fields;
use crate::value_form;
use axum::http::StatusCode;
use maud::{Html, html};
use saga_core::operator::{ActionOutcome, NewStart, OperatorAction};
use saga_operator::StartWarning;

pub(crate) async fn form(context: RequestContext, SagaPath(saga, version): SagaPath) -> PageResult {
    page(&context, &saga, version, None, &[]).await
}

async fn page(
    context: &RequestContext,
    saga: &str,
    version: u32,
    form_error: Option<FormError>,
    warnings: &[StartWarning],
) -> PageResult {
    let form = context.operator.start_form(saga, Some(version)).await?;
    let form =
        form.map_err(|reason| PageError::new(StatusCode::NOT_FOUND, format!("No run can be started: {reason}.")))?;
    let submitted = form_error.as_ref().map(|form_error| &form_error.submitted);
    let text = |name: &str| submitted.and_then(|submitted| submitted.get(name));
    let title = format!("Start a run of {saga}");
    let content = html! {
        p.crumbs { a href=(context.url("/sagas")) { "Sagas" } " / " a href=(sagas::link(context, saga, version)) { (saga) " v" (version) } }
        div.title { h1 { (title) } }
        (components::form_error(form_error.as_ref()))
        @match context.forbidden(&OperatorAction::Start(NewStart::new(saga, ""))) {
            Some(reason) => (components::disabled_action("Start a run", &reason)),
            None => form.sheet #start method="post" {
                (components::form_key())
                @for warning in warnings { (confirmation(context, warning, submitted)) }
                (value_form::controls(&form, submitted))
                hr;
                label.wide {
                    span { "Run key " small { "optional" } }
                    small.help { "Only one run can be started with a given key. Defaults to the run's ID." }
                    input name="key" autocomplete="off" value=[text("key")];
                }
                (tenant_field(context, text("tenant")))
                (components::reason_field("Reason", true, text("why")))
                button type="submit" { "Start the run" }
            }
        }
    };
    Ok(components::form_page(context, &title, &content, form_error))
}

fn tenant_field(context: &RequestContext, chosen: Option<&str>) -> Html {
    html! {
        @match context.operator.access().tenants() {
            Some(tenants) => label.wide {
                span { "Tenant" }
                select name="tenant" required[!tenants.contains("")] {
                    @if tenants.len() > 1 && !tenants.contains("") { option value="" { "Choose a tenant" } }
                    @for tenant in tenants {
                        option value=(tenant) selected[chosen == Some(tenant)] { @if tenant.is_empty() { "No tenant" } @else { (tenant) } }
                    }
                }
            },
            None => label.wide { span { "Tenant " small { "optional" } } input name="tenant" autocomplete="off" value=[chosen]; },
        }
    }
}

/// Returns the value that confirms this warning and no other. A box that the browser ticks again after Back therefore
/// does not confirm a third run.
fn token(warning: &StartWarning) -> String {
    match warning {
        StartWarning::Repeated { run, .. } => format!("run {run}"),
        StartWarning::NewTenant(tenant) => format!("tenant {tenant}"),
    }
}

fn is_confirmed(warning: &StartWarning, submitted: &Fields) -> bool {
    submitted.all("confirmed").any(|confirmed| confirmed == token(warning))
}

fn confirmation(context: &RequestContext, warning: &StartWarning, submitted: Option<&Fields>) -> Html {
    html! {
        div.notice.warn.start-warning {
            p {
                (display::message(warning))
                @if let StartWarning::Repeated { run, .. } = warning { " " a href=(context.run_url(*run)) { "See that run" } }
            }
            label.tick {
                input type="checkbox" name="confirmed" value=(token(warning)) checked[submitted.is_some_and(|submitted| is_confirmed(warning, submitted))];
                span { "Start the run anyway" }
            }
        }
    }
}

pub(crate) async fn start(context: RequestContext, SagaPath(saga, version): SagaPath, submitted: Fields) -> PageResult {
    let form = context.operator.start_form(&saga, Some(version)).await?.ok();
    let action = |input| {
        let mut start = NewStart::new(&saga, input);
        (start.version, start.tenant, start.key) =
            (Some(version), submitted.text("tenant"), submitted.get("key").map(str::to_owned));
        OperatorAction::Start(start)
    };
    let action = match value_form::read(&context, action, form.as_ref(), &submitted)? {
        Ok(action) => action,
        Err(form_error) => return page(&context, &saga, version, Some(form_error), &[]).await,
    };
    let warnings = match &action {
        // A request without a one-time key comes from a script, which cannot confirm anything.
        OperatorAction::Start(start) if submitted.has("once") => context.operator.start_warnings(start).await?,
        _ => Vec::new(),
    };
    if !warnings.iter().all(|warning| is_confirmed(warning, &submitted)) {
        let form_error = FormError::invalid("Nothing was done yet: check the warning, and confirm it.", submitted);
        return page(&context, &saga, version, Some(form_error), &warnings).await;
    }
    match components::submit(&context, &action, None, &submitted).await? {
        Ok(ActionOutcome::Started { run, .. }) => Ok(components::redirect(&context.run_url(run))),
        other => page(&context, &saga, version, other.err(), &warnings).await,
    }
}
