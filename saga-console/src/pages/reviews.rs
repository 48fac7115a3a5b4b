//! The list of reviews, oldest first.

use super::filter::{code, code_fields};
use super::rewind;
use crate::components::{self, PAGE_SIZE};
use crate::context::RequestContext;
use crate::error::PageResult;
use crate::fields::Fields;
use crate::query::Query;
use crate::{display, layout};
use axum::response::IntoResponse;
use maud::{Html, html};
use saga_core::journal::Reason;
use saga_core::operator::{Answer, ReviewView, Right};
use saga_core::store::{ReviewFilter, ReviewQuery};
use saga_core::{RunId, Timestamp};
use saga_operator::text::status_first;
use saga_operator::{Code, SKIP};

/// The largest number of reviews that a page counts, because counting reads them.
const MAX_COUNT: u64 = 5_000;

pub(crate) async fn list(context: RequestContext) -> PageResult {
    let query = &context.query;
    let form = form(&context);
    let mut parser = Query::new(query);
    let review_filter = filter(&mut parser);
    let pagination = parser.pagination(parse_cursor);
    let awaiting_approval = parser.value("agreement", "yes or no", yes_or_no).unwrap_or_default();
    let (review_filter, pagination) = match parser.finish((review_filter, pagination)) {
        Ok(parsed) => parsed,
        Err(invalid) => return Ok(invalid.page(&context, "Reviews", &form)),
    };
    if awaiting_approval {
        return proposals(&context, review_filter, &form).await;
    }
    let operator = &context.operator;
    let cloned_filter = || review_filter.clone();
    let by_cursor = |(run, review), limit| operator.query_reviews_after(cloned_filter(), run, review, limit);
    let mut reviews = pagination.fetch(by_cursor, |page| operator.query_reviews(cloned_filter(), page)).await?;
    let page_links = components::paginate(&context, &mut reviews, |review| format!("{}/{}", review.run, review.review));
    let now = context.operator.client().now().await?;
    let notices = rewinds_to_approve(&context, &review_filter).await?;
    let total = count(&context, review_filter.clone()).await?;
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
                p.totals { b { (total) } @if total == "1" { " review" } @else { " reviews" } }
                (selection(&context, &review_filter, &reviews, None, now).await?)
            }
            (page_links)
        }
    };
    Ok(layout::page(&context, "Reviews", &content).into_response())
}

/// Counts the matching reviews. A large count is a lower bound.
pub(crate) async fn count(context: &RequestContext, query: ReviewQuery) -> PageResult<String> {
    let count = context.operator.count_reviews(query, MAX_COUNT).await?;
    Ok(if count > MAX_COUNT { format!("{MAX_COUNT}+") } else { count.to_string() })
}

/// Returns whether batches decide the reviews with this reason.
fn suits_a_batch(reason: Reason) -> bool {
    !matches!(reason, Reason::AnswerWanted | Reason::Discrepancy)
}

/// Returns the filter for the runs of the matching reviews, or `None` if it would also select other runs.
fn run_filter(fields: &Fields, ReviewQuery { filter, .. }: &ReviewQuery) -> Option<Fields> {
    // The run list cannot filter by owner or by assignee.
    let filters_by_person = filter.owner.is_some() || filter.assignee.is_some();
    if filters_by_person || !filter.reason.is_none_or(suits_a_batch) {
        return None;
    }
    // The row of a quarantined run names a step, but its review does not. With a `step` filter, the run list would
    // therefore include quarantined runs that the review list omits.
    let states = if fields.get("step").is_some() { "state=review" } else { "state=review&state=quarantined" };
    let mut runs = Fields::parse(states.as_bytes());
    for name in ["saga", "tenant", "step", "reason", "code", "no_code"] {
        runs = runs.with(name, fields.get(name));
    }
    Some(runs)
}

/// Renders the table, with the controls that start a batch if the user can. `action` preselects the batch's action.
async fn selection(
    context: &RequestContext,
    query: &ReviewQuery,
    reviews: &[ReviewView],
    action: Option<&str>,
    now: Timestamp,
) -> PageResult<Html> {
    let selectable = context.operator.may_not(Right::Act).is_none() && reviews.iter().any(is_selectable);
    let table = list_table(context, reviews, selectable, now).await?;
    Ok(html! {
        @if selectable {
            form #chosen action=(context.url("/batches/new")) {
                input type="hidden" name="chosen" value="yes";
                @if let Some(action) = action { input type="hidden" name="do" value=(action); }
                p.bulk {
                    @if let Some(runs) = run_filter(&context.query, query) {
                        a.button href={ (context.url("/batches/new")) (runs.with("do", action).query_string()) } { "Decide all matching reviews\u{2026}" }
                    }
                    button type="submit" { "Decide the selected reviews\u{2026}" }
                }
                (table)
            }
        } @else { (table) }
    })
}

fn is_selectable(review: &ReviewView) -> bool {
    review.decided.is_none() && suits_a_batch(review.reason)
}

/// Like [`proposed_rewinds`], but only for a user who can approve them.
pub(crate) async fn rewinds_to_approve(context: &RequestContext, query: &ReviewQuery) -> PageResult<Vec<Html>> {
    let can_approve = context.operator.may_not(Right::Approve).is_none();
    if can_approve { proposed_rewinds(context, query).await } else { Ok(Vec::new()) }
}

