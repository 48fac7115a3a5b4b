//! The list of reviews, oldest first: the first page that people see. Decides what stands on the line of each.

use super::rewind;
use crate::components::{self, LINES};
use crate::context::RequestContext;
use crate::display;
use crate::error::PageError;
use crate::fields::Fields;
use crate::layout;
use crate::query::Query;
use axum::Extension;
use axum::response::{IntoResponse, Response};
use maud::{Markup, html};
use saga_core::journal::{Amount, Reason};
use saga_core::operator::{ReviewView, Right};
use saga_core::store::ReviewFilter;
use saga_core::{RunId, Timestamp};
use std::collections::BTreeMap;

pub(crate) async fn list(Extension(context): Extension<RequestContext>) -> Result<Response, PageError> {
    let query = &context.query;
    let form = form(&context);
    let mut read = Query::of(query);
    let (wanted, part) = (filter(&mut read), read.part(place));
    let agreement = read.value("agreement", "yes or no", yes_or_no).unwrap_or_default();
    let (wanted, part) = match read.done((wanted, part)) {
        Ok(read) => read,
        Err(misread) => return Ok(misread.page(&context, "Reviews", &form)),
    };
    if agreement {
        return agreements(&context, wanted, &form).await;
    }
    let (operator, all) = (&context.operator, || wanted.clone());
    let behind = |(run, review), limit| operator.reviews_after(all(), run, review, limit);
    let mut questions = part.read(behind, |page| operator.reviews(all(), page)).await?;
    let turn = components::turn(&context, &mut questions, |question| format!("{}/{}", question.run, question.review));
    let now = context.operator.client().now().await?;
    let worth = operator.amounts_in_review(&questions).await?;
    let is_narrow = query.first_page().filled().next().is_some();
    Ok(layout::page(
        &context,
        "Reviews",
        &html! {
            div.title {
                h1 { "Reviews" }
                p { "Decisions that wait for a person, oldest first." }
                nav.aside aria-label="More about these reviews" { a href={ (context.to("/questions.csv")) (query.first_page().link()) } { "Download as CSV" } }
            }
            (components::folded(query, &form))
            section #questions data-live {
                @if questions.is_empty() {
                    p.empty { @if is_narrow { "No reviews match this filter." } @else { "No reviews are open." } }
                } @else {
                    (table(&context, &questions, &worth, now))
                }
                (turn)
            }
        },
    )
    .into_response())
}

/// What others have proposed: decisions, answers, and ways back.
async fn agreements(context: &RequestContext, wanted: ReviewFilter, form: &Markup) -> Result<Response, PageError> {
    let operator = &context.operator;
    let rewinds = operator.rewinds_awaiting_approval(&wanted).await?;
    let ways: Vec<Markup> = rewinds
        .iter()
        .map(|(row, way)| rewind::notice(context, way, &format!("{} {}", row.definition.saga, row.key)))
        .collect();
    let mut questions = operator.reviews_awaiting_approval(wanted, LINES + 1).await?;
    let has_more = questions.len() > LINES as usize;
    questions.truncate(LINES as usize);
    let (worth, now) = (operator.amounts_in_review(&questions).await?, operator.client().now().await?);
    let content = html! {
        div.title { h1 { "Reviews" } p { "What others have proposed, and a second person has to agree to." } }
        (components::folded(&context.query, form))
        @if let Some(why) = operator.may_not(Right::Approve) { p.hint { "You can only look at these: " (why) "." } }
        section #questions data-live {
            @for way in &ways { (way) }
            @if !questions.is_empty() { (table(context, &questions, &worth, now)) }
            @else if ways.is_empty() { p.empty { "Nothing waits for your agreement." } }
            @if has_more { p.turn { "These are the oldest " (LINES) ". More follow as these are settled." } }
        }
    };
    Ok(layout::page(context, "Reviews", &content).into_response())
}

