//! Handlers for the forms on a review's page.

use super::decision_forms::confirmation;
use super::review::{page, redirect_url};
use crate::components::{FormError, submit};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::extractors::ReviewPath;
use crate::fields::Fields;
use crate::value_form;
use axum::Extension;
use axum::response::{IntoResponse, Redirect, Response};
use saga_core::journal::{Action, Decision};
use saga_core::operator::{ActionOutcome, OperatorAction, Refusal, is_sensitive};
use saga_core::{Payload, RunId, Timestamp};

pub(crate) async fn decide(
    Extension(context): Extension<RequestContext>,
    ReviewPath(run, review): ReviewPath,
    form: Fields,
) -> Result<Response, PageError> {
    let Some(decision) = decision(&form) else {
        let form_error =
            FormError::invalid("Nothing was done: choose a decision, and fill in all of its fields.", form);
        return page(&context, run, review, Some(form_error)).await;
    };
    let action = decision.action();
    let reviews = context.operator.run(run, false).await?.questions;
    let confirmation = reviews
        .iter()
        .find(|view| view.review == review)
        .filter(|_| is_sensitive(action))
        .map(|view| confirmation(action, view.reason));
    let seen = seen(&form)?;
    perform(&context, (run, review), OperatorAction::Decide { run, review, decision, seen }, confirmation, &form, seen)
        .await
}

pub(crate) async fn answer(
    Extension(context): Extension<RequestContext>,
    ReviewPath(run, review): ReviewPath,
    submitted: Fields,
) -> Result<Response, PageError> {
    let (form, seen) = (context.operator.answer_form(run, review).await?, seen(&submitted)?);
    match value_form::build_action(
        &context.operator,
        |value| OperatorAction::Answer { run, review, value },
        form.as_ref(),
        &submitted,
    ) {
        Ok(action) => perform(&context, (run, review), action, None, &submitted, seen).await,
        Err(form_error) => page(&context, run, review, Some(form_error)).await,
    }
}

pub(crate) async fn approve(
    Extension(context): Extension<RequestContext>,
    ReviewPath(run, review): ReviewPath,
    form: Fields,
) -> Result<Response, PageError> {
    let seen = seen(&form)?;
    let proposed_at = proposed_at(&form);
    perform(
        &context,
        (run, review),
        OperatorAction::Approve { run, review, proposed_at, seen },
        Some("agree"),
        &form,
        seen,
    )
    .await
}

pub(crate) async fn withdraw(
    Extension(context): Extension<RequestContext>,
    ReviewPath(run, review): ReviewPath,
    form: Fields,
) -> Result<Response, PageError> {
    let action =
        OperatorAction::Withdraw { run, review, seen_proposal: form.get("proposed").map(|_| proposed_at(&form)) };
    let Err(refusal) = context.operator.perform(&action, &form.text("why")).await? else {
        return Ok(Redirect::to(&redirect_url(&context, run, review, None)).into_response());
    };
    let mut form_error = FormError::refused(&context, &refusal, form);
    if let Refusal::Stale(_) = refusal {
        form_error.message.push_str(" This page shows the current state.");
    }
    page(&context, run, review, Some(form_error)).await
}

pub(crate) async fn assign(
    Extension(context): Extension<RequestContext>,
    ReviewPath(run, review): ReviewPath,
    form: Fields,
) -> Result<Response, PageError> {
    let to = form.get("to");
    let seen_assignee = form.has("was").then(|| form.get("was").map(str::to_owned));
    let action = OperatorAction::Assign { run, review, to: to.map(str::to_owned), seen_assignee };
    let is_known = |to: &str| context.state.people.iter().any(|(id, _)| id == to) || context.state.people.is_empty();
    if let Some(to) = to.filter(|to| form.has("was") && !is_known(to) && form.get("anyway") != Some(to))
        && !matches!(context.operator.plan(action.clone()).await?.refusal, Some(Refusal::Stale(_)))
    {
        let message = format!(
            "Nobody with the ID \u{201c}{to}\u{201d} can log in here. To assign the review to them anyway, submit the form again."
        );
        return page(&context, run, review, Some(FormError::invalid(message, form))).await;
    }
    perform(&context, (run, review), action, None, &form, None).await
}

pub(crate) async fn note(
    Extension(context): Extension<RequestContext>,
    ReviewPath(run, review): ReviewPath,
    form: Fields,
) -> Result<Response, PageError> {
    perform(&context, (run, review), OperatorAction::Note { run, review: Some(review) }, None, &form, None).await
}

/// Parses the time of the proposal that the page showed. A missing or invalid time matches no proposal.
fn proposed_at(form: &Fields) -> Timestamp {
    Timestamp(form.number("proposed").and_then(|at| i64::try_from(at).ok()).unwrap_or(0))
}

/// Performs an action and returns to the review. After a refusal, the page shows the current state.
async fn perform(
    context: &RequestContext,
    (run, review): (RunId, u32),
    action: OperatorAction,
    confirmation: Option<&str>,
    form: &Fields,
    seen: Option<u64>,
) -> Result<Response, PageError> {
    match submit(context, &action, confirmation, form).await? {
        Ok(ActionOutcome::Proposed { .. }) => {
            Ok(Redirect::to(&redirect_url(context, run, review, None)).into_response())
        }
        Ok(_) => Ok(Redirect::to(&redirect_url(context, run, review, seen)).into_response()),
        Err(refused) => page(context, run, review, Some(refused)).await,
    }
}

/// Parses the journal length that the page showed.
fn seen(form: &Fields) -> Result<Option<u64>, PageError> {
    form.seen("the length of the run's journal")
}

fn decision(form: &Fields) -> Option<Decision> {
    Some(match Action::named(form.get("action")?)? {
        Action::Retry => Decision::Retry,
        Action::Verify => Decision::Verify,
        Action::Compensate => Decision::Compensate,
        Action::MarkApplied => Decision::MarkApplied { output: Payload::from_bytes(form.get("output")?.as_bytes()) },
        Action::MarkNotApplied => Decision::MarkNotApplied,
        Action::MarkUndone => Decision::MarkUndone,
        Action::Escalate => Decision::Escalate { owner: form.get("owner")?.to_owned() },
        Action::Abandon => Decision::Abandon,
    })
}
