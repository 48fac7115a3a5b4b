//! Routes and handlers for the forms on a run's page.

use super::run::page;
use crate::components::{redirect, submit};
use crate::context::RequestContext;
use crate::error::PageResult;
use crate::extractors::RunPath;
use crate::fields::Fields;
use crate::state::ConsoleState;
use axum::Router;
use axum::routing::post;
use saga_core::RunId;
use saga_core::operator::OperatorAction;

pub(crate) fn routes() -> Router<ConsoleState> {
    Router::new()
        .route("/runs/{run}/cancel", post(cancel))
        .route("/runs/{run}/pause", post(pause))
        .route("/runs/{run}/resume", post(resume))
        .route("/runs/{run}/retry", post(retry))
        .route("/runs/{run}/take-over", post(take_over))
        .route("/runs/{run}/note", post(note))
}

async fn cancel(context: RequestContext, RunPath(run): RunPath, form: Fields) -> PageResult {
    // A cancel is normally refused if the effects to undo have changed since the form was shown. A busy run makes new
    // effects faster than a person can confirm them, so the checkbox `anyway` skips that check.
    let form = if form.has("anyway") { form.with("plan", None) } else { form };
    perform(&context, run, OperatorAction::Cancel { run }, Some("cancel"), &form).await
}

async fn pause(context: RequestContext, RunPath(run): RunPath, form: Fields) -> PageResult {
    perform(&context, run, OperatorAction::PauseRun { run }, None, &form).await
}

async fn resume(context: RequestContext, RunPath(run): RunPath, form: Fields) -> PageResult {
    perform(&context, run, OperatorAction::ResumeRun { run }, None, &form).await
}

async fn retry(context: RequestContext, RunPath(run): RunPath, form: Fields) -> PageResult {
    perform(&context, run, OperatorAction::RetryNow { run }, None, &form).await
}

async fn take_over(context: RequestContext, RunPath(run): RunPath, form: Fields) -> PageResult {
    perform(&context, run, OperatorAction::TakeOver { run }, None, &form).await
}

async fn note(context: RequestContext, RunPath(run): RunPath, form: Fields) -> PageResult {
    perform(&context, run, OperatorAction::Note { run, review: None }, None, &form).await
}

async fn perform(
    context: &RequestContext,
    run: RunId,
    action: OperatorAction,
    confirmation: Option<&str>,
    form: &Fields,
) -> PageResult {
    match submit(context, &action, confirmation, form).await? {
        Ok(_) => Ok(redirect(&context.run_url(run))),
        Err(refused) => page(context, run, Some(refused)).await,
    }
}
