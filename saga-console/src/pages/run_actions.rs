//! Handlers for the forms on a run's page: cancel, pause, resume and note.

use super::run::page;
use crate::components::{redirect, submit};
use crate::context::RequestContext;
use crate::error::PageResult;
use crate::extractors::RunPath;
use crate::fields::Fields;
use saga_core::RunId;
use saga_core::operator::OperatorAction;

pub(crate) async fn cancel(context: RequestContext, RunPath(run): RunPath, form: Fields) -> PageResult {
    perform(&context, run, OperatorAction::Cancel { run }, Some("cancel"), &form).await
}

pub(crate) async fn pause(context: RequestContext, RunPath(run): RunPath, form: Fields) -> PageResult {
    perform(&context, run, OperatorAction::PauseRun { run }, None, &form).await
}

pub(crate) async fn resume(context: RequestContext, RunPath(run): RunPath, form: Fields) -> PageResult {
    perform(&context, run, OperatorAction::ResumeRun { run }, None, &form).await
}

pub(crate) async fn note(context: RequestContext, RunPath(run): RunPath, form: Fields) -> PageResult {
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
