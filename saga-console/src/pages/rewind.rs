//! Rewinding a run to a step. The form is offered only below a preview, and an approver sees the same preview.

use super::decision_forms::approval_refusal;
use super::undo_preview::UndoPreview;
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::display;
use crate::error::{PageError, PageResult};
use crate::extractors::RunPath;
use crate::fields::Fields;
use crate::query::Query;
use maud::{Html, html};
use saga_core::operator::{ActionOutcome, ActionPlan, OperatorAction, RewindPreview, SeenRewind};
use saga_core::{CallNumber, RunId, Timestamp};
use saga_operator::text::undo_for_rewind;

const TITLE: &str = "Rewind to a step";
const CONFIRMATION: &str = "go back";

/// Returns the URL of the preview.
pub(crate) fn link(context: &RequestContext, run: RunId, to: CallNumber) -> String {
    context.url(format_args!("/runs/{run}/rewind?to={}", to.0))
}

/// Renders the link to the form, or the reason why the run cannot be rewound to any step.
pub(crate) async fn offer(context: &RequestContext, run: RunId) -> PageResult<Html> {
    if let Err(reason) = context.operator.possible_rewinds(run, 1).await? {
        return Ok(components::disabled_action(TITLE, &reason));
    }
    let action = OperatorAction::Rewind { run, to: CallNumber(0), seen: SeenRewind::default() };
    let hint = "Undo that step and all later ones, then execute them again";
    Ok(components::action_link(context, &action, &context.url(format_args!("/runs/{run}/rewind")), TITLE, hint))
}

/// Renders the notice that other pages show for a proposed rewind.
pub(crate) fn notice(context: &RequestContext, preview: &RewindPreview, run: &str) -> Html {
    html! {
        @if let Some(proposal) = &preview.proposed {
            p.notice.warn {
                b { (proposal.by) } " proposes to rewind " bdi { (run) } " to " b { (preview.step) } ". "
                a href=(link(context, preview.run, preview.to)) { "See what it would undo" }
            }
        }
    }
}

pub(crate) async fn form(context: RequestContext, RunPath(run): RunPath) -> PageResult {
    let mut query = Query::new(&context.query);
    let to = query.value("to", "a call number", |to| to.parse().ok().map(CallNumber));
    page(&context, run, query.finish(to)?, None).await
}

async fn page(
    context: &RequestContext,
    run: RunId,
    to: Option<CallNumber>,
    form_error: Option<FormError>,
) -> PageResult {
    let operator = &context.operator;
    let page = operator.run(run, false).await?;
    let name = operator.run_name(run).await?;
    let steps = operator.possible_rewinds(run, usize::MAX).await?;
    let now = operator.client().now().await?;
    let preview = match to {
        Some(to) => {
            let plan = operator.plan(OperatorAction::Rewind { run, to, seen: SeenRewind::default() }).await?;
            Some((operator.preview_rewind(run, to).await?, plan, UndoPreview::of(context, run).await?))
        }
        None => None,
    };
    let submitted = form_error.as_ref().and_then(|form_error| form_error.submitted.get("why"));
    let content = html! {
        p.crumbs { a href=(context.url("/runs")) { "Runs" } " / " a href=(context.run_url(run)) { (page.status.saga) " " (name) } }
        div.title { h1 { (TITLE) } p { "The run undoes that step and all later ones, then executes them again with new keys. Remote services treat these as new requests, so a charge or an email is repeated." } }
        (components::form_error(form_error.as_ref()))
        nav.counts aria-label="Steps" { @for (call, step) in steps.iter().flatten() {
            a href=(link(context, run, *call)) aria-current=[components::aria_current(to == Some(*call))] { small { "call " (call.0) } " " (step) }
        } }
        @match &preview {
            Some((preview, plan, effects)) => (preview_form(context, preview, plan, effects, submitted, now)),
            None => @match &steps {
                Ok(_) => p.hint { "Choose a step to see what would be undone. This changes nothing yet." },
                Err(reason) => p.empty { "The run cannot be rewound: " (display::message(reason)) "." },
            }
        }
    };
    Ok(components::form_page(context, TITLE, &content, form_error))
}

