//! Handlers for the forms on a review's page.

use super::decision_forms::confirmation;
use super::review::{page, redirect_url};
use super::review_plans::decision;
use crate::components::{FormError, redirect, submit};
use crate::context::RequestContext;
use crate::error::PageResult;
use crate::extractors::ReviewPath;
use crate::fields::Fields;
use crate::value_form;
use saga_core::RunId;
use saga_core::journal::{Action, Decision};
use saga_core::operator::{ActionOutcome, OperatorAction, Refusal, is_sensitive};
use saga_operator::SKIP;

pub(crate) async fn decide(context: RequestContext, ReviewPath(run, review): ReviewPath, form: Fields) -> PageResult {
    if form.get("action") == Some(SKIP) {
        let seen = seen(&form)?;
        let outcome = submit(&context, &OperatorAction::Skip { run, review, seen }, Some(SKIP), &form).await?;
        return respond(&context, run, review, outcome, seen).await;
    }
    let action = form.get("action").and_then(Action::named);
    let output = entered_output(&context, run, review, &form).await?;
    let Some(decision) = action.and_then(|action| decision(action, output.as_deref(), form.get("owner"))) else {
        let form_error =
            FormError::invalid("Nothing was done: choose a decision, and fill in all of its fields.", form);
        return page(&context, run, review, Some(form_error)).await;
    };
    let action = decision.action();
    let leaves_access =
        matches!(&decision, Decision::Escalate { owner } if !context.operator.access().allows_owner(owner));
    let reviews = context.operator.run(run, false).await?.questions;
    let confirmation = match reviews.iter().find(|view| view.review == review) {
        Some(view) if is_sensitive(action) => Some(confirmation(action, view.reason)),
        _ => None,
    };
    let seen = seen(&form)?;
    let outcome =
        submit(&context, &OperatorAction::Decide { run, review, decision, seen }, confirmation, &form).await?;
    if leaves_access && outcome.is_ok() {
        // The review now belongs to an owner outside this user's access, so its page may no longer exist for them.
        return Ok(redirect(&context.reviews_url()));
    }
    respond(&context, run, review, outcome, seen).await
}

pub(crate) async fn answer(
    context: RequestContext,
    ReviewPath(run, review): ReviewPath,
    submitted: Fields,
) -> PageResult {
    let form = context.operator.answer_form(run, review).await?;
    let seen = seen(&submitted)?;
    let action = |value| OperatorAction::Answer { run, review, value };
    let outcome = value_form::submit(&context, action, form.as_ref(), &submitted).await?;
    if outcome.is_ok() {
        context.state.submissions.keep_answer((context.operator.principal().actor.id.clone(), run, review), submitted);
    }
    respond(&context, run, review, outcome, seen).await
}

pub(crate) async fn approve(context: RequestContext, ReviewPath(run, review): ReviewPath, form: Fields) -> PageResult {
    let seen = seen(&form)?;
    let output = entered_output(&context, run, review, &form).await?;
    let action = OperatorAction::Approve { run, review, proposed_at: form.proposed_at(), seen, output };
    respond(&context, run, review, submit(&context, &action, Some("agree"), &form).await?, seen).await
}

pub(crate) async fn withdraw(context: RequestContext, ReviewPath(run, review): ReviewPath, form: Fields) -> PageResult {
    let action =
        OperatorAction::Withdraw { run, review, seen_proposal: form.get("proposed").map(|_| form.proposed_at()) };
    let Err(refusal) = context.operator.perform(&action, &form.text("why")).await? else {
        return Ok(redirect(&redirect_url(&context, run, review, None)));
    };
    let mut form_error = FormError::refused(&context, &refusal, form);
    if let Refusal::Stale(_) = refusal {
        form_error.message.push_str(" This page shows the current state.");
    }
    page(&context, run, review, Some(form_error)).await
}

pub(crate) async fn assign(context: RequestContext, ReviewPath(run, review): ReviewPath, form: Fields) -> PageResult {
    let to = form.get("to");
    // The field `was` has the assignee that the page showed, and is blank for nobody.
    let seen_assignee = if form.has("was") { Some(form.get("was").map(str::to_owned)) } else { None };
    let action = OperatorAction::Assign { run, review, to: to.map(str::to_owned), seen_assignee };
    let people = context.people();
    let is_known = |to: &str| people.iter().any(|(id, _)| id == to) || people.is_empty();
    // An unknown ID may be a typo, so ask once. The field `anyway` has the ID that the user has confirmed.
    let is_confirmed = form.get("anyway") == to;
    if let Some(to) = to
        && form.has("was")
        && !is_known(to)
        && !is_confirmed
        && !matches!(context.operator.plan(action.clone()).await?.refusal, Some(Refusal::Stale(_)))
    {
        let message = format!(
            "Nobody with the ID \u{201c}{to}\u{201d} can log in here. To assign the review to them anyway, submit the form again."
        );
        return page(&context, run, review, Some(FormError::invalid(message, form))).await;
    }
    respond(&context, run, review, submit(&context, &action, None, &form).await?, None).await
}

pub(crate) async fn note(context: RequestContext, ReviewPath(run, review): ReviewPath, form: Fields) -> PageResult {
    let action = OperatorAction::Note { run, review: Some(review) };
    respond(&context, run, review, submit(&context, &action, None, &form).await?, None).await
}

/// Returns to the review after an action. After a refusal, the page shows the current state.
async fn respond(
    context: &RequestContext,
    run: RunId,
    review: u32,
    outcome: Result<ActionOutcome, FormError>,
    seen: Option<u64>,
) -> PageResult {
    match outcome {
        Ok(ActionOutcome::Proposed { .. }) => Ok(redirect(&redirect_url(context, run, review, None))),
        Ok(_) => Ok(redirect(&redirect_url(context, run, review, seen))),
        Err(refused) => page(context, run, review, Some(refused)).await,
    }
}

/// Returns the step's result that the user entered, as JSON.
async fn entered_output(
    context: &RequestContext,
    run: RunId,
    review: u32,
    form: &Fields,
) -> PageResult<Option<String>> {
    let Some(text) = form.get("output") else { return Ok(None) };
    Ok(Some(context.operator.pasted_output(run, review, text).await?))
}

/// Parses the journal length that the page showed.
fn seen(form: &Fields) -> PageResult<Option<u64>> {
    form.seen("the length of the run's journal")
}
