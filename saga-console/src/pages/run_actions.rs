//! Handlers for the forms on a run's page: cancel, pause, resume and note.

use super::run::page;
use crate::components::submit;
use crate::context::RequestContext;
use crate::error::PageError;
use crate::extractors::RunPath;
use crate::fields::Fields;
use axum::Extension;
use axum::response::{IntoResponse, Redirect, Response};
use saga_core::RunId;
use saga_core::operator::OperatorAction;

pub(crate) async fn cancel(
    Extension(context): Extension<RequestContext>,
    RunPath(run): RunPath,
    form: Fields,
) -> Result<Response, PageError> {
    perform(&context, run, OperatorAction::Cancel { run }, Some("cancel"), &form).await
}

pub(crate) async fn pause(
    Extension(context): Extension<RequestContext>,
    RunPath(run): RunPath,
    form: Fields,
) -> Result<Response, PageError> {
    perform(&context, run, OperatorAction::PauseRun { run }, None, &form).await
}

pub(crate) async fn resume(
    Extension(context): Extension<RequestContext>,
    RunPath(run): RunPath,
    form: Fields,
) -> Result<Response, PageError> {
    perform(&context, run, OperatorAction::ResumeRun { run }, None, &form).await
}

pub(crate) async fn note(
    Extension(context): Extension<RequestContext>,
    RunPath(run): RunPath,
    form: Fields,
) -> Result<Response, PageError> {
    perform(&context, run, OperatorAction::Note { run, review: None }, None, &form).await
}

async fn perform(
    context: &RequestContext,
    run: RunId,
    action: OperatorAction,
    confirmation: Option<&str>,
    form: &Fields,
) -> Result<Response, PageError> {
    match submit(context, &action, confirmation, form).await? {
        Ok(_) => Ok(Redirect::to(&context.run_url(run)).into_response()),
        Err(refused) => page(context, run, Some(refused)).await,
    }
}
