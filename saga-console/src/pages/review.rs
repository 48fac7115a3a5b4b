//! The page of one review. Decides which evidence stands beside the decisions, and what somebody has to know before
//! they decide.

use super::decision_forms::{Case, choices, undos};
use super::reviews::{stands, title};
use super::steps::{failure, phase};
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::display;
use crate::error::PageError;
use crate::extractors::OfReview;
use crate::fields::{Fields, part};
use crate::layout;
use axum::Extension;
use axum::response::{IntoResponse, Response};
use maud::{Markup, html};
use saga_core::decide::Planned;
use saga_core::journal::{Action, Reason};
use saga_core::operator::{
    Amounts, CarriedOut, HistoryEntry, OperatorAction, ReviewView, RunDetails, RunPage, StepFacts, StepPage,
};
use saga_core::store::audit::Recorded;
use saga_core::{RunId, Timestamp};
use saga_operator::text::duration;

pub(crate) async fn show(
    Extension(context): Extension<RequestContext>,
    OfReview(run, review): OfReview,
) -> Result<Response, PageError> {
    page(&context, run, review, None).await
}

/// The page, also as the answer to somebody whose decision was refused: then with the state as it is now, and with what
/// they wrote.
pub(crate) async fn page(
    context: &RequestContext,
    run: RunId,
    review: u32,
    form_error: Option<FormError>,
) -> Result<Response, PageError> {
    let RunDetails { page: all, amounts, mut step_facts, .. } = context.operator.run_details(run, false).await?;
    let Some(question) = all.questions.iter().find(|question| question.review == review) else {
        return Err(PageError::missing("review"));
    };
    // A journal that cannot be read has no preview; the review says why.
    let plan = context.operator.preview(run).await.unwrap_or_default();
    let now = context.operator.client().now().await?;
    let handed_in = match context.query.number("seen") {
        Some(seen) => Some(context.operator.carried_out(run, review, seen).await?),
        None => None,
    };
    let title = title(question);
    let step = question.call.and_then(|call| all.steps.iter().find(|step| step.view.call == call));
    let facts = question.call.and_then(|call| step_facts.remove(&call)).unwrap_or_default();
    let worth = Some(amounts).filter(|amounts| !amounts.is_empty());
    let failed = context.operator.last_failed_decision(&all, review).await?;
    let (mut approval, mut withdrawal) = (None, None);
    if let Some(proposed) = &question.proposed {
        let approve = OperatorAction::Approve { run, review, proposed_at: proposed.at, seen: None };
        approval = context.operator.plan(approve).await?.refusal;
        withdrawal = context.operator.plan(OperatorAction::Withdraw { run, review }).await?.refusal;
    }
    let cancelled = all.status.cancel_requested && !all.status.state.is_terminal();
    let typed = form_error.as_ref().map(|form_error| form_error.typed.clone()).unwrap_or_default();
    let output = context.operator.expected_output(run, review).await?;
    let form = context.operator.answer_form(run, review).await?;
    let case = Case {
        context,
        question,
        step,
        plan: &plan,
        cancelled,
        output: output.as_ref(),
        form: form.as_ref(),
        typed: &typed,
        approval,
        withdrawal,
    };
    // What an open form is about: whoever writes in one is told when it changes.
    let proposed = question.proposed.as_ref().map_or(0, |proposed| proposed.at.0);
    let version = format!("{}-{proposed}-{cancelled}-{}", question.length, question.decided.is_some());
    let run_page = context.to(format_args!("/runs/{run}"));
    let page = layout::page(
        context,
        &title,
        &html! {
            p.crumbs { a href=(context.to("/questions")) { "Reviews" } " / " a href=(run_page) { (question.saga) " " (question.key) } }
            div.title {
                h1 { (title) }
                div #stands data-live { (stands(question)) }
            }
            (components::form_error(form_error.as_ref()))
            div #handed data-live { @if let Some(handed_in) = &handed_in { (became(context, question, handed_in)) } }
            div #outcome data-live { (outcome(step, handed_in.as_ref())) }
            div #news data-live { (news(context, &all, question, &plan, failed, now)) }
            div.two {
                div {
                    section #evidence data-live aria-label="What is known" { (evidence(&all, question, step, &facts, worth.as_ref(), now)) }
                    section #notes data-live { (notes(&all.deeds, review, now)) }
                }
                section #choices data-live data-length=(version) aria-label="Decisions" { (choices(&case)) }
            }
        },
    );
    let status = form_error.map(|form_error| form_error.status).unwrap_or_default();
    Ok((status, page).into_response())
}

