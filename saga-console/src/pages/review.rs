//! The page of one review: the evidence, warnings and notes next to the decision forms.

use super::decision_forms::{ReviewForms, decisions};
use super::diagram;
use super::review_facts::{later_steps, once_keys, signals_and_steps};
use super::review_plans::ReviewPlans;
use super::reviews::{status_badge, title};
use super::runbooks::Runbook;
use super::steps::{failure, phase};
use super::undo_preview::UndoPreview;
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::display;
use crate::error::{PageError, PageResult};
use crate::extractors::ReviewPath;
use crate::fields::Fields;
use maud::{Html, html};
use saga_core::journal::{Action, Reason};
use saga_core::operator::{CarriedOut, HistoryEntry, ReviewView, RunDetails, RunPage, StepPage};
use saga_core::store::audit::Recorded;
use saga_core::{FailureReport, RunId, Timestamp};
use saga_operator::text::{Guidance, duration, guidance, status_first};
use saga_operator::{Code, ReviewFacts, SKIP};

pub(crate) async fn show(context: RequestContext, ReviewPath(run, review): ReviewPath) -> PageResult {
    page(&context, run, review, None).await
}

/// Renders the page. After a refused submission, it shows the current state and keeps the user's input.
pub(crate) async fn page(
    context: &RequestContext,
    run: RunId,
    review: u32,
    form_error: Option<FormError>,
) -> PageResult {
    let plans = ReviewPlans::of(context, run, review).await?;
    let details = context.operator.run_details(run, false).await?;
    let run_page = &details.page;
    let name = context.operator.run_name(run).await?;
    let Some(view) = run_page.questions.iter().find(|view| view.review == review) else {
        return Err(PageError::not_found("review"));
    };
    let plan = UndoPreview::of(context, run).await?;
    let now = context.operator.client().now().await?;
    let carried_out = match context.query.number("seen") {
        Some(seen) => Some(context.operator.carried_out(run, review, seen).await?),
        None => None,
    };
    let was_skipped = match carried_out {
        Some(CarriedOut::Yes { action }) => context.operator.carried_out_name(view, action).await? == SKIP,
        _ => false,
    };
    let title = title(view);
    let step = view.call.and_then(|call| run_page.steps.iter().find(|step| step.view.call == call));
    let mut last = view.last.clone();
    last.message = context.operator.with_run_name(&last.message).await?;
    let failed = context.operator.describe_failed_decision(run_page, review).await?;
    let cancelled = run_page.status.cancel_requested && !run_page.status.state.is_terminal();
    // If a worker has rejected this user's answer, refill the form with it.
    let answer_key = (context.operator.principal().actor.id.clone(), run, review);
    let failed_answer = if failed.is_some() { context.state.submissions.answer(&answer_key) } else { None };
    // If the user's own decision has failed, `decision_status` reports that, so the warnings leave it out.
    let is_failure_reported = matches!(carried_out, Some(CarriedOut::No { .. }));
    let failed = if is_failure_reported { None } else { failed.as_ref() };
    let submitted = match &form_error {
        Some(form_error) => form_error.submitted.clone(),
        None => failed_answer.unwrap_or_default(),
    };
    let output = context.operator.expected_output(run, review).await?;
    let form = context.operator.answer_form(run, review).await?;
    let previews = context.operator.preview_decisions(view).await?;
    let forms = ReviewForms {
        context,
        review: view,
        step,
        plan: &plan,
        previews: &previews,
        output: output.as_ref(),
        form: form.as_ref(),
        submitted: &submitted,
        plans,
    };
    // If `version` changes while the user is editing a form, `console.js` shows a warning.
    let proposed = view.proposed.as_ref().map_or(0, |proposed| proposed.at.0);
    let version = format!("{}-{proposed}-{cancelled}-{}", view.length, view.decided.is_some());
    let warning = context.operator.review_warning(view).await?;
    let holder = context.operator.claim_holder(view).await?;
    let facts = context.operator.review_facts(&details, view).await?;
    // A review of the whole run asks whether it may go on, so the person has to see what is still ahead.
    let is_about_the_run = view.call.is_none() && view.is_blocking();
    let diagram = if is_about_the_run { context.operator.run_view(run, false).await?.diagram } else { None };
    let run_url = context.run_url(run);
    let content = html! {
        p.crumbs { a href=(context.reviews_url()) { "Reviews" } " / " a href=(run_url) { (view.saga) " " (name) } }
        div.title {
            h1 { (title) }
            div #status data-live { (status_badge(view)) }
        }
        (components::form_error(form_error.as_ref()))
        div #decision-status data-live { @if let Some(carried_out) = &carried_out { (decision_status(context, view, carried_out, was_skipped)) } }
        div #outcome data-live { (outcome(step, carried_out.as_ref())) }
        div #notices data-live {
            @if let Some(guidance) = guidance(view) { (question(context, view, &guidance)) }
            @if let Some(warning) = &warning { p.notice.warn { (display::message(warning)) } }
            @if let Some(holder) = holder { p.notice { "Before you decide, check " a href=(context.run_url(holder)) { "the run that holds the claim" } "." } }
            (warnings(context, run_page, view, failed, now))
        }
        div.two {
            div {
                section #evidence data-live aria-label="What is known" { (evidence(context, &details, view, step, &facts, &last, now)) }
                section #notes data-live { (notes(&run_page.deeds, review, now)) }
            }
            section #choices data-live data-length=(version) aria-label="Decisions" { (decisions(&forms, &signal_link(context, view, run_page))) }
        }
        @if let Some(diagram) = &diagram {
            section { h2 { "Position" } (diagram::draw_run(context, diagram)) }
        }
    };
    Ok(components::form_page(context, &title, &content, form_error))
}

