//! Takes a run back to a step. Decides that nobody does it without the preview, and that a second person sees the same
//! one.

use super::decision_forms::{cannot_agree, effect};
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::extractors::OfRun;
use crate::fields::Fields;
use crate::query::Query;
use crate::{display, layout};
use axum::Extension;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use saga_core::journal::Amount;
use saga_core::operator::{ActionOutcome, OperatorAction, Refusal, RewindPreview, RunDetails};
use saga_core::{CallNumber, RunId, Timestamp};

pub(crate) const TITLE: &str = "Go back to a step";
const WORD: &str = "go back";

/// The address of the preview.
pub(crate) fn link(context: &RequestContext, run: RunId, to: CallNumber) -> String {
    context.to(format_args!("/runs/{run}/back?to={}", to.0))
}

/// Somebody's request that waits for a second person, as other pages name it.
pub(crate) fn notice(context: &RequestContext, way: &RewindPreview, run: &str) -> Markup {
    html! {
        @if let Some(first) = &way.proposed {
            p.notice.warn {
                b { (first.by) } " proposes to take " bdi { (run) } " back to " b { (way.step) } ". "
                a href=(link(context, way.run, way.to)) { "See what it would undo" }
            }
        }
    }
}

pub(crate) async fn form(
    Extension(context): Extension<RequestContext>,
    OfRun(run): OfRun,
) -> Result<Response, PageError> {
    let mut query = Query::of(&context.query);
    let to = query.value("to", "the number of a call", |to| to.parse().ok().map(CallNumber));
    page(&context, run, query.done(to)?, None).await
}

async fn page(
    context: &RequestContext,
    run: RunId,
    to: Option<CallNumber>,
    form_error: Option<FormError>,
) -> Result<Response, PageError> {
    let operator = &context.operator;
    let RunDetails { page, step_facts: facts, .. } = operator.run_details(run, false).await?;
    let (steps, now) = (operator.rewind_targets(run).await?, operator.client().now().await?);
    let way = match to {
        Some(to) => {
            let plan = operator.plan(OperatorAction::Rewind { run, to, seen_calls: None }).await?;
            Some((operator.preview_rewind(run, to).await?, plan.refusal))
        }
        None => None,
    };
    let typed = form_error.as_ref().and_then(|form_error| form_error.typed.get("why"));
    let content = html! {
        p.crumbs { a href=(context.to("/runs")) { "Runs" } " / " a href=(context.run_url(run)) { (page.status.saga) " " (page.status.key) } }
        div.title { h1 { (TITLE) } p { "The run undoes that step and all after it, and then does them again under new keys." } }
        (components::form_error(form_error.as_ref()))
        @if steps.is_empty() { p.empty { "The run has called no step yet." } }
        nav.counts aria-label="Steps" { @for (call, step) in &steps {
            a href=(link(context, run, *call)) aria-current=[(to == Some(*call)).then_some("true")] { small { "call " (call.0) } " " (step) }
        } }
        @match &way {
            Some((way, refusal)) => (preview(context, way, refusal.as_ref(), |call| facts.get(&call)?.amount.clone(), typed, now)),
            None => p.hint { "Choose a step to see what would be undone. This changes nothing yet." }
        }
    };
    let status = form_error.map(|form_error| form_error.status).unwrap_or_default();
    Ok((status, layout::page(context, TITLE, &content)).into_response())
}

fn preview(
    context: &RequestContext,
    way: &RewindPreview,
    refusal: Option<&Refusal>,
    amount: impl Fn(CallNumber) -> Option<Amount>,
    typed: Option<&str>,
    now: Timestamp,
) -> Markup {
    if let Some(why) = &way.refused {
        return html! { p.notice.warn { "Not possible: " (why) "." } };
    }
    let operator = &context.operator;
    html! {
        form.sheet #back method="post" action=(context.to(format_args!("/runs/{}/back", way.run))) {
            h2 { "Preview: back to " (way.step) }
            @if way.plan.is_empty() { p { "There is nothing to undo." } }
            @else { ol.plan { @for planned in &way.plan { li { (effect(planned)) @if let Some(amount) = amount(planned.call) { ": " (amount) } } } } }
            @if !way.amounts.is_empty() {
                p { "Undone in all, with its children: " @for (place, sum) in way.amounts.iter().enumerate() { @if place > 0 { ", " } (sum) } "." }
            }
            p { "Then the run goes on with " b { (way.step) } "." }
            @if let Some(first) = &way.proposed {
                div.proposal { b { (first.by) } " proposed this " (display::age(first.at, now)) " ago: " (components::said(&first.why)) }
            }
            @match refusal {
                Some(refusal) if way.two_people => (cannot_agree(refusal)),
                Some(refusal) => p.hint { (refusal) }
                None => {
                    @if way.two_people { p.hint { "A second person has to agree." } }
                    (components::once())
                    input type="hidden" name="to" value=(way.to.0);
                    input type="hidden" name="seen" value=(way.calls);
                    (components::why(if way.proposed.is_some() { "What you checked yourself" } else { "Reason" }, true, typed))
                    (components::confirm(WORD))
                    button.grave type="submit" {
                        @if way.proposed.is_some() { "Agree, and go back" } @else if way.two_people { "Propose to go back" } @else { "Go back" }
                    }
                }
            }
        }
        @if let Some(first) = &way.proposed && operator.withdrawal_refused(way).is_none() {
            form #withdraw method="post" action=(context.to(format_args!("/runs/{}/back", way.run))) {
                (components::once())
                input type="hidden" name="to" value=(way.to.0);
                input type="hidden" name="seen" value=(way.calls);
                button type="submit" name="withdraw" value="yes" {
                    @if operator.is_self(&first.by) { "Withdraw the proposal" } @else { "Turn it down" }
                }
            }
        }
    }
}

pub(crate) async fn go_back(
    Extension(context): Extension<RequestContext>,
    OfRun(run): OfRun,
    form: Fields,
) -> Result<Response, PageError> {
    let to = form.get("to").and_then(|to| to.parse().ok()).map(CallNumber);
    let Some((to, calls)) = to.zip(form.seen("the number of calls that the preview saw")?) else {
        return Err(PageError::new(
            StatusCode::UNPROCESSABLE_ENTITY,
            "Nothing was done: choose a step, and look at its preview first.",
        ));
    };
    let (action, word) = match form.get("withdraw") {
        Some(_) => (OperatorAction::WithdrawRewind { run, to }, None),
        None => (OperatorAction::Rewind { run, to, seen_calls: Some(calls) }, Some(WORD)),
    };
    match components::submit(&context, &action, word, &form).await? {
        Ok(ActionOutcome::Proposed { .. }) => Ok(Redirect::to(&link(&context, run, to)).into_response()),
        Ok(_) => Ok(Redirect::to(&context.run_url(run)).into_response()),
        Err(refused) => page(&context, run, Some(to), Some(refused)).await,
    }
}
