//! The top of a run's page: why the run is not moving, what to do next, its facts and its reviews.

use super::stall::{self, Stall};
use super::{amounts, reviews};
use crate::context::RequestContext;
use crate::error::PageResult;
use crate::{components, display};
use maud::{Html, html};
use saga_core::Timestamp;
use saga_core::decide::State;
use saga_core::journal::Reason;
use saga_core::operator::{Amounts, Relation, RunDetails, RunPage};
use saga_operator::text::status_first;
use saga_operator::timeline::Row;

/// Renders the link to the action that the run waits for, if it waits for a person.
pub(crate) fn primary_button(
    context: &RequestContext,
    page: &RunPage,
    timeline: &[Row],
    can_resume: bool,
) -> Option<Html> {
    let open = page.questions.iter().filter(|review| !review.offers.is_empty());
    let own = open.min_by_key(|review| !review.is_blocking()).map(|review| {
        let label = match review.reason {
            _ if review.offers.iter().all(|offer| offer.refused.is_some()) => "Open the review",
            Reason::AnswerWanted => "Answer",
            _ => "Decide",
        };
        (context.review_url(review.run, review.review), label)
    });
    // The stall reason names the last open child too.
    let of_child = timeline.iter().rev().filter(|row| row.depth > 0 && row.is_open()).find_map(|row| row.review);
    let of_child = of_child.map(|(run, review)| (context.review_url(run, review), "Open the child's review"));
    let resume = if can_resume { Some(("#resume-form".to_owned(), "Resume")) } else { None };
    let (url, label) = own.or(of_child).or(resume)?;
    Some(html! { a.button.primary href=(url) { (label) } })
}

pub(crate) async fn overview(
    context: &RequestContext,
    details: &RunDetails,
    in_children: &Amounts,
    button: Option<&Html>,
    now: Timestamp,
) -> PageResult<Html> {
    let RunDetails { page, amounts: totals, related, trace_id, .. } = details;
    let status = &page.status;
    let operator = &context.operator;
    let own = Stall::of(status);
    let is_quoted = |error: &str| own.as_ref().is_some_and(|own| own.error.is_some() || own.activity.contains(error));
    let error = status.error.as_deref().filter(|error| !is_quoted(error)).unwrap_or_default();
    let child_errors = operator.child_errors(std::slice::from_ref(status)).await?;
    let of_child = child_errors.get(&status.run).map(|error| Stall::of_child(error));
    let mut stalls = Vec::from_iter(own.into_iter().chain(of_child));
    for stall in &mut stalls {
        stall.name_runs(operator).await?;
    }
    let error = operator.with_run_name(error).await?;
    Ok(html! {
        @if !stalls.is_empty() { (stall::notice(&stalls, button)) }
        @else if let Some(button) = button { p.why { span { "A person is needed." } (button) } }
        @if let Some(broken) = &page.broken { p.notice.bad { "The journal is damaged or does not match the code. This page shows what can be read. " (display::message(broken)) } }
        dl.facts.across {
            div { dt { "Started" } dd { (display::time(status.created)) ", " (display::ago(status.created, now)) } }
            div { dt { "Updated" } dd { (display::ago(status.updated, now)) } }
            @if !totals.is_empty() { div { dt { "Amounts" } dd { (amounts::nonzero_sums(totals)) } } }
            @if !in_children.is_empty() { div { dt { "Amounts of child runs" } dd { (amounts::nonzero_sums(in_children)) } } }
            @if let Some(step) = &status.step { div { dt { "At step" } dd { (step) } } }
            @if let Some(until) = status.until { div { dt { @if status.retrying.is_empty() { "Waits until" } @else if status.retrying.iter().all(|call| call.breaker.is_some()) { "Waits at most until" } @else { "Next attempt" } } dd { (display::time(until)) } } }
            @if !error.is_empty() { div { dt { "Last error" } dd.value { (display::message(status_first(&error))) } } }
            @if let Some(deadline) = page.deadline && !status.state.is_terminal() { div { dt { "Deadline" } dd { (display::time(deadline)) } } }
            @if !status.tenant.is_empty() { div { dt { "Tenant" } dd { (status.tenant) } } }
            div { dt { "Owner" } dd { (page.owner) } }
            @if let Some(parent) = page.parent { div { dt { "Child of" } dd { a href=(context.run_url(parent)) { (operator.run_name(parent).await?) } } } }
            @if status.cancel_requested && !status.state.is_terminal() { div { dt { "Cancel" } dd { "requested" } } }
        }
        dl.facts {
            dt { "Run" } dd { code.break { (status.run) } }
            @for (relation, run) in related { dt { "Related" } dd { a href=(context.run_url(*run)) { (relation) } @if *relation == Relation::Detached { ": " (operator.run_name(*run).await?) } } }
            @if let Some(inputs) = &page.inputs { dt { "Input" } dd { (components::value(context, inputs)) } }
            @if let Some(pairs) = &details.context { dt { "Context" } dd { (components::value(context, pairs)) } }
            @for label in page.labels() { dt { "Label" } dd { code.break { (label) } } }
            @if let Some(trace) = trace_id { dt { "Trace" } dd { code.break { (trace) } } }
            @if let Some(state) = page.published_state() { dt { "Published state" } dd { (components::value(context, state)) } }
            @if let Some(result) = &page.result { dt { "Result" } dd {
                // The result of a refused run is its error again.
                @if status.state == State::Refused { details.rest { summary { "The fields of the error" } (components::value(context, result)) } }
                @else { (components::value(context, result)) }
            } }
        }
    })
}

/// Renders the run's reviews. It omits a message that [`overview`] or an earlier row shows.
pub(crate) fn review_table(context: &RequestContext, page: &RunPage, now: Timestamp) -> Html {
    let mut shown = Vec::from_iter(page.status.quarantined.iter().chain(&page.status.error));
    let mut messages = Vec::new();
    for review in &page.questions {
        let message = &review.last.message;
        messages.push(if shown.contains(&message) { None } else { Some(status_first(message)) });
        shown.push(message);
    }
    html! {
        table.lines {
            thead { tr { th { "Opened" } th { "Review" } th { "Owner" } th { "State" } } }
            tbody { @for (review, message) in page.questions.iter().zip(messages) { tr data-row {
                td.age data-label="Opened" { (display::ago(review.opened, now)) }
                td.what {
                    a href=(context.review_url(review.run, review.review)) { (reviews::title(review)) }
                    @if let Some(message) = message { div { small.value { (display::message(message)) } } }
                }
                td data-label="Owner" { (review.owner) @if let Some(assignee) = &review.assignee { " \u{2192} " b { (assignee) } } }
                td { (reviews::status_badge(review)) }
            } } }
        }
    }
}