/// Renders the review's question with its runbook. The book has no fixed address, so its page is only named.
fn question(context: &RequestContext, view: &ReviewView, guidance: &Guidance) -> Html {
    html! {
        section #question .notice aria-label="The question" {
            h2 { (display::message(guidance.question)) }
            div { b { "Look up " } (display::message(guidance.look_up)) "." }
            div { b { "Then " } (display::message(guidance.decide)) "." }
            div.narrow-only { a href="#choices" { "Go to the decisions" } }
            p.hint { "New to this? Read the " (Runbook::of(view).link(context)) ". The typed-sagas book has the details in " cite { (guidance.runbook) } "." }
        }
    }
}

/// Renders a link to the signal form, if sending a signal is one answer to the review.
fn signal_link(context: &RequestContext, view: &ReviewView, run_page: &RunPage) -> Html {
    let asks_for_signal = matches!(Code::of(&view.last), Some(Code::UnreadableSignal | Code::RestoredStop));
    let can_receive = !run_page.status.state.is_terminal() && !run_page.status.cancel_requested;
    if !asks_for_signal || !can_receive || view.offers.is_empty() {
        return Html::default();
    }
    let url = context.url(format_args!("/runs/{}/signal", view.run));
    let action = super::signal::empty_action(view.run);
    components::action_link(context, &action, &url, "Send a signal", "If the run has missed one")
}

/// Renders what the user must know before deciding: the run is being cancelled, an earlier decision failed, or someone
/// rejected or overrode the user's proposal.
fn warnings(
    context: &RequestContext,
    run_page: &RunPage,
    view: &ReviewView,
    failed: Option<&HistoryEntry>,
    now: Timestamp,
) -> Html {
    let is_open = !view.offers.is_empty();
    let rejection = context.operator.proposal_rejection(run_page, view.review);
    let closed_by = if is_open && view.proposed.is_none() { rejection } else { None };
    let failed = if is_open { failed } else { None };
    html! {
        @if is_open && run_page.status.cancel_requested && view.is_blocking() {
            div.notice.warn {
                @match run_page.cancellation() {
                    Some(cancel) => { b { (cancel.deed.actor.name) } " cancelled this run " (display::age(cancel.at, now)) " ago: " (components::quote(&cancel.deed.why)) }
                    None => "This run is being cancelled."
                }
                " Each decision below says what is then undone."
            }
        }
        @if let Some(failed) = failed { p.notice.warn { "A decision failed " (display::age(failed.at, now)) " ago: " (failed.words) } }
        @if let Some(by) = closed_by {
            div.notice.warn { "Your proposal is no longer open. " b { (by.deed.actor.name) } ": " (saga_operator::text::audit_action(&by.deed)) " " (components::quote(&by.deed.why)) }
        }
    }
}

/// Renders whether a worker has carried out the submitted decision.
fn decision_status(context: &RequestContext, view: &ReviewView, carried_out: &CarriedOut, was_skipped: bool) -> Html {
    let run = view.run;
    html! {
        @match carried_out {
            CarriedOut::Yes { action } => p.notice.good role="status" {
                @match (action, view.reason) {
                    _ if was_skipped => "The step was skipped. ",
                    (Action::MarkApplied, Reason::AnswerWanted) => "The run received the answer. ",
                    (Action::MarkUndone, Reason::Discrepancy) => "Marked as corrected. ",
                    _ => { "Carried out: " (display::plain(action.name())) ". " }
                }
                a href=(context.reviews_url()) { "Back to the reviews" }
                " or " a href=(context.run_url(run)) { "see what the run did next" }
            }
            CarriedOut::No { why: reason } => p.notice.bad role="status" {
                "A worker could not carry this out" @if !view.offers.is_empty() { ", and the review is still open" } ": " (display::message(reason))
            }
            CarriedOut::NotYet => p.notice role="status" data-soon { "Accepted. A worker for this saga will carry it out." }
        }
    }
}

/// Renders the result of the attempt that the decision triggered. It is a separate section, so that its updates do not
/// move the links above it.
fn outcome(step: Option<&StepPage>, carried_out: Option<&CarriedOut>) -> Html {
    let makes_attempt = |action: &Action| matches!(action, Action::Retry | Action::Verify | Action::Compensate);
    let was_attempted = matches!(carried_out, Some(CarriedOut::Yes { action }) if makes_attempt(action));
    let last = match step {
        Some(step) if was_attempted => step.tries.last().map(|last| (step, last)),
        _ => None,
    };
    html! {
        @if let Some((step, last)) = last {
            p.notice data-soon[last.ended.is_none()] { "The last attempt of " b { (step.view.step) } ": " (phase(last.phase)) (last.outcome) "." }
        }
    }
}