/// What somebody has to know before they decide: that the run is being cancelled, and what became of a decision before.
fn news(
    context: &RequestContext,
    all: &RunPage,
    question: &ReviewView,
    plan: &[Planned],
    failed: Option<&HistoryEntry>,
    now: Timestamp,
) -> Markup {
    let about = |recorded: &&Recorded| recorded.refused.is_none() && recorded.deed.review == Some(question.review);
    let is_mine = |recorded: &Recorded| context.operator.is_self(&recorded.deed.actor.id);
    let cancel = all.deeds.iter().rfind(|recorded| recorded.deed.action == "cancel" && recorded.refused.is_none());
    let is_open = !question.offers.is_empty();
    let mine = all.deeds.iter().filter(about).rfind(|recorded| recorded.deed.action == "propose" && is_mine(recorded));
    let given_up = mine.filter(|_| is_open && question.proposed.is_none()).and_then(|mine| {
        let ended = |recorded: &&Recorded| {
            recorded.number > mine.number && recorded.deed.gave_up_proposal_of(&mine.deed.actor.id)
        };
        all.deeds.iter().filter(about).find(ended).filter(|recorded| !is_mine(recorded))
    });
    html! {
        @if is_open && all.status.cancel_requested && !matches!(question.reason, Reason::AnswerWanted | Reason::Discrepancy) {
            div.notice.warn {
                @match cancel {
                    Some(cancel) => { b { (cancel.deed.actor.name) } " cancelled this run " (display::age(cancel.at, now)) " ago: " (components::said(&cancel.deed.why)) }
                    None => "This run is being cancelled."
                }
                " Once this review is decided, the run undoes its effects."
                (undos(plan))
            }
        }
        @if let Some(failed) = failed.filter(|_| is_open) { p.notice.warn { "A decision failed " (display::age(failed.at, now)) " ago: " (failed.words) } }
        @if let Some(by) = given_up {
            div.notice.warn { "What you proposed is no longer open. " b { (by.deed.actor.name) } ": " (by.deed.in_words()) " " (components::said(&by.deed.why)) }
        }
    }
}

/// What a worker did with the decision that this page sent.
fn became(context: &RequestContext, question: &ReviewView, carried_out: &CarriedOut) -> Markup {
    let run = question.run;
    html! {
        @match carried_out {
            CarriedOut::Yes { action } => p.notice.good role="status" {
                @match (action, question.reason) {
                    (Action::MarkApplied, Reason::AnswerWanted) => "The run has the answer. ",
                    (Action::MarkUndone, Reason::Discrepancy) => "Recorded: it is put right. ",
                    _ => { "Carried out: " (display::plain(action.name())) ". " }
                }
                a href=(context.to("/questions")) { "Back to the reviews" }
                " or " a href=(context.to(format_args!("/runs/{run}"))) { "see what the run did next" }
            }
            CarriedOut::No { why } => p.notice.bad role="status" {
                "A worker could not carry this out" @if !question.offers.is_empty() { ", and the review is still open" } ": " (why)
            }
            CarriedOut::NotYet => p.notice role="status" data-soon { "Accepted. A worker that has the saga's code will carry it out." }
        }
    }
}

/// Whether it worked, where something was sent. It stands apart, so that no link moves under somebody's hand.
fn outcome(step: Option<&StepPage>, carried_out: Option<&CarriedOut>) -> Markup {
    let is_sent = |action: &Action| matches!(action, Action::Retry | Action::Verify | Action::Compensate);
    let sent = matches!(carried_out, Some(CarriedOut::Yes { action }) if is_sent(action));
    let last = step.filter(|_| sent).and_then(|step| Some((step, step.tries.last()?)));
    html! {
        @if let Some((step, last)) = last {
            p.notice data-soon[last.ended.is_none()] { "The last attempt of " b { (step.view.step) } ": " (phase(last.phase)) (last.outcome) "." }
        }
    }
}

