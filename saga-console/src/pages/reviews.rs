//! The list of reviews, oldest first. This is the console's home page.

use super::rewind;
use crate::components::{self, PAGE_SIZE};
use crate::context::RequestContext;
use crate::error::PageResult;
use crate::fields::Fields;
use crate::query::Query;
use crate::{display, layout};
use axum::response::IntoResponse;
use maud::{Markup, html};
use saga_core::journal::{Amount, Reason};
use saga_core::operator::{Answer, ReviewView, Right};
use saga_core::store::{ReviewFilter, ReviewQuery};
use saga_core::{RunId, Timestamp};
use std::collections::BTreeMap;

pub(crate) async fn list(context: RequestContext) -> PageResult {
    let query = &context.query;
    let form = form(&context);
    let mut parser = Query::new(query);
    let (review_filter, pagination) = (filter(&mut parser), parser.pagination(parse_cursor));
    let awaiting_approval = parser.value("agreement", "yes or no", yes_or_no).unwrap_or_default();
    let (review_filter, pagination) = match parser.finish((review_filter, pagination)) {
        Ok(parsed) => parsed,
        Err(invalid) => return Ok(invalid.page(&context, "Reviews", &form)),
    };
    if awaiting_approval {
        return proposals(&context, review_filter, &form).await;
    }
    let (operator, cloned_filter) = (&context.operator, || review_filter.clone());
    let by_cursor = |(run, review), limit| operator.query_reviews_after(cloned_filter(), run, review, limit);
    let mut reviews = pagination.fetch(by_cursor, |page| operator.query_reviews(cloned_filter(), page)).await?;
    let page_links = components::paginate(&context, &mut reviews, |review| format!("{}/{}", review.run, review.review));
    let now = context.operator.client().now().await?;
    let amounts = operator.amounts_in_review(&reviews).await?;
    let can_approve = operator.may_not(Right::Approve).is_none();
    let notices = if can_approve { proposed_rewinds(&context, &review_filter).await? } else { Vec::new() };
    let is_filtered = query.first_page().filled().next().is_some();
    let content = html! {
        div.title {
            h1 { "Reviews" }
            p { "Decisions that wait for a person, oldest first." }
            nav.more-links aria-label="More about these reviews" { a href={ (context.url("/reviews.csv")) (query.first_page().query_string()) } { "Download as CSV" } }
        }
        (components::collapsible_filter(query, &form))
        section #reviews data-live {
            @for notice in &notices { (notice) }
            @if reviews.is_empty() {
                p.empty { @if is_filtered { "No reviews match this filter." } @else { "No reviews are open." } }
            } @else {
                (table(&context, &reviews, &amounts, now))
            }
            (page_links)
        }
    };
    Ok(layout::page(&context, "Reviews", &content).into_response())
}

/// Renders a notice for each rewind that others have proposed.
async fn proposed_rewinds(context: &RequestContext, query: &ReviewQuery) -> PageResult<Vec<Markup>> {
    let rewinds = context.operator.rewinds_awaiting_approval(&query.filter).await?;
    let matching = rewinds.iter().filter(|(row, _)| query.access.allows_tenant(&row.tenant));
    Ok(matching
        .map(|(row, preview)| rewind::notice(context, preview, &format!("{} {}", row.definition.saga, row.key)))
        .collect())
}

/// Lists the decisions, answers and rewinds that others have proposed.
async fn proposals(context: &RequestContext, review_filter: ReviewQuery, form: &Markup) -> PageResult {
    let operator = &context.operator;
    let notices = proposed_rewinds(context, &review_filter).await?;
    let mut reviews = operator.query_reviews_awaiting_approval(review_filter, PAGE_SIZE + 1).await?;
    let has_more = reviews.len() > PAGE_SIZE as usize;
    reviews.truncate(PAGE_SIZE as usize);
    let (amounts, now) = (operator.amounts_in_review(&reviews).await?, operator.client().now().await?);
    let content = html! {
        div.title { h1 { "Reviews" } p { "Proposals from others that need a second person's approval." } }
        (components::collapsible_filter(&context.query, form))
        @if let Some(reason) = operator.may_not(Right::Approve) { p.hint { "You cannot approve these: " (reason) "." } }
        section #reviews data-live {
            @for notice in &notices { (notice) }
            @if !reviews.is_empty() { (table(context, &reviews, &amounts, now)) }
            @else if notices.is_empty() { p.empty { "Nothing is awaiting your approval." } }
            @if has_more { p.pagination { "These are the oldest " (PAGE_SIZE) ". More follow as these are settled." } }
        }
    };
    Ok(layout::page(context, "Reviews", &content).into_response())
}

