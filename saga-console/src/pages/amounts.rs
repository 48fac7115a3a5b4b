//! Totals of the amounts of effects: held by open runs, in doubt, or left behind by abandoned runs.
//!
//! Computing a total reads each run's journal, so the run list shows totals only for a limited number of runs.

use super::filter;
use crate::context::RequestContext;
use crate::error::PageResult;
use crate::query::Query;
use crate::{components, layout};
use axum::response::IntoResponse;
use maud::{Html, html};
use saga_core::decide::State;
use saga_core::journal::Amount;
use saga_core::operator::{Amounts, Sums};
use saga_core::store::{ListedState, RunQuery};
use saga_operator::can_have_amounts;

/// The maximum number of journals that the run list reads for its totals on each refresh.
const MAX_JOURNALS: u64 = 500;

const HELD: &str = "held";
const LEFT_BEHIND: &str = "left behind";

/// Returns the three sums with their labels.
fn named(sums: Sums) -> [(&'static str, u64); 3] {
    [(HELD, sums.held), ("in doubt", sums.in_doubt), (LEFT_BEHIND, sums.left_behind)]
}

/// Renders the non-zero sums, and highlights those that need attention.
pub(crate) fn nonzero_sums(amounts: &Amounts) -> Html {
    let all = amounts
        .by_currency()
        .flat_map(|(currency, sums)| named(sums).map(|(kind, units)| (kind, Amount::new(units, currency))));
    html! {
        @for (index, (kind, amount)) in all.filter(|(_, amount)| amount.units > 0).enumerate() {
            @if index > 0 { ", " }
            span.amount.risk[kind != HELD] { (amount) " " small { (kind) } }
        }
    }
}

/// Renders the totals above the run list. `counts` counts the matching runs by state, ignoring the state filter.
pub(crate) async fn totals(
    context: &RequestContext,
    run_query: &RunQuery,
    counts: &[(ListedState, u64)],
) -> PageResult<Html> {
    let may_have_amounts = |state: &ListedState| match state {
        ListedState::Stored(state) => can_have_amounts(*state),
        _ => true,
    };
    let is_selected = |state: &ListedState| match context.query.get("state") {
        None => !state.is_terminal(),
        Some(_) => context.query.all("state").any(|name| name == state.name() || name == filter::ALL_STATES),
    };
    let runs: u64 =
        counts.iter().filter(|(state, _)| may_have_amounts(state) && is_selected(state)).map(|(_, count)| count).sum();
    // If the totals are expensive, link to them instead. With a filter on failures, they read the journals of all
    // failing runs, however few of them match.
    if runs > MAX_JOURNALS || run_query.is_about_failures() {
        let page = context.url(format_args!("/amounts{}", context.query.first_page().query_string()));
        let has_amounts = !context.operator.sagas_with_amounts().await?.is_empty();
        return Ok(html! { @if has_amounts { p.totals { a href=(page) { "Add up the amounts of these runs" } } } });
    }
    let sums = context.operator.query_amounts(run_query.clone()).await?;
    Ok(
        html! { @for (saga, amounts) in sums.iter().filter(|(_, amounts)| !amounts.is_empty()) { p.totals { "Total of " (saga) ": " (nonzero_sums(amounts)) } } },
    )
}

pub(crate) async fn show(context: RequestContext) -> PageResult {
    let query = &context.query;
    let now = context.operator.client().now().await?;
    let mut parser = Query::new(query);
    let run_query = filter::runs(&mut parser, now);
    let mut run_query = match parser.finish(run_query) {
        Ok(run_query) => run_query,
        Err(invalid) => return Ok(invalid.page(&context, "Amounts", &filter::form(query))),
    };
    if query.get("state").is_none() {
        run_query.filter.states.push(State::Abandoned);
    }
    let sums = context.operator.query_amounts(run_query).await?;
    let runs = |saga: &str, kind: &str| {
        let saga_query = query.with("saga", Some(saga));
        let list =
            if kind == LEFT_BEHIND { saga_query.with("state", Some(State::Abandoned.name())) } else { saga_query };
        context.url(format_args!("/runs{}", list.query_string()))
    };
    let content = html! {
        p.crumbs { a href={ (context.url("/runs")) (query.query_string()) } { "Runs" } }
        div.title { h1 { "Amounts" } p { "The value of the effects of open and abandoned runs, as of " (crate::display::time(now)) "." } }
        (components::collapsible_filter(query, &filter::form(query)))
        section #amounts {
            @if sums.is_empty() { p.empty { "No saga that matches this filter has a step that declares an amount." } }
            @else if sums.iter().all(|(_, amounts)| amounts.is_empty()) { p.empty { "Nothing is held, in doubt or left behind." } }
            @else { table.lines {
                thead { tr { th { "Saga" } th.sum { "Held" } th.sum { "In doubt" } th.sum { "Left behind" } } }
                tbody { @for (saga, amounts) in &sums { @for (currency, sums) in amounts.by_currency() { tr {
                    td.what { (saga) }
                    @for (kind, units) in named(sums) { td.sum data-label=(kind) {
                        @if units == 0 { span.key { "none" } } @else { a.amount href=(runs(saga, kind)) { (Amount::new(units, currency)) } }
                    } }
                } } } }
            } }
        }
        p.hint { "Held: confirmed, in a run that may still undo it. In doubt: the outcome is unknown. Left behind: certain or possible, in an abandoned run." }
    };
    Ok(layout::page(&context, "Amounts", &content).into_response())
}