/// Renders a notice for each rewind that others have proposed.
async fn proposed_rewinds(context: &RequestContext, query: &ReviewQuery) -> PageResult<Vec<Html>> {
    let rewinds = context.operator.rewinds_awaiting_approval(&query.filter).await?;
    let matching = rewinds.iter().filter(|(row, _)| query.access.allows_tenant(&row.tenant));
    Ok(matching
        .map(|(row, preview)| rewind::notice(context, preview, &format!("{} {}", row.definition.saga, row.key)))
        .collect())
}

/// Lists the decisions, answers and rewinds that others have proposed.
async fn proposals(context: &RequestContext, review_filter: ReviewQuery, form: &Html) -> PageResult {
    let operator = &context.operator;
    let notices = proposed_rewinds(context, &review_filter).await?;
    let mut reviews = operator.query_reviews_awaiting_approval(review_filter.clone(), PAGE_SIZE + 1).await?;
    let has_more = reviews.len() > PAGE_SIZE as usize;
    reviews.truncate(PAGE_SIZE as usize);
    let now = operator.client().now().await?;
    let content = html! {
        div.title { h1 { "Reviews" } p { "Proposals from others that need a second person's approval." } }
        (components::collapsible_filter(&context.query, form))
        @if let Some(reason) = operator.may_not(Right::Approve) { p.hint { "You cannot approve these: " (reason) "." } }
        section #reviews data-live {
            @for notice in &notices { (notice) }
            @if !reviews.is_empty() { (selection(context, &review_filter, &reviews, Some("approve"), now).await?) }
            @else if notices.is_empty() { p.empty { "Nothing is awaiting your approval." } }
            @if has_more { p.pagination { "These are the oldest " (PAGE_SIZE) ". More follow as these are settled." } }
        }
    };
    Ok(layout::page(context, "Reviews", &content).into_response())
}

fn form(context: &RequestContext) -> Html {
    let query = &context.query;
    let user_id = &context.operator.principal().actor.id;
    let is_set = |name: &str| query.get(name).and_then(yes_or_no) == Some(true);
    html! {
        form.filter data-filter {
            (components::select(query, "reason", "Reason", "any", Reason::every().map(|reason| (reason.name(), display::reason(reason)))))
            (components::text_field(query, "saga", "Saga"))
            (components::text_field(query, "step", "Step"))
            (code_fields(query))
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

/// Renders a table with one row per review. With `selectable`, each review that a batch can decide gets a checkbox.
pub(crate) async fn list_table(
    context: &RequestContext,
    reviews: &[ReviewView],
    selectable: bool,
    now: Timestamp,
) -> PageResult<Html> {
    let amounts = context.operator.amounts_in_review(reviews).await?;
    let names = context.operator.run_names(reviews.iter().map(|review| review.key.as_str()).collect()).await?;
    Ok(html! {
        table.lines {
            thead { tr { @if selectable { th.box { span.unseen { "Selected" } } } th { "Open for" } th { "Review" } th { "Run" } th { "What is known" } th { "Owner" } th { "State" } @if !amounts.is_empty() { th.sum { "Amount" } } } }
            tbody { @for review in reviews { tr data-row {
                @let name = names.of(&review.tenant, &review.key);
                @if selectable { td.box { @if is_selectable(review) { input type="checkbox" name="run" value=(review.run) aria-label={ "Select " (name) }; } } }
                (cells(context, review, &name, now))
                @if !amounts.is_empty() { td.sum { @if let Some(amount) = amounts.get(&(review.run, review.review)) { span.amount { (amount) } } } }
            } } }
        }
    })
}

/// The engine's own message about a stopped run is a paragraph, which the review's page has. A row gets its short phrase.
fn short_message(review: &ReviewView) -> String {
    match Code::of(&review.last) {
        Some(code) if code.is_reserved() && review.is_blocking() => format!("It {}", code.problem().replace('`', "")),
        _ => status_first(&review.last.message),
    }
}

fn cells(context: &RequestContext, review: &ReviewView, name: &str, now: Timestamp) -> Html {
    let last = &review.last;
    let message = short_message(review);
    html! {
        td.age data-label="Open for" { (display::age(review.opened, now)) }
        td.what {
            a href=(context.review_url(review.run, review.review)) { (title(review)) }
        }
        // The name of a child already ends with its saga.
        td.run { @if name == review.key { (review.saga) " " } span.key.path[name != review.key] title=(name) { (name) } (display::tenant(&review.tenant)) }
        td.long title=(message) {
            @if let Some(reference) = &last.reference { code title="The remote service's reference" { (reference) } " " }
            (display::message(&message))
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
    let problem = display::problem(review.reason, review.last.code.as_deref());
    format!("{}: {problem}", review.step.as_deref().unwrap_or("the run"))
}

/// Renders the status badge of a review.
pub(crate) fn status_badge(review: &ReviewView) -> Html {
    html! {
        @match (&review.decided, &review.proposed) {
            (Some(Answer::Already { by, what, .. }), _) if review.offers.is_empty() => {
                span.state.completed title={ "by " (by) } {
                    @if what == SKIP { "skipped" } @else { (display::plain(what)) }
                }
            }
            (Some(Answer::Already { by, .. }), _) => span.state.running title={ "decided by " (by) } { "being carried out" },
            (_, Some(proposed)) => span.state.waiting title={ "proposed by " (proposed.by) } {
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
    let mut reviews: ReviewQuery = filter.into();
    if let Some(tenant) = query.text("tenant") {
        reviews = reviews.tenant(tenant);
    }
    reviews.step = query.text("step");
    reviews.code = code(query);
    reviews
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