fn form(context: &RequestContext) -> Markup {
    let (query, user_id) = (&context.query, &context.operator.principal().actor.id);
    let is_set = |name: &str| query.get(name).and_then(yes_or_no) == Some(true);
    html! {
        form.filter data-filter {
            (components::select(query, "reason", "Reason", "any", Reason::every().map(|reason| (reason.name(), display::reason(reason)))))
            (components::text_field(query, "saga", "Saga"))
            (components::text_field(query, "tenant", "Tenant"))
            (components::text_field(query, "owner", "Owner"))
            (components::text_field(query, "assignee", "Assigned to"))
            label.tick { input type="checkbox" name="settled" value="yes" checked[is_set("settled")]; span { "Include settled" } }
            @if is_set("agreement") || context.operator.may_not(Right::Approve).is_none() {
                label.tick { input type="checkbox" name="agreement" value="yes" checked[is_set("agreement")]; span { "Awaiting my approval" } }
            }
            button type="submit" { "Show" }
            @if query.get("assignee") == Some(user_id) { a href=(context.reviews_url()) { "All reviews" } }
            @else { a href={ (context.reviews_url()) (Fields::default().with("assignee", Some(user_id)).query_string()) } { "Assigned to me" } }
        }
    }
}

/// Renders a table with one row per review.
pub(crate) fn table(
    context: &RequestContext,
    reviews: &[ReviewView],
    amounts: &BTreeMap<(RunId, u32), Amount>,
    now: Timestamp,
) -> Markup {
    html! {
        table.lines {
            thead { tr { th { "Open for" } th { "Review" } th { "Run" } th { "What is known" } th { "Owner" } th { "State" } @if !amounts.is_empty() { th.sum { "Amount" } } } }
            tbody { @for review in reviews { tr data-row {
                (cells(context, review, now))
                @if !amounts.is_empty() { td.sum { @if let Some(amount) = amounts.get(&(review.run, review.review)) { span.amount { (amount) } } } }
            } } }
        }
    }
}

fn cells(context: &RequestContext, review: &ReviewView, now: Timestamp) -> Markup {
    let last = &review.last;
    html! {
        td.age data-label="Open for" { (display::age(review.opened, now)) }
        td.what {
            a href=(context.review_url(review.run, review.review)) { (title(review)) }
        }
        td.run { (review.saga) " " span.key title=(review.key) { (review.key) } (display::tenant(&review.tenant)) }
        td.long title=(last.message) {
            @if let Some(reference) = &last.reference { code title="The remote service's reference" { (reference) } " " }
            (last.message)
        }
        td data-label="Owner" {
            (review.owner)
            @if review.level > 0 { " " small { "escalated " (display::times(review.level)) } }
            @if let Some(assignee) = &review.assignee { " \u{2192} " b { (assignee) } }
        }
        td { (status_badge(review)) }
    }
}

/// Returns a review's title: its step and the reason why it was opened.
pub(crate) fn title(review: &ReviewView) -> String {
    format!("{}: {}", review.step.as_deref().unwrap_or("the run"), display::reason(review.reason))
}

/// Renders the status badge of a review.
pub(crate) fn status_badge(review: &ReviewView) -> Markup {
    html! {
        @match (&review.decided, &review.proposed) {
            (Some(Answer::Already { by, what, .. }), _) if review.offers.is_empty() => {
                span.state.completed title={ "by " (by) } { (display::plain(what)) }
            }
            (Some(Answer::Already { by, .. }), _) => span.state.running title={ "decided by " (by) } { "being carried out" },
            (_, Some(proposed)) => span.state.waiting title={ (display::plain(proposed.action.name())) ", proposed by " (proposed.by) } {
                "needs a second person"
            }
            _ => span.state.review { "open" }
        }
    }
}

/// Parses the review filter.
pub(crate) fn filter(query: &mut Query<'_>) -> ReviewQuery {
    let reasons = Vec::from_iter(Reason::every().map(Reason::name)).join(", ");
    let filter = ReviewFilter {
        settled: query.value("settled", "yes or no", yes_or_no).unwrap_or_default(),
        run: None,
        saga: query.text("saga"),
        owner: query.text("owner"),
        reason: query.value("reason", &format!("one of {reasons}"), Reason::named),
        assignee: query.text("assignee"),
    };
    query.text("tenant").into_iter().fold(filter.into(), ReviewQuery::tenant)
}

/// Parses the pagination cursor: `run/review`.
fn parse_cursor(text: &str) -> Option<(RunId, u32)> {
    let (run, review) = text.split_once('/')?;
    Some((run.parse().ok()?, review.parse().ok()?))
}

fn yes_or_no(text: &str) -> Option<bool> {
    match text {
        "yes" | "true" | "on" | "1" => Some(true),
        "no" | "false" | "off" | "0" => Some(false),
        _ => None,
    }
}