fn evidence(
    context: &RequestContext,
    details: &RunDetails,
    view: &ReviewView,
    step: Option<&StepPage>,
    review_facts: &ReviewFacts,
    last: &FailureReport,
    now: Timestamp,
) -> Html {
    let run_page = &details.page;
    let run_amounts = Some(&details.amounts).filter(|amounts| !amounts.is_empty());
    let waits_until = if view.decided.is_none() { run_page.status.until } else { None };
    let facts = &view.call.and_then(|call| details.step_facts.get(&call)).cloned().unwrap_or_default();
    html! {
        h2 { "What is known" }
        dl.facts {
            @match view.reason {
                Reason::AnswerWanted => {
                    dt { "Request" } dd.value { (view.last.message) }
                    @if let Some(until) = waits_until { dt { "The run waits until" } dd { (display::time(until)) } }
                    @if let Some(inputs) = &run_page.inputs { dt { "Input of the run" } dd { (components::value(context, inputs)) } }
                    @if let Some(state) = run_page.published_state() { dt { "Published state" } dd { (components::value(context, state)) } }
                }
                Reason::Discrepancy => { dt { "Difference" } dd { (failure(&view.last)) } dt { "Run state" } dd { (display::run_state(&run_page.status)) } }
                _ => { dt { "Last result" } dd { (failure(last)) } }
            }
            (once_keys(context, review_facts))
            @if let Some(input) = &review_facts.input { dt { "Input of the run" } dd { (components::value(context, input)) } }
            @for label in run_page.labels() { dt { "Label" } dd { code.break { (label) } } }
            @if let Some(first) = view.first.as_ref().filter(|first| **first != view.last) { dt { "First error" } dd { (failure(first)) } }
            @if let Some(amount) = &facts.amount { dt { "Amount" } dd { b.amount { (amount) } } }
            @if let Some(run_amounts) = run_amounts { dt { "Amounts of the run" } dd { (super::amounts::nonzero_sums(run_amounts)) } }
            dt { "Owner" } dd {
                (view.owner)
                @if view.level > 0 { small { " escalated " (display::times(view.level)) } }
            }
            dt { "Opened" } dd { (display::age(view.opened, now)) " ago" }
            dt { "Assigned to" } dd { (view.assignee.as_deref().unwrap_or("nobody")) }
            @if !view.tenant.is_empty() { dt { "Tenant" } dd { (view.tenant) } }
            @if let Some(step) = step {
                @if let Some(contract) = &step.promise { dt { "Step" } dd { (step.view.step) ": " (super::steps::contract_text(contract, Some(facts))) } }
                dt { "Effect" } dd { (step.view.state) }
                @if let Some(check) = review_facts.steps.first().and_then(|step| step.check.as_ref()) { dt { "Last check" } dd { (check) } }
                dt { "Step key" } dd { code.break { (step.key) } (super::steps::other_key_forms(view.run, step)) @if let Some(link) = &facts.link { div { (super::steps::remote_link(link)) } } }
                @for (name, text) in &step.view.inputs { dt { (name) } dd { (super::steps::input(context, details, step.view.call, name, text)) } }
                dt { "Attempts" } dd {
                    @for attempt in &step.tries {
                        div {
                            (phase(attempt.phase)) (attempt.attempt) ": " (attempt.outcome)
                            @if let Some(ended) = attempt.ended { small { " after " (duration(ended.since(attempt.began))) } }
                            @if let Some(worker) = &attempt.worker { (display::worker_label(worker)) }
                            @if let Some(failure) = attempt.failure.as_ref().filter(|failure| failure.message != view.last.message) { small { ", " (status_first(&failure.message)) } }
                        }
                    }
                }
            }
            @if let Some(reason) = &run_page.broken { dt { "Journal" } dd { (display::message(reason)) } }
        }
        @match view.call {
            Some(call) => (later_steps(context, details, review_facts, call)),
            None => (signals_and_steps(context, details, review_facts)),
        }
    }
}

/// Renders the notes and actions on this review, oldest first.
fn notes(records: &[Recorded], review: u32, now: Timestamp) -> Html {
    // Records about the whole run are relevant to each of its reviews.
    let related: Vec<&Recorded> =
        records.iter().filter(|recorded| recorded.deed.review.is_none_or(|number| number == review)).collect();
    html! { @if !related.is_empty() { h2 { "Notes and actions" } (super::audit::compact_list(&related, now)) } }
}

/// Returns the URL to redirect to after an action. With `seen`, the page reports the decision's progress.
pub(crate) fn redirect_url(context: &RequestContext, run: RunId, review: u32, seen: Option<u64>) -> String {
    let query = Fields::default().with("seen", seen.map(|seen| seen.to_string()).as_deref()).query_string();
    format!("{}{query}", context.review_url(run, review))
}
