//! Handles the forms of a review's page. Checks that people confirmed what cannot be taken back; the operator API
//! decides everything else.

use super::decision_forms::word;
use super::review::{back, page};
use crate::components::{FormError, submit};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::extractors::OfReview;
use crate::fields::Fields;
use crate::value_form;
use axum::Extension;
use axum::response::{IntoResponse, Redirect, Response};
use saga_core::journal::{Action, Decision};
use saga_core::operator::{ActionOutcome, OperatorAction, ReviewView, is_sensitive};
use saga_core::{Payload, RunId, Timestamp};

pub(crate) async fn decide(
    Extension(context): Extension<RequestContext>,
    OfReview(run, review): OfReview,
    form: Fields,
) -> Result<Response, PageError> {
    let Some(decision) = decision(&form) else {
        let form_error =
            FormError::unready("Nothing was done: choose a decision, and fill in all of its fields.", form);
        return page(&context, run, review, Some(form_error)).await;
    };
    let action = decision.action();
    let word = review_now(&context, run, review)
        .await?
        .filter(|_| is_sensitive(action))
        .map(|question| word(action, question.reason));
    let seen = seen(&form)?;
    act(&context, (run, review), OperatorAction::Decide { run, review, decision, seen }, word, &form, seen).await
}

pub(crate) async fn answer(
    Extension(context): Extension<RequestContext>,
    OfReview(run, review): OfReview,
    typed: Fields,
) -> Result<Response, PageError> {
    let (form, seen) = (context.operator.answer_form(run, review).await?, seen(&typed)?);
    match value_form::read(
        &context.operator,
        |value| OperatorAction::Answer { run, review, value },
        form.as_ref(),
        &typed,
    ) {
        Ok(action) => act(&context, (run, review), action, None, &typed, seen).await,
        Err(form_error) => page(&context, run, review, Some(form_error)).await,
    }
}

pub(crate) async fn approve(
    Extension(context): Extension<RequestContext>,
    OfReview(run, review): OfReview,
    form: Fields,
) -> Result<Response, PageError> {
    let seen = seen(&form)?;
    // The very proposal that the page showed.
    let proposed_at = Timestamp(form.number("proposed").and_then(|at| i64::try_from(at).ok()).unwrap_or(0));
    act(&context, (run, review), OperatorAction::Approve { run, review, proposed_at, seen }, Some("agree"), &form, seen)
        .await
}

pub(crate) async fn withdraw(
    Extension(context): Extension<RequestContext>,
    OfReview(run, review): OfReview,
    form: Fields,
) -> Result<Response, PageError> {
    if let Some(proposed) = form.get("proposed") {
        let there = review_now(&context, run, review).await?.and_then(|question| question.proposed);
        if there.is_none_or(|there| there.at.0.to_string() != proposed) {
            let words = "Nothing was done: that proposal is no longer there. This is the review as it is now.";
            return page(&context, run, review, Some(FormError::late(words, form))).await;
        }
    }
    act(&context, (run, review), OperatorAction::Withdraw { run, review }, None, &form, None).await
}

pub(crate) async fn assign(
    Extension(context): Extension<RequestContext>,
    OfReview(run, review): OfReview,
    form: Fields,
) -> Result<Response, PageError> {
    let to = form.get("to");
    if form.has("was") {
        let there = review_now(&context, run, review).await?.and_then(|question| question.assignee);
        if there.as_deref() != form.get("was") {
            let whose = there.map_or_else(|| "nobody".to_owned(), |there| format!("\u{201c}{there}\u{201d}"));
            let words = format!("Nothing was done: since you looked, the review is assigned to {whose}.");
            return page(&context, run, review, Some(FormError::late(words, form))).await;
        }
    }
    let is_known = |to: &str| context.state.people.iter().any(|(id, _)| id == to) || context.state.people.is_empty();
    if let Some(to) = to.filter(|to| form.has("was") && !is_known(to) && form.get("anyway") != Some(to)) {
        let words = format!(
            "Nobody with the ID \u{201c}{to}\u{201d} can log in here. To assign the review to them anyway, send it again."
        );
        return page(&context, run, review, Some(FormError::unready(words, form))).await;
    }
    let action = OperatorAction::Assign { run, review, to: to.map(str::to_owned) };
    act(&context, (run, review), action, None, &form, None).await
}

pub(crate) async fn note(
    Extension(context): Extension<RequestContext>,
    OfReview(run, review): OfReview,
    form: Fields,
) -> Result<Response, PageError> {
    act(&context, (run, review), OperatorAction::Note { run, review: Some(review) }, None, &form, None).await
}

/// The review as it is now.
async fn review_now(context: &RequestContext, run: RunId, review: u32) -> Result<Option<ReviewView>, PageError> {
    Ok(context.operator.run(run, false).await?.questions.into_iter().find(|question| question.review == review))
}

/// Performs an action and returns to the review. After a refusal, the page shows the current state.
async fn act(
    context: &RequestContext,
    (run, review): (RunId, u32),
    action: OperatorAction,
    word: Option<&str>,
    form: &Fields,
    seen: Option<u64>,
) -> Result<Response, PageError> {
    match submit(context, &action, word, form).await? {
        Ok(ActionOutcome::Proposed { .. }) => Ok(Redirect::to(&back(context, run, review, None)).into_response()),
        Ok(_) => Ok(Redirect::to(&back(context, run, review, seen)).into_response()),
        Err(refused) => page(context, run, review, Some(refused)).await,
    }
}

/// The length of the journal that the page showed.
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
