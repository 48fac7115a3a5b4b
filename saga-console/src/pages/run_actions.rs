//! Actions on a whole run: cancel it, pause and resume it, add a note. Decides what the forms ask for; the operator API
//! decides whether it happens.

use super::run::page;
use crate::components::submit;
use crate::context::RequestContext;
use crate::error::PageError;
use crate::extractors::OfRun;
use crate::fields::Fields;
use axum::Extension;
use axum::response::{IntoResponse, Redirect, Response};
use saga_core::RunId;
use saga_core::operator::OperatorAction;

pub(crate) async fn cancel(
    Extension(context): Extension<RequestContext>,
    OfRun(run): OfRun,
    form: Fields,
) -> Result<Response, PageError> {
    act(&context, run, OperatorAction::Cancel { run }, Some("cancel"), &form).await
}

pub(crate) async fn pause(
    Extension(context): Extension<RequestContext>,
    OfRun(run): OfRun,
    form: Fields,
) -> Result<Response, PageError> {
    act(&context, run, OperatorAction::PauseRun { run }, None, &form).await
}

pub(crate) async fn resume(
    Extension(context): Extension<RequestContext>,
    OfRun(run): OfRun,
    form: Fields,
) -> Result<Response, PageError> {
    act(&context, run, OperatorAction::ResumeRun { run }, None, &form).await
}

pub(crate) async fn note(
    Extension(context): Extension<RequestContext>,
    OfRun(run): OfRun,
    form: Fields,
) -> Result<Response, PageError> {
    act(&context, run, OperatorAction::Note { run, review: None }, None, &form).await
}

async fn act(
    context: &RequestContext,
    run: RunId,
    action: OperatorAction,
    word: Option<&str>,
    form: &Fields,
) -> Result<Response, PageError> {
    match submit(context, &action, word, form).await? {
        Ok(_) => Ok(Redirect::to(&context.run_url(run)).into_response()),
        Err(refused) => page(context, run, Some(refused)).await,
    }
}
