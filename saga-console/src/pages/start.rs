//! The form that starts a run, generated from the saga's input type.

use super::sagas;
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::error::{PageError, PageResult};
use crate::extractors::SagaPath;
use crate::fields::Fields;
use crate::value_form;
use axum::http::StatusCode;
use maud::html;
use saga_core::operator::{ActionOutcome, NewStart, OperatorAction};

pub(crate) async fn form(context: RequestContext, SagaPath(saga, version): SagaPath) -> PageResult {
    page(&context, &saga, version, None).await
}

async fn page(context: &RequestContext, saga: &str, version: u32, form_error: Option<FormError>) -> PageResult {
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
    Ok(components::form_page(context, &title, &content, form_error))
}

pub(crate) async fn start(context: RequestContext, SagaPath(saga, version): SagaPath, submitted: Fields) -> PageResult {
    let form = context.operator.start_form(&saga, Some(version)).await?.ok();
    let action = |input| {
        let mut start = NewStart::new(&saga, input);
        (start.version, start.tenant, start.key) =
            (Some(version), submitted.text("tenant"), submitted.get("key").map(str::to_owned));
        OperatorAction::Start(start)
    };
    match value_form::submit(&context, action, form.as_ref(), &submitted).await? {
        Ok(ActionOutcome::Started { run, .. }) => Ok(components::redirect(&context.run_url(run))),
        other => page(&context, &saga, version, other.err()).await,
    }
}
