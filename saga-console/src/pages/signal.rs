//! Sends any signal to a run. Decides what the page says before; the operator API checks the value, and who may send
//! it.

use super::reviews;
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::extractors::OfRun;
use crate::fields::Fields;
use crate::{layout, value_form};
use axum::Extension;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use saga_core::RunId;
use saga_core::journal::Reason;
use saga_core::operator::{Form, OperatorAction, Refusal};
use saga_operator::text::stall_reason;

const TITLE: &str = "Send a signal";

/// The action of the empty form.
pub(crate) fn blank(run: RunId) -> OperatorAction {
    OperatorAction::Signal { run, signal: String::new(), value: String::new() }
}

pub(crate) async fn form(
    Extension(context): Extension<RequestContext>,
    OfRun(run): OfRun,
) -> Result<Response, PageError> {
    page(&context, run, None).await
}

async fn page(context: &RequestContext, run: RunId, form_error: Option<FormError>) -> Result<Response, PageError> {
    let (page, forms) = (context.operator.run(run, false).await?, context.operator.signal_forms(run).await?);
    let status = &page.status;
    let asking =
        page.questions.iter().filter(|review| review.reason == Reason::AnswerWanted && review.decided.is_none());
    // The signal and its value are not chosen yet, so only refusals that apply to all signals count.
    let signal = forms.first().map(|form| form.title.clone()).unwrap_or_default();
    let plan = context.operator.plan(OperatorAction::Signal { run, signal, value: String::new() }).await?;
    let may_not = plan
        .refusal
        .filter(|refusal| matches!(refusal, Refusal::Forbidden { .. } | Refusal::Store(_)))
        .map(|refusal| refusal.to_string());
    let content = html! {
        p.crumbs { a href=(context.to("/runs")) { "Runs" } " / " a href=(context.run_url(run)) { (status.saga) " " (status.key) } }
        div.title { h1 { (TITLE) } p { "A signal that comes early is kept until the run waits for it." } }
        (components::form_error(form_error.as_ref()))
        @if let Some(why) = stall_reason(status) { p.why { b { "Why it is not moving: " } (why) } }
        @for review in asking {
            p.notice { "A review asks " b { (review.owner) } " for an answer: " a href=(reviews::link(context, review)) { (reviews::title(review)) } }
        }
        section.narrow {
            @if let Some(why) = may_not { (components::off(TITLE, &why)) }
            @else if forms.is_empty() { p.empty { "This saga waits for no signal." } }
            @else { @for form in &forms { (offer(form, forms.len() == 1, form_error.as_ref())) } }
        }
    };
    let status = form_error.map(|form_error| form_error.status).unwrap_or_default();
    Ok((status, layout::page(context, TITLE, &content)).into_response())
}

fn offer(form: &Form, is_alone: bool, form_error: Option<&FormError>) -> Markup {
    let typed = form_error.map(|form_error| &form_error.typed).filter(|typed| typed.get("signal") == Some(&form.title));
    html! {
        details.offer name="signal" id={ "signal-" (form.title) } open[is_alone || typed.is_some()] {
            summary { b { (form.title) } small { (form.about) } }
            form method="post" {
                (components::once())
                input type="hidden" name="signal" value=(form.title);
                (value_form::controls(form, typed))
                (components::why("Reason", true, typed.and_then(|typed| typed.get("why"))))
                button type="submit" { "Send the signal" }
            }
        }
    }
}

pub(crate) async fn send(
    Extension(context): Extension<RequestContext>,
    OfRun(run): OfRun,
    typed: Fields,
) -> Result<Response, PageError> {
    let (operator, signal) = (&context.operator, typed.written("signal"));
    let form = operator.signal_forms(run).await?.into_iter().find(|form| form.title == signal);
    let outcome = match value_form::read(
        operator,
        |value| OperatorAction::Signal { run, signal: signal.clone(), value },
        form.as_ref(),
        &typed,
    ) {
        Ok(action) => components::submit(&context, &action, None, &typed).await?,
        Err(form_error) => Err(form_error),
    };
    match outcome {
        Ok(_) => Ok(Redirect::to(&context.run_url(run)).into_response()),
        Err(form_error) => page(&context, run, Some(form_error)).await,
    }
}
