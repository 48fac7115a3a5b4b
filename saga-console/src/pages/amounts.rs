//! What runs hold, have in doubt and have left behind. Decides that a list adds this up by itself only for few runs: a
//! sum reads their journals.

use super::filter;
use crate::context::RequestContext;
use crate::error::PageError;
use crate::query::Query;
use crate::{components, layout};
use axum::Extension;
use axum::response::{IntoResponse, Response};
use maud::{Markup, html};
use saga_core::decide::State;
use saga_core::journal::Amount;
use saga_core::operator::{Amounts, Sums};
use saga_core::store::RunFilter;

/// The most journals that a list reads for its totals, each time that it refreshes.
const READ: u64 = 500;

/// The three sums, each with its name.
pub(crate) fn named(sums: Sums) -> [(&'static str, u64); 3] {
    [("held", sums.held), ("in doubt", sums.in_doubt), ("left behind", sums.left_behind)]
}

/// The sums that are not zero. Those that need a person stand out.
pub(crate) fn brief(amounts: &Amounts) -> Markup {
    let all = amounts
        .by_currency()
        .flat_map(|(currency, sums)| named(sums).map(|(what, units)| (what, Amount::new(units, currency))));
    html! {
        @for (place, (what, amount)) in all.filter(|(_, amount)| amount.units > 0).enumerate() {
            @if place > 0 { ", " }
            span.amount.risk[what != "held"] { (amount) " " small { (what) } }
        }
    }
}

/// The line above a list of runs. `counts` are those of its filter, in all states.
pub(crate) async fn totals(
    context: &RequestContext,
    wanted: &RunFilter,
    counts: &[(State, u64)],
) -> Result<Markup, PageError> {
    let is_read = |state: &State| {
        (!state.is_terminal() || *state == State::Abandoned)
            && (wanted.states.is_empty() || wanted.states.contains(state))
    };
    let runs: u64 = counts.iter().filter(|(state, _)| is_read(state)).map(|(_, count)| count).sum();
    if runs > READ {
        let page = context.to(format_args!("/amounts{}", context.query.first_page().link()));
        let has_amounts = !context.operator.sagas_with_amounts().await?.is_empty();
        return Ok(html! { @if has_amounts { p.totals { a href=(page) { "Add up the amounts of these runs" } } } });
    }
    let sums = context.operator.amounts(wanted.clone()).await?;
    Ok(
        html! { @for (saga, amounts) in sums.iter().filter(|(_, amounts)| !amounts.is_empty()) { p.totals { "Total of " (saga) ": " (brief(amounts)) } } },
    )
}

pub(crate) async fn show(Extension(context): Extension<RequestContext>) -> Result<Response, PageError> {
    let (query, now) = (&context.query, context.operator.client().now().await?);
    let mut read = Query::of(query);
    let wanted = filter::runs(&mut read, now);
    let mut wanted = match read.done(wanted) {
        Ok(wanted) => wanted,
        Err(misread) => return Ok(misread.page(&context, "Amounts", &filter::form(query))),
    };
    if query.get("state").is_none() {
        wanted.states.push(State::Abandoned);
    }
    let sums = context.operator.amounts(wanted).await?;
    let runs = |saga: &str, what: &str| {
        let of_saga = query.with("saga", Some(saga));
        let list = if what == "left behind" { of_saga.with("state", Some(State::Abandoned.name())) } else { of_saga };
        context.to(format_args!("/runs{}", list.link()))
    };
    let content = html! {
        p.crumbs { a href={ (context.to("/runs")) (query.link()) } { "Runs" } }
        div.title { h1 { "Amounts" } p { "What the effects of open and abandoned runs are worth, as of " (crate::display::time(now)) "." } }
        (components::folded(query, &filter::form(query)))
        section #amounts {
            @if sums.is_empty() { p.empty { "No saga of this filter has a step that says what its effect is worth." } }
            @else if sums.iter().all(|(_, amounts)| amounts.is_empty()) { p.empty { "Nothing is held, in doubt or left behind." } }
            @else { table.lines {
                thead { tr { th { "Saga" } th.sum { "Held" } th.sum { "In doubt" } th.sum { "Left behind" } } }
                tbody { @for (saga, amounts) in &sums { @for (currency, sums) in amounts.by_currency() { tr {
                    td.what { (saga) }
                    @for (what, units) in named(sums) { td.sum data-label=(what) {
                        @if units == 0 { span.key { "none" } } @else { a.amount href=(runs(saga, what)) { (Amount::new(units, currency)) } }
                    } }
                } } } }
            } }
        }
        p.hint { "Held: confirmed, in a run that may still undo it. In doubt: the outcome is unknown. Left behind: certain or possible, in an abandoned run." }
    };
    Ok(layout::page(&context, "Amounts", &content).into_response())
}
