//! Starts a new run of the same saga with another input. Decides what the form asks for, and that it names those who
//! had the same idea before; the operator API decides that the same form starts one run.

use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::display;
use crate::error::PageError;
use crate::extractors::OfRun;
use crate::fields::Fields;
use crate::layout;
use axum::Extension;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use saga_core::decide::State;
use saga_core::operator::{ActionOutcome, Expected, OperatorAction, Restart, RunPage};
use saga_core::{RunId, Timestamp};

/// The action of the empty form.
pub(crate) fn blank(run: RunId) -> OperatorAction {
    OperatorAction::Restart { run, input: String::new(), key: None, seen_restarts: None }
}

/// The form for the other input. It begins with the input of this run, if the person may read it.
pub(crate) async fn form(
    Extension(context): Extension<RequestContext>,
    OfRun(run): OfRun,
) -> Result<Response, PageError> {
    form_page(&context, run, None).await
}

async fn form_page(context: &RequestContext, run: RunId, form_error: Option<FormError>) -> Result<Response, PageError> {
    let page = context.operator.run(run, true).await?;
    let (restarts, now) = (context.operator.restarts(run).await?, context.operator.client().now().await?);
    let expected = context.operator.expected_input(run).await?;
    let content = html! {
        p.crumbs { a href=(context.to("/runs")) { "Runs" } " / " a href=(context.run_url(run)) { (page.status.saga) " " (page.status.key) } }
        div.title { h1 { "Start a new run with another input" } }
        (components::form_error(form_error.as_ref()))
        (there(context, &page, &restarts, now))
        @match context.forbidden(&blank(run)) {
            Some(why) => div.offer.off aria-disabled="true" { b { "Start a new run" } small { (why) } },
            None => (sheet(&page, restarts.len(), expected.as_ref(), form_error.as_ref())),
        }
    };
    let status = form_error.as_ref().map(|form_error| form_error.status).unwrap_or_default();
    Ok((status, layout::page(context, "Start a new run", &content)).into_response())
}

/// Why somebody may not want another run.
fn there(context: &RequestContext, page: &RunPage, restarts: &[Restart], now: Timestamp) -> Markup {
    let state = page.status.state;
    html! {
        @for Restart { run, by, at, .. } in restarts {
            p.notice.warn { b { (by) } " started it again " (display::age(*at, now)) " ago, as " a href=(context.run_url(*run)) { "run " (run) } "." }
        }
        @if state == State::Completed { p.notice.warn { "This run completed. A new run does its work once more." } }
        @if !state.is_terminal() { p.notice.warn { "This run has not ended, and goes on beside the new one." } }
    }
}

fn sheet(page: &RunPage, seen: usize, expected: Option<&Expected>, form_error: Option<&FormError>) -> Markup {
    let typed = |name: &str| form_error.and_then(|form_error| form_error.typed.get(name)).map(str::to_owned);
    // What may not be shown is another text; parameters are an object.
    let given = page.inputs.as_ref().filter(|inputs| inputs.starts_with('{'));
    let inputs = typed("inputs").or_else(|| given.cloned());
    html! {
        form.sheet method="post" {
            (components::once())
            input type="hidden" name="seen" value=(seen);
            p { "This starts a new run of " b { (page.status.saga) " v" (page.status.version) } ". The old run and its effects stay as they are." }
            label.wide {
                span { "The input: one JSON object with the parameters by name. Numbers keep all of their digits." }
                @if let Some(expected) = expected { small { "For example " code { (expected.example) } } }
                textarea.code name="inputs" rows="8" required spellcheck="false" { (inputs.unwrap_or_default()) }
            }
            @if given.is_none() { p.hint { "The input of the old run is not shown to you, so enter the whole input." } }
            label.wide { span { "The key of the new run. Leave it empty to use the new run's ID." } input name="key" autocomplete="off" value=[typed("key")]; }
            (components::why("Reason", true, typed("why").as_deref()))
            button.grave type="submit" { "Start the new run" }
        }
    }
}

pub(crate) async fn again(
    Extension(context): Extension<RequestContext>,
    OfRun(run): OfRun,
    form: Fields,
) -> Result<Response, PageError> {
    let seen_restarts = form.seen("the number of runs that were started from this one")?;
    let action = OperatorAction::Restart {
        run,
        input: form.written("inputs"),
        key: form.get("key").map(str::to_owned),
        seen_restarts,
    };
    match components::submit(&context, &action, None, &form).await? {
        Ok(ActionOutcome::Started { run, .. }) => Ok(Redirect::to(&context.run_url(run)).into_response()),
        other => form_page(&context, run, other.err()).await,
    }
}
