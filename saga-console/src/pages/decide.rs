//! Handles the forms of a review's page. Checks that people confirmed what cannot be taken back; the operator API decides everything else.

use super::choices::word;
use super::review::{back, page};
use crate::components::{FormError, is_confirmed};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::extractors::OfReview;
use crate::fields::Fields;
use crate::value_form;
use axum::Extension;
use axum::response::{IntoResponse, Redirect, Response};
use saga_core::journal::{Action, Decision};
use saga_core::operator::{Answer, ReviewView, Right, is_sensitive};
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
    // Whoever may not do it at all is told so, and it is written down: not asked to type first.
    let may = context.operator.may_not(Right::of(action)).is_none();
    if may
        && is_sensitive(action)
        && let Some(word) = review_now(&context, run, review).await?.map(|question| word(action, question.reason))
        && !is_confirmed(&form, word)
    {
        return page(&context, run, review, Some(FormError::unconfirmed(word, form))).await;
    }
    let seen = seen(&form)?;
    let answer = context.operator.decide(run, review, decision, &form.written("why"), seen).await?;
    after(&context, run, review, answer, form, seen).await
}

pub(crate) async fn answer(
    Extension(context): Extension<RequestContext>,
    OfReview(run, review): OfReview,
    typed: Fields,
) -> Result<Response, PageError> {
    let (form, seen) = (context.operator.answer_form(run, review).await?, seen(&typed)?);
    let value = match value_form::read(&context.operator, Right::Decide, form.as_ref(), &typed) {
        Ok(value) => value,
        Err(form_error) => return page(&context, run, review, Some(form_error)).await,
    };
    let answer = context.operator.answer(run, review, &value, &typed.written("why")).await?;
    after(&context, run, review, answer, typed, seen).await
}

pub(crate) async fn approve(
    Extension(context): Extension<RequestContext>,
    OfReview(run, review): OfReview,
    form: Fields,
) -> Result<Response, PageError> {
    let may = context.operator.may_not(Right::Approve).is_none();
    if may && !is_confirmed(&form, "agree") {
        let form_error = FormError::unconfirmed("agree", form);
        return page(&context, run, review, Some(form_error)).await;
    }
    let seen = seen(&form)?;
    // The very proposal that the page showed.
    let proposed = Timestamp(form.number("proposed").and_then(|at| i64::try_from(at).ok()).unwrap_or(0));
    let answer = context.operator.approve(run, review, proposed, &form.written("why"), seen).await?;
    after(&context, run, review, answer, form, seen).await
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
    let answer = context.operator.withdraw(run, review, &form.written("why")).await?;
    after(&context, run, review, answer, form, None).await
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
    let answer = context.operator.assign(run, review, to).await?;
    after(&context, run, review, answer, form, None).await
}

pub(crate) async fn note(
    Extension(context): Extension<RequestContext>,
    OfReview(run, review): OfReview,
    form: Fields,
) -> Result<Response, PageError> {
    let answer = context.operator.note(run, Some(review), &form.written("why")).await?;
    after(&context, run, review, answer, form, None).await
}

/// The review as it is now.
async fn review_now(context: &RequestContext, run: RunId, review: u32) -> Result<Option<ReviewView>, PageError> {
    Ok(context.operator.run(run, false).await?.questions.into_iter().find(|question| question.review == review))
}

/// Back to the review. A person whose request was refused sees the review as it is now.
async fn after(
    context: &RequestContext,
    run: RunId,
    review: u32,
    answer: Answer,
    form: Fields,
    seen: Option<u64>,
) -> Result<Response, PageError> {
    match answer {
        Answer::Done { .. } => Ok(Redirect::to(&back(context, run, review, seen)).into_response()),
        Answer::Proposed { .. } => Ok(Redirect::to(&back(context, run, review, None)).into_response()),
        refused => page(context, run, review, Some(FormError::answered(&context.operator, &refused, form))).await,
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