fn evidence(
    all: &RunPage,
    question: &ReviewView,
    step: Option<&StepPage>,
    facts: &StepFacts,
    worth: Option<&Amounts>,
    now: Timestamp,
) -> Markup {
    html! {
        h2 { "What is known" }
        dl.facts {
            @match question.reason {
                Reason::AnswerWanted => {
                    dt { "Asked" } dd.value { (question.last.message) }
                    @if let Some(until) = all.status.until.filter(|_| question.decided.is_none()) { dt { "The run waits until" } dd { (display::time(until)) } }
                    @if let Some(inputs) = &all.inputs { dt { "Input of the run" } dd { (components::value(inputs)) } }
                    @if let Some(state) = all.shown_state() { dt { "The run shows" } dd { (components::value(state)) } }
                }
                Reason::Discrepancy => { dt { "What differs" } dd { (failure(&question.last)) } dt { "The run" } dd { (display::state_of(&all.status)) } }
                _ => { dt { "Last answer" } dd { (failure(&question.last)) } }
            }
            @for label in all.labels() { dt { "Label" } dd { code.break { (label) } } }
            @if let Some(first) = &question.first { dt { "First error" } dd { (failure(first)) } }
            @if let Some(amount) = &facts.amount { dt { "Amount" } dd { b.amount { (amount) } } }
            @if let Some(worth) = worth { dt { "Amounts of the run" } dd { (super::amounts::brief(worth)) } }
            dt { "Owner" } dd {
                (question.owner)
                @if question.level > 0 { small { " escalated " (display::times(question.level)) } }
            }
            dt { "Opened" } dd { (display::age(question.opened, now)) " ago" }
            dt { "Assigned to" } dd { (question.assignee.as_deref().unwrap_or("nobody")) }
            @if !question.tenant.is_empty() { dt { "Tenant" } dd { (question.tenant) } }
            @if let Some(step) = step {
                @if let Some(promise) = &step.promise { dt { "Step" } dd { (step.view.step) ": " (super::steps::declares(promise, Some(facts))) } }
                dt { "Effect" } dd { (step.view.state) }
                dt { "Key" } dd { code.break { (step.key) } (super::steps::other_key_forms(question.run, step)) @if let Some(link) = &facts.link { div { (super::steps::other_side(link)) } } }
                @for (name, text) in &step.view.inputs { dt { (name) } dd { (components::value(text)) } }
                dt { "Attempts" } dd {
                    @for attempt in &step.tries {
                        div {
                            (phase(attempt.phase)) (attempt.attempt) ": " (attempt.outcome)
                            @if let Some(ended) = attempt.ended { small { " after " (duration(ended.since(attempt.began))) } }
                            @if let Some(worker) = &attempt.worker { (display::by_worker(worker)) }
                            @if let Some(failure) = &attempt.failure { small { ", " (failure.message) } }
                        }
                    }
                }
            }
            @if let Some(why) = &all.broken { dt { "Journal" } dd { (why) } }
        }
    }
}

/// What people did and wrote about this review, newest last.
fn notes(deeds: &[Recorded], review: u32, now: Timestamp) -> Markup {
    // What is about the run as a whole matters to each of its reviews.
    let about: Vec<&Recorded> = deeds.iter().filter(|deed| deed.deed.review.is_none_or(|of| of == review)).collect();
    html! { @if !about.is_empty() { h2 { "Notes and actions" } (super::audit::deeds(&about, now)) } }
}

/// The address of a review, after somebody did something about it.
pub(crate) fn back(context: &RequestContext, run: RunId, review: u32, seen: Option<u64>) -> String {
    let query = Fields::default().with("seen", seen.map(|seen| seen.to_string()).as_deref()).link();
    context.to(format_args!("/runs/{}/questions/{review}{query}", part(&run.to_string())))
}
