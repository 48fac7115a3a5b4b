//! The table of what is failing. Each cause links to exactly its runs, and offers a batch for them.

use super::reviews;
use crate::context::RequestContext;
use crate::display;
use crate::error::PageResult;
use crate::fields::Fields;
use maud::{Html, html};
use saga_core::Timestamp;
use saga_core::journal::{Action, Phase, Reason};
use saga_core::operator::{FailureCause, Right};
use saga_core::store::{ReviewFilter, ReviewQuery};
use saga_operator::Code;
use saga_operator::text::{concern, status_first};

/// The maximum number of causes to show. Applications choose their error codes freely, so there can be as many causes
/// as runs.
const MAX_ROWS: usize = 50;

/// The decisions that a cause suggests, in order of preference, each with its batch action and label.
const SUGGESTIONS: [(Action, &str, &str); 3] = [
    (Action::Retry, "retry", "Retry"),
    (Action::Verify, "verify", "Look up"),
    (Action::MarkNotApplied, "mark-not-applied", "Mark not applied"),
];

/// Renders the causes. `tenant` is the tenant that they were narrowed to.
pub(crate) fn table(context: &RequestContext, causes: &[FailureCause], tenant: Option<&str>, now: Timestamp) -> Html {
    if causes.is_empty() {
        return html! { p.empty { "No step is failing." } };
    }
    let has_amounts = causes.iter().any(|cause| !cause.amounts.is_empty());
    // On the breakers' page, each button would lead to that same page.
    let can_act = context.operator.may_not(Right::Act).is_none() && !context.path.starts_with("/breakers");
    html! {
        table.lines.causes {
            thead { tr {
                th { "Cause" } th { "Error" } th { "Failing for" } th.sum { "Runs" }
                @if has_amounts { th.sum { "Amount" } }
                @if can_act { th { span.unseen { "Action" } } }
            } }
            tbody { @for cause in causes.iter().take(MAX_ROWS) { tr data-row {
                @let filter = filter(cause).with("tenant", tenant);
                @let runs = filter.with("state", Some(cause.state().name()));
                @let url = |path: &str, filter: &Fields| context.url(format_args!("{path}{}", filter.query_string()));
                // A user who is limited to owners can see runs whose reviews are not in that user's list.
                @let has_reviews = cause.review.is_some() && context.operator.access().owners().is_none();
                @let link = if has_reviews { url("/reviews", &filter) } else { url("/runs", &runs) };
                @if let Some(code) = engine_code(cause) {
                    td.what colspan="2" {
                        a href=(link) { (cause.step.as_deref().unwrap_or("The run")) " " (display::message(code.problem())) }
                        small.tenant { " in " (cause.saga) ", with the code " code { (code.name()) } }
                    }
                } @else {
                    @let message = status_first(&cause.message);
                    td.what {
                        a href=(link) { (title(cause)) }
                        small.tenant { " in " (cause.saga) }
                    }
                    td.long title=(message) {
                        @if let Some(code) = &cause.code { code.error-code { (code) } " " }
                        span.message { (display::message(&message)) }
                    }
                }
                td.age data-label="Failing for" { (display::age(cause.since, now)) small.tenant { " since " (display::time(cause.since)) } }
                td.sum data-label="Runs" { a href=(url("/runs", &runs)) { b { (cause.runs) } } }
                @if has_amounts { td.sum { @for amount in &cause.amounts { div.amount { (amount) } } } }
                @if can_act && cause.breaker.is_some() {
                    td.action { a.button href=(context.url("/breakers")) { "See the breaker" } }
                } @else if can_act && is_about_lost_commits(cause) {
                    td.action { a.button href=(link) { "Decide each" } }
                } @else if can_act {
                    @let (action, label) = suggestion(cause);
                    td.action {
                        @if cause.proposals < cause.runs { a.button href=(url("/batches/new", &runs.with("do", action))) { (label) "\u{2026}" } " " }
                        @if cause.proposals > 0 { a.button href=(url("/batches/new", &runs.with("do", Some("approve")))) { "Approve\u{2026}" } }
                    }
                }
            } } }
        }
        @if causes.len() > MAX_ROWS { p.pagination { "These are the largest " (MAX_ROWS) " of " (causes.len()) " causes." } }
    }
}

/// Links to the open reviews about problems that are not failures of a step.
pub(crate) async fn other_reviews(
    context: &RequestContext,
    saga: Option<&str>,
    tenant: Option<&str>,
) -> PageResult<Html> {
    let mut links = Vec::new();
    for reason in [Reason::JournalBroken, Reason::DefinitionMissing, Reason::Discrepancy] {
        let filter = ReviewFilter { saga: saga.map(str::to_owned), reason: Some(reason), ..ReviewFilter::default() };
        let mut query: ReviewQuery = filter.into();
        if let Some(tenant) = tenant {
            query = query.tenant(tenant);
        }
        let count = reviews::count(context, query).await?;
        let list = Fields::default().with("saga", saga).with("tenant", tenant).with("reason", Some(reason.name()));
        if count != "0" {
            links.push(html! { a href={ (context.reviews_url()) (list.query_string()) } { (display::reason(reason)) " " b { (count) } } });
        }
    }
    Ok(html! { @if !links.is_empty() { nav.counts aria-label="Other problems" { @for link in links { (link) } } } })
}

/// Returns the conditions that the lists of runs and of reviews share.
fn filter(cause: &FailureCause) -> Fields {
    Fields::default()
        .with("saga", Some(&cause.saga))
        .with("step", cause.step.as_deref())
        .with("reason", cause.review.map(Reason::name))
        .with("code", cause.code.as_deref())
        .with("no_code", if cause.code.is_none() { Some("yes") } else { None })
}

/// Returns the code of reviews that the engine has opened for a reason of its own. Its short phrase fits all runs of
/// the cause, whereas the message is a paragraph about one of them. A review never has an application's reserved code.
fn engine_code(cause: &FailureCause) -> Option<Code> {
    let code = Code::named(cause.code.as_deref()?)?;
    if cause.review.is_some() && code.is_reserved() { Some(code) } else { None }
}

fn title(cause: &FailureCause) -> String {
    let problem = match (cause.review, cause.phase) {
        (Some(reason), _) => display::reason(reason),
        (None, Some(Phase::Undo)) => "retrying the undo",
        (None, Some(Phase::Check)) => "retrying the check",
        (None, _) => "retrying",
    };
    format!("{}: {problem}", cause.step.as_deref().unwrap_or("the run"))
}

/// Each review of a recovery needs a fact about its own run, so no batch is offered.
fn is_about_lost_commits(cause: &FailureCause) -> bool {
    cause.review.is_some() && cause.code.as_deref().is_some_and(|code| concern(code).is_some())
}

/// Returns the batch action to preselect for a cause, if there is one, and the label of its button.
fn suggestion(cause: &FailureCause) -> (Option<&'static str>, &'static str) {
    match SUGGESTIONS.into_iter().find(|(decision, ..)| cause.actions.contains(decision)) {
        Some((_, action, label)) => (Some(action), label),
        None if cause.review.is_none() => (Some("retry"), "Retry now"),
        None => (None, "Choose an action"),
    }
}