fn form(context: &RequestContext) -> Markup {
    let (query, me) = (&context.query, &context.operator.principal().actor.id);
    let is_set = |name: &str| query.get(name).and_then(yes_or_no) == Some(true);
    html! {
        form.filter data-filter {
            (components::choice(query, "reason", "Reason", "any", Reason::every().map(|reason| (reason.name(), display::reason(reason)))))
            (components::field(query, "saga", "Saga"))
            (components::field(query, "owner", "Owner"))
            (components::field(query, "assignee", "Assigned to"))
            label.tick { input type="checkbox" name="settled" value="yes" checked[is_set("settled")]; span { "Settled reviews too" } }
            @if is_set("agreement") || context.operator.may_not(Right::Approve).is_none() {
                label.tick { input type="checkbox" name="agreement" value="yes" checked[is_set("agreement")]; span { "Waits for my agreement" } }
            }
            button type="submit" { "Show" }
            @if query.get("assignee") == Some(me) { a href=(context.to("/questions")) { "All reviews" } }
            @else { a href={ (context.to("/questions")) (Fields::default().with("assignee", Some(me)).link()) } { "Assigned to me" } }
        }
    }
}

/// Reviews as a table, one line each.
pub(crate) fn table(
    context: &RequestContext,
    questions: &[ReviewView],
    worth: &BTreeMap<(RunId, u32), Amount>,
    now: Timestamp,
) -> Markup {
    html! {
        table.lines {
            thead { tr { th { "Open for" } th { "Review" } th { "Run" } th { "What is known" } th { "Owner" } th { "State" } @if !worth.is_empty() { th.sum { "Amount" } } } }
            tbody { @for question in questions { tr data-row {
                (cells(context, question, now))
                @if !worth.is_empty() { td.sum { @if let Some(amount) = worth.get(&(question.run, question.review)) { span.amount { (amount) } } } }
            } } }
        }
    }
}

fn cells(context: &RequestContext, question: &ReviewView, now: Timestamp) -> Markup {
    let last = &question.last;
    html! {
        td.age data-label="Open for" { (display::age(question.opened, now)) }
        td.what {
            a href=(link(context, question)) { (title(question)) }
        }
        td.run { (question.saga) " " span.key title=(question.key) { (question.key) } }
        td.long title=(last.message) {
            @if let Some(reference) = &last.reference { code title="The other side's reference" { (reference) } " " }
            (last.message)
        }
        td data-label="Owner" {
            (question.owner)
            @if question.level > 0 { " " small { "escalated " (display::times(question.level)) } }
            @if let Some(assignee) = &question.assignee { " \u{2192} " b { (assignee) } }
        }
        td { (stands(question)) }
    }
}

/// What a review is about, and why it was opened.
pub(crate) fn title(question: &ReviewView) -> String {
    format!("{}: {}", question.step.as_deref().unwrap_or("the run"), display::reason(question.reason))
}

/// The state of a review, by colour and by word.
pub(crate) fn stands(question: &ReviewView) -> Markup {
    use saga_core::operator::Answer;
    html! {
        @match (&question.decided, &question.proposed) {
            (Some(Answer::Already { by, what, .. }), _) if question.offers.is_empty() => {
                span.state.completed title={ "by " (by) } { (display::plain(what)) }
            }
            (Some(Answer::Already { by, .. }), _) => span.state.running title={ "decided by " (by) } { "being carried out"
    },
            (_, Some(proposed)) => span.state.waiting title={ (display::plain(proposed.action.name())) ", proposed by " (proposed.by) } {
                "needs a second person"
            }
            _ => span.state.review { "open" }
        }
    }
}

pub(crate) fn link(context: &RequestContext, question: &ReviewView) -> String {
    context.to(format_args!("/runs/{}/questions/{}", question.run, question.review))
}

/// The reviews that a link asks for.
pub(crate) fn filter(query: &mut Query<'_>) -> ReviewFilter {
    let reasons = Vec::from_iter(Reason::every().map(Reason::name)).join(", ");
    ReviewFilter {
        settled: query.value("settled", "yes or no", yes_or_no).unwrap_or_default(),
        run: None,
        saga: query.text("saga"),
        owner: query.text("owner"),
        reason: query.value("reason", &format!("one of {reasons}"), Reason::named),
        assignee: query.text("assignee"),
    }
}

/// A run and the number of one of its reviews.
fn place(text: &str) -> Option<(RunId, u32)> {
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
