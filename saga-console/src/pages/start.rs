//! Starts a run of any saga from its typed input. Decides what the form asks for besides the input; the operator API
//! checks all of it.

use super::sagas;
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::extractors::OfSaga;
use crate::fields::Fields;
use crate::{layout, value_form};
use axum::Extension;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use maud::html;
use saga_core::operator::{ActionOutcome, NewStart, OperatorAction};

pub(crate) async fn form(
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
    let form = context.operator.start_form(saga, Some(version)).await?;
    let form = form.map_err(|why| PageError::new(StatusCode::NOT_FOUND, format!("No run can be started: {why}.")))?;
    let typed = form_error.as_ref().map(|form_error| &form_error.typed);
    let text = |name: &str| typed.and_then(|typed| typed.get(name));
    let title = format!("Start a run of {saga}");
    let content = html! {
        p.crumbs { a href=(context.to("/sagas")) { "Sagas" } " / " a href=(sagas::link(context, saga, version)) { (saga) " v" (version) } }
        div.title { h1 { (title) } }
        (components::form_error(form_error.as_ref()))
        @match context.forbidden(&OperatorAction::Start(NewStart::new(saga, ""))) {
            Some(why) => (components::off("Start a run", &why)),
            None => form.sheet #start method="post" {
                (components::once())
                (value_form::controls(&form, typed))
                hr;
                label.wide {
                    span { "Key of the run " small { "optional" } }
                    small.help { "A key starts one run, whoever sends it. Without one, the run has its ID as its key." }
                    input name="key" autocomplete="off" value=[text("key")];
                }
                label.wide { span { "Tenant " small { "optional" } } input name="tenant" autocomplete="off" value=[text("tenant")]; }
                (components::why("Reason", true, text("why")))
                button type="submit" { "Start the run" }
            }
        }
    };
    let status = form_error.map(|form_error| form_error.status).unwrap_or_default();
    Ok((status, layout::page(context, &title, &content)).into_response())
}

pub(crate) async fn start(
    Extension(context): Extension<RequestContext>,
    OfSaga(saga, version): OfSaga,
    typed: Fields,
) -> Result<Response, PageError> {
    let operator = &context.operator;
    let form = operator.start_form(&saga, Some(version)).await?.ok();
    let action = |input| {
        let mut start = NewStart::new(&saga, input);
        (start.version, start.tenant, start.key) =
            (Some(version), typed.written("tenant"), typed.get("key").map(str::to_owned));
        OperatorAction::Start(start)
    };
    let outcome = match value_form::read(operator, action, form.as_ref(), &typed) {
        Ok(action) => components::submit(&context, &action, None, &typed).await?,
        Err(form_error) => Err(form_error),
    };
    match outcome {
        Ok(ActionOutcome::Started { run, .. }) => Ok(Redirect::to(&context.run_url(run)).into_response()),
        other => page(&context, &saga, version, other.err()).await,
    }
}