fn preview_form(
    context: &RequestContext,
    preview: &RewindPreview,
    plan: &ActionPlan,
    effects: &UndoPreview,
    submitted: Option<&str>,
    now: Timestamp,
) -> Html {
    if let Some(reason) = &preview.refused {
        return html! { p.notice.warn { "Not possible: " (display::message(reason)) "." } };
    }
    let operator = &context.operator;
    let proposed_at = preview.proposed.as_ref().map(|proposal| proposal.at.0.to_string()).unwrap_or_default();
    html! {
        form.sheet #back method="post" action=(context.url(format_args!("/runs/{}/rewind", preview.run))) {
            h2 { "Preview: rewind to " (preview.step) }
            @if preview.plan.is_empty() { p { "There is nothing to undo." } }
            @else { (effects.list(&preview.plan, undo_for_rewind)) }
            @if !preview.amounts.is_empty() {
                p { "Total undone, including child runs: " @for (index, sum) in preview.amounts.iter().enumerate() { @if index > 0 { ", " } (sum) } "." }
            }
            p { "The run then continues with " b { (preview.step) } "." }
            @if let Some(proposal) = &preview.proposed {
                div.proposal { b { (proposal.by) } " proposed this " (display::ago(proposal.at, now)) ": " (components::quote(&proposal.why)) }
            }
            @match &plan.refusal {
                Some(refusal) if preview.two_people => (approval_refusal(refusal)),
                Some(refusal) => p.hint { (display::message(refusal)) }
                None => {
                    @if preview.two_people { p.hint { "A second person must approve." } input type="hidden" name="two_people" value="yes"; }
                    (components::form_key())
                    (components::plan_field(&plan.token))
                    input type="hidden" name="to" value=(preview.to.0);
                    input type="hidden" name="seen" value=(preview.calls);
                    input type="hidden" name="proposed" value=(proposed_at);
                    (components::reason_field(if preview.proposed.is_some() { "What you verified" } else { "Reason" }, true, submitted))
                    (components::confirmation_field(CONFIRMATION))
                    button.danger type="submit" {
                        @if preview.proposed.is_some() { "Agree, and rewind" } @else if preview.two_people { "Propose the rewind" } @else { "Rewind" }
                    }
                }
            }
        }
        @if let Some(proposal) = &preview.proposed && operator.withdrawal_refused(preview).is_none() {
            form #withdraw method="post" action=(context.url(format_args!("/runs/{}/rewind", preview.run))) {
                (components::form_key())
                input type="hidden" name="to" value=(preview.to.0);
                input type="hidden" name="seen" value=(preview.calls);
                input type="hidden" name="proposed" value=(proposed_at);
                button type="submit" name="withdraw" value="yes" {
                    @if operator.is_self(&proposal.by) { "Withdraw the proposal" } @else { "Reject the proposal" }
                }
            }
        }
    }
}

pub(crate) async fn submit(context: RequestContext, RunPath(run): RunPath, form: Fields) -> PageResult {
    let to = form.get("to").and_then(|to| to.parse().ok()).map(CallNumber);
    let Some((to, calls)) = to.zip(form.seen("the number of calls at the time of the preview")?) else {
        return Err(PageError::invalid("Nothing was done: choose a step and check its preview first."));
    };
    let mut seen = SeenRewind::default();
    seen.calls = Some(calls);
    seen.two_people = form.has("two_people");
    // An empty field means that the form showed no proposal. Forms of earlier releases lack the field.
    seen.proposal = match form.get("proposed") {
        Some(_) => Some(Some(form.proposed_at())),
        None if form.has("proposed") => Some(None),
        None => None,
    };
    let (action, confirmation) = match form.get("withdraw") {
        Some(_) => (OperatorAction::WithdrawRewind { run, to, seen_proposal: seen.proposal.flatten() }, None),
        None => (OperatorAction::Rewind { run, to, seen }, Some(CONFIRMATION)),
    };
    match components::submit(&context, &action, confirmation, &form).await? {
        Ok(ActionOutcome::Proposed { .. }) => Ok(components::redirect(&link(&context, run, to))),
        Ok(_) => Ok(components::redirect(&context.run_url(run))),
        Err(refused) => page(&context, run, Some(to), Some(refused)).await,
    }
}
