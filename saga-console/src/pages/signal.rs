//! The form that sends a signal to a run. The operator API validates the value and authorizes the sender.

use super::reviews;
use super::stall::{self, Stall};
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::error::PageResult;
use crate::extractors::RunPath;
use crate::fields::Fields;
use crate::value_form;
use maud::{Html, html};
use saga_core::RunId;
use saga_core::journal::Reason;
use saga_core::operator::{Form, OperatorAction, Refusal};

const TITLE: &str = "Send a signal";

/// Returns the action with empty values, for checking the user's role.
pub(crate) fn empty_action(run: RunId) -> OperatorAction {
    OperatorAction::Signal { run, signal: String::new(), value: String::new() }
}

pub(crate) async fn form(context: RequestContext, RunPath(run): RunPath) -> PageResult {
    page(&context, run, None).await
}

async fn page(context: &RequestContext, run: RunId, form_error: Option<FormError>) -> PageResult {
    let page = context.operator.run(run, false).await?;
    let forms = context.operator.signal_forms(run).await?;
    let status = &page.status;
    let open_requests =
        page.questions.iter().filter(|review| review.reason == Reason::AnswerWanted && review.decided.is_none());
    // The user has not chosen a signal or a value yet, so show only refusals that would apply to any signal.
    let signal = forms.first().map(|form| form.title.clone()).unwrap_or_default();
    let plan = context.operator.plan(OperatorAction::Signal { run, signal, value: String::new() }).await?;
    let refusal = plan.refusal.filter(|refusal| matches!(refusal, Refusal::Forbidden { .. } | Refusal::Store(_)));
    let name = context.operator.run_name(run).await?;
    let mut stall = Stall::of(status);
    if let Some(stall) = &mut stall {
        stall.name_runs(&context.operator).await?;
    }
    let content = html! {
        p.crumbs { a href=(context.url("/runs")) { "Runs" } " / " a href=(context.run_url(run)) { (status.saga) " " (name) } }
        div.title { h1 { (TITLE) } p { "A signal that arrives early is kept until the run waits for it." } }
        (components::form_error(form_error.as_ref()))
        @if let Some(stall) = stall { (stall::notice(&[stall], None)) }
        @for review in open_requests {
            p.notice { "A review asks " b { (review.owner) } " for an answer: " a href=(context.review_url(review.run, review.review)) { (reviews::title(review)) } }
        }
        section.narrow {
            @if let Some(reason) = refusal { (components::disabled_action(TITLE, &reason.to_string())) }
            @else if forms.is_empty() { p.empty { "This saga has no signals." } }
            @else { @for form in &forms { (signal_form(form, forms.len() == 1, form_error.as_ref())) } }
        }
    };
    Ok(components::form_page(context, TITLE, &content, form_error))
}

fn signal_form(form: &Form, is_only_signal: bool, form_error: Option<&FormError>) -> Html {
    let submitted = form_error
        .map(|form_error| &form_error.submitted)
        .filter(|submitted| submitted.get("signal") == Some(&form.title));
    html! {
        details.offer name="signal" id={ "signal-" (form.title) } open[is_only_signal || submitted.is_some()] {
            summary { b { (form.title) } small { (form.about) } }
            form method="post" {
                (components::form_key())
                input type="hidden" name="signal" value=(form.title);
                (value_form::controls(form, submitted))
                (components::reason_field("Reason", true, submitted.and_then(|submitted| submitted.get("why"))))
                button type="submit" { "Send the signal" }
            }
        }
    }
}

pub(crate) async fn send(context: RequestContext, RunPath(run): RunPath, submitted: Fields) -> PageResult {
    let signal = submitted.text("signal");
    let form = context.operator.signal_forms(run).await?.into_iter().find(|form| form.title == signal);
    let action = |value| OperatorAction::Signal { run, signal: signal.clone(), value };
    match value_form::submit(&context, action, form.as_ref(), &submitted).await? {
        Ok(_) => Ok(components::redirect(&context.run_url(run))),
        Err(form_error) => page(&context, run, Some(form_error)).await,
    }
}
