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
use saga_core::operator::{ActionOutcome, OperatorAction, ReviewView, is_sensitive};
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
    let confirmation = current_review(&context, run, review)
        .await?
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
    // Approve only the proposal that the page showed.
    let proposed_at = Timestamp(form.number("proposed").and_then(|at| i64::try_from(at).ok()).unwrap_or(0));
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
    if let Some(proposed) = form.get("proposed") {
        let current = current_review(&context, run, review).await?.and_then(|view| view.proposed);
        if current.is_none_or(|current| current.at.0.to_string() != proposed) {
            let message = "Nothing was done: that proposal is no longer open. This page shows the current state.";
            return page(&context, run, review, Some(FormError::conflict(message, form))).await;
        }
    }
    perform(&context, (run, review), OperatorAction::Withdraw { run, review }, None, &form, None).await
}

pub(crate) async fn assign(
    Extension(context): Extension<RequestContext>,
    ReviewPath(run, review): ReviewPath,
    form: Fields,
) -> Result<Response, PageError> {
    let to = form.get("to");
    if form.has("was") {
        let current = current_review(&context, run, review).await?.and_then(|view| view.assignee);
        if current.as_deref() != form.get("was") {
            let assignee = current.map_or_else(|| "nobody".to_owned(), |current| format!("\u{201c}{current}\u{201d}"));
            let message =
                format!("Nothing was done: the assignment has changed. The review is now assigned to {assignee}.");
            return page(&context, run, review, Some(FormError::conflict(message, form))).await;
        }
    }
    let is_known = |to: &str| context.state.people.iter().any(|(id, _)| id == to) || context.state.people.is_empty();
    if let Some(to) = to.filter(|to| form.has("was") && !is_known(to) && form.get("anyway") != Some(to)) {
        let message = format!(
            "Nobody with the ID \u{201c}{to}\u{201d} can log in here. To assign the review to them anyway, submit the form again."
        );
        return page(&context, run, review, Some(FormError::invalid(message, form))).await;
    }
    let action = OperatorAction::Assign { run, review, to: to.map(str::to_owned) };
    perform(&context, (run, review), action, None, &form, None).await
}

pub(crate) async fn note(
    Extension(context): Extension<RequestContext>,
    ReviewPath(run, review): ReviewPath,
    form: Fields,
) -> Result<Response, PageError> {
    perform(&context, (run, review), OperatorAction::Note { run, review: Some(review) }, None, &form, None).await
}

/// Reads the current state of a review.
async fn current_review(context: &RequestContext, run: RunId, review: u32) -> Result<Option<ReviewView>, PageError> {
    Ok(context.operator.run(run, false).await?.questions.into_iter().find(|view| view.review == review))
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
