//! Actions on a whole run: cancel it, pause and resume it, add a note. Decides what the forms ask for; the operator API decides whether it happens.

use super::run::{back, page};
use crate::components::{FormError, is_confirmed};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::extractors::OfRun;
use crate::fields::Fields;
use axum::Extension;
use axum::response::{IntoResponse, Redirect, Response};
use saga_core::RunId;
use saga_core::operator::{Answer, Right};

pub(crate) async fn cancel(
    Extension(context): Extension<RequestContext>,
    OfRun(run): OfRun,
    form: Fields,
) -> Result<Response, PageError> {
    if context.operator.may_not(Right::Act).is_none() && !is_confirmed(&form, "cancel") {
        return page(&context, run, Some(FormError::unconfirmed("cancel", form))).await;
    }
    let answer = context.operator.cancel(run, &form.written("why")).await?;
    after(&context, run, &answer, form).await
}

pub(crate) async fn pause(
    Extension(context): Extension<RequestContext>,
    OfRun(run): OfRun,
    form: Fields,
) -> Result<Response, PageError> {
    let answer = context.operator.pause_run(run, &form.written("why")).await?;
    after(&context, run, &answer, form).await
}

pub(crate) async fn resume(
    Extension(context): Extension<RequestContext>,
    OfRun(run): OfRun,
    form: Fields,
) -> Result<Response, PageError> {
    let answer = context.operator.resume_run(run, &form.written("why")).await?;
    after(&context, run, &answer, form).await
}

pub(crate) async fn note(
    Extension(context): Extension<RequestContext>,
    OfRun(run): OfRun,
    form: Fields,
) -> Result<Response, PageError> {
    let answer = context.operator.note(run, None, &form.written("why")).await?;
    after(&context, run, &answer, form).await
}

async fn after(context: &RequestContext, run: RunId, answer: &Answer, form: Fields) -> Result<Response, PageError> {
    if answer.is_accepted() {
        return Ok(Redirect::to(&back(context, run)).into_response());
    }
    page(context, run, Some(FormError::answered(&context.operator, answer, form))).await
}
