//! The forms that start a new run of the same saga, with the stored input or with another.
//!
//! The page lists earlier restarts and submits their count, so the operator API can refuse a repeated submission.

use crate::components::{self, FormError};
use crate::context::{FormPlan, RequestContext};
use crate::display;
use crate::error::PageResult;
use crate::extractors::RunPath;
use crate::fields::Fields;
use maud::{Html, html};
use saga_core::decide::State;
use saga_core::operator::{ActionOutcome, Expected, OperatorAction, Restart, RunDetails, RunPage};
use saga_core::{RunId, Timestamp};

/// Returns the action with empty values, for checking the user's role.
pub(crate) fn empty_action(run: RunId) -> OperatorAction {
    OperatorAction::Restart { run, input: String::new(), key: None, seen_restarts: None }
}

/// Renders the link to the run that has replaced another, if there is one.
pub(super) fn link(context: &RequestContext, restart: Option<&RunId>) -> Html {
    html! { @if let Some(run) = restart { " " small { a href=(context.run_url(*run)) { "restarted" } } } }
}

/// Shows the form, prefilled with the old run's input if the user may read it.
pub(crate) async fn form(context: RequestContext, RunPath(run): RunPath) -> PageResult {
    form_page(&context, run, None).await
}

async fn form_page(context: &RequestContext, run: RunId, form_error: Option<FormError>) -> PageResult {
    let stored = context.plan(OperatorAction::RestartWithStoredInput { run, key: None }).await?;
    let RunDetails { page, shows_input, .. } = context.operator.run_details(run, true).await?;
    let restarts = context.operator.restarts(run).await?;
    let now = context.operator.client().now().await?;
    let expected = context.operator.expected_input(run).await?;
    let version = context.operator.definition_to_restart(run).await?.version;
    let content = html! {
        p.crumbs { a href=(context.url("/runs")) { "Runs" } " / " a href=(context.run_url(run)) { (page.status.saga) " " (context.operator.run_name(run).await?) } }
        div.title { h1 { "Start a new run" } }
        (components::form_error(form_error.as_ref()))
        (warnings(context, &page, &restarts, now))
        @match context.forbidden(&empty_action(run)) {
            Some(reason) => (components::disabled_action("Start a new run", &reason)),
            None => {
                section { h2 { "With the stored input" } (stored_form(&page, version, &stored, form_error.as_ref())) }
                section {
                    h2 { "With another input" }
                    (input_form(&page, version, shows_input, restarts.len(), expected.as_ref(), form_error.as_ref()))
                }
            }
        }
    };
    Ok(components::form_page(context, "Start a new run", &content, form_error))
}

/// Renders the reasons why another run may be a mistake.
fn warnings(context: &RequestContext, page: &RunPage, restarts: &[Restart], now: Timestamp) -> Html {
    let state = page.status.state;
    html! {
        @for Restart { run, by, at, .. } in restarts {
            p.notice.warn { b { (by) } " started it again " (display::ago(*at, now)) ", as " a href=(context.run_url(*run)) { "run " (run) } "." }
        }
        @if state == State::Completed { p.notice.warn { "This run completed. A new run will repeat its effects." } }
        @if !state.is_terminal() { p.notice.warn { "This run has not ended, and will continue alongside the new one." } }
    }
}

fn stored_form(page: &RunPage, version: u32, plan: &FormPlan, form_error: Option<&FormError>) -> Html {
    html! {
        @match &plan.refusal {
            Some(reason) => p.notice.warn { "Not possible: " (display::message(reason)) "." },
            None => form.sheet.stored method="post" {
                (components::form_key())
                (components::plan_field(&plan.token))
                input type="hidden" name="stored" value="yes";
                p { "No effect of this run remains. This starts " b { (page.status.saga) " v" (version) } " with the same input, including any part that is hidden from you." }
                p.hint { (saga_operator::text::RESTART) }
                (components::reason_field("Reason", true, form_error.and_then(|form_error| form_error.submitted.get("why"))))
                button.danger type="submit" { "Restart the run" }
            }
        }
    }
}

fn input_form(
    page: &RunPage,
    version: u32,
    shows_input: bool,
    seen: usize,
    expected: Option<&Expected>,
    form_error: Option<&FormError>,
) -> Html {
    let submitted = |name: &str| form_error.and_then(|form_error| form_error.submitted.get(name)).map(str::to_owned);
    let original = if shows_input { page.inputs.as_ref() } else { None };
    let inputs = submitted("inputs").or_else(|| original.cloned());
    html! {
        form.sheet method="post" {
            (components::form_key())
            input type="hidden" name="seen" value=(seen);
            p { "This starts a new run of " b { (page.status.saga) " v" (version) } ". The old run and its effects stay as they are." }
            label.wide {
                span { "Input: a JSON object with the saga's parameters. Numbers keep their full precision." }
                @if let Some(expected) = expected { small { "For example " code { (expected.example) } } }
                textarea.code name="inputs" rows="8" required spellcheck="false" { (inputs.unwrap_or_default()) }
            }
            @if original.is_none() { p.hint { "The old run's input is hidden from you, so enter the whole input." } }
            label.wide { span { "Run key. Leave it empty to use the new run's ID." } input name="key" autocomplete="off" value=[submitted("key")]; }
            (components::reason_field("Reason", true, submitted("why").as_deref()))
            button.danger type="submit" { "Start the new run" }
        }
    }
}

pub(crate) async fn submit(context: RequestContext, RunPath(run): RunPath, form: Fields) -> PageResult {
    let seen_restarts = form.seen("the number of runs that were started from this one")?;
    let input = form.text("inputs");
    let key = form.get("key").map(str::to_owned);
    let action = match form.has("stored") {
        true => OperatorAction::RestartWithStoredInput { run, key },
        false => OperatorAction::Restart { run, input, key, seen_restarts },
    };
    match components::submit(&context, &action, None, &form).await? {
        Ok(ActionOutcome::Started { run, .. }) => Ok(components::redirect(&context.run_url(run))),
        other => form_page(&context, run, other.err()).await,
    }
}
