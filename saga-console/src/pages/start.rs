//! The form that starts a run, generated from the saga's input type.

use super::sagas;
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::extractors::SagaPath;
use crate::fields::Fields;
use crate::{layout, value_form};
use axum::Extension;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use maud::html;
use saga_core::operator::{ActionOutcome, NewStart, OperatorAction};

pub(crate) async fn form(
    Extension(context): Extension<RequestContext>,
    SagaPath(saga, version): SagaPath,
) -> Result<Response, PageError> {
    page(&context, &saga, version, None).await
}

async fn page(
    context: &RequestContext,
    saga: &str,
    version: u32,
    form_error: Option<FormError>,
) -> Result<Response, PageError> {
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
                (value_form::controls(&form, submitted))
                hr;
                label.wide {
                    span { "Run key " small { "optional" } }
                    small.help { "Only one run can be started with a given key. Defaults to the run's ID." }
                    input name="key" autocomplete="off" value=[text("key")];
                }
                label.wide { span { "Tenant " small { "optional" } } input name="tenant" autocomplete="off" value=[text("tenant")]; }
                (components::reason_field("Reason", true, text("why")))
                button type="submit" { "Start the run" }
            }
        }
    };
    let status = form_error.map(|form_error| form_error.status).unwrap_or_default();
    Ok((status, layout::page(context, &title, &content)).into_response())
}

pub(crate) async fn start(
    Extension(context): Extension<RequestContext>,
    SagaPath(saga, version): SagaPath,
    submitted: Fields,
) -> Result<Response, PageError> {
    let operator = &context.operator;
    let form = operator.start_form(&saga, Some(version)).await?.ok();
    let action = |input| {
        let mut start = NewStart::new(&saga, input);
        (start.version, start.tenant, start.key) =
            (Some(version), submitted.text("tenant"), submitted.get("key").map(str::to_owned));
        OperatorAction::Start(start)
    };
    let outcome = match value_form::build_action(operator, action, form.as_ref(), &submitted) {
        Ok(action) => components::submit(&context, &action, None, &submitted).await?,
        Err(form_error) => Err(form_error),
    };
    match outcome {
        Ok(ActionOutcome::Started { run, .. }) => Ok(Redirect::to(&context.run_url(run)).into_response()),
        other => page(&context, &saga, version, other.err()).await,
    }
}
