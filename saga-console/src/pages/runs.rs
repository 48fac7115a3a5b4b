//! The list of runs: their number by state, and a line for each. Decides what stands on the line.

use super::amounts;
use super::filter::{self, EVERY};
use crate::components;
use crate::context::RequestContext;
use crate::display;
use crate::error::PageError;
use crate::fields::Fields;
use crate::layout;
use crate::query::Query;
use axum::Extension;
use axum::response::{IntoResponse, Response};
use maud::{Markup, html};
use saga_core::decide::State;
use saga_core::operator::{Amounts, BatchAction, OperatorAction};
use saga_core::store::RunFilter;
use saga_core::{RunId, Status, Timestamp};
use saga_operator::text::stall_reason;
use std::collections::BTreeMap;

pub(crate) async fn list(Extension(context): Extension<RequestContext>) -> Result<Response, PageError> {
    let query = &context.query;
    let now = context.operator.client().now().await?;
    let mut read = Query::of(query);
    let (wanted, part) = (filter::runs(&mut read, now), read.part(|run| run.parse().ok()));
    let (wanted, part) = match read.done((wanted, part)) {
        Ok(read) => read,
        Err(misread) => return Ok(misread.page(&context, "Runs", &filter::form(query))),
    };
    let counts = context.operator.count(RunFilter { states: Vec::new(), ..wanted.clone() }).await?;
    let (operator, all) = (&context.operator, || wanted.clone());
    let behind = |run, limit| operator.runs_after(all(), run, limit);
    let mut runs = part.read(behind, |page| operator.runs(all(), page)).await?;
    let turn = components::turn(&context, &mut runs, |run| run.run.to_string());
    let open: u64 = counts.iter().filter(|(state, _)| !state.is_terminal()).map(|(_, count)| count).sum();
    let others: u64 = counts.iter().map(|(_, count)| count).sum();
    let (worth, totals) = (operator.amounts_of(&runs).await?, amounts::totals(&context, &wanted, &counts).await?);
    let batch = OperatorAction::CreateBatch { action: BatchAction::Cancel, items: Vec::new() };
    let ticks = context.forbidden(&batch).is_none() && runs.iter().any(|run| !run.state.is_terminal());
    let beside = |page: &str, query: Fields| context.to(format_args!("{page}{}", query.first_page().link()));
    Ok(layout::page(
        &context,
        "Runs",
        &html! {
            div.title {
                h1 { "Runs" }
                p { "Newest first. To share this list, copy the address of the page: it has the filter." }
                nav.aside aria-label="More about these runs" {
                    a href=(beside("/failures", query.with("state", None))) data-zone { "Failures over time" }
                    a href=(beside("/runs.csv", query.first_page())) { "Download as CSV" }
                }
            }
            (components::folded(query, &filter::form(query)))
            div #counts data-live { (states(&context, &counts, &wanted)) (totals) }
            section #runs data-live {
                @if runs.is_empty() {
                    p.empty {
                        "No runs match this filter."
                        @if others > 0 { " In other states there are " a href=(in_state(&context, Some(EVERY))) { (others) } "." }
                    }
                } @else {
                    form #chosen action=(context.to("/batches/new")) {
                        // Without it, no tick would mean no filter, and so all runs.
                        input type="hidden" name="chosen" value="yes";
                        (lines(&context, &runs, &worth, ticks, now))
                    }
                }
                (turn)
            }
            @if open > 0 {
                p.bulk {
                    a.button href=(beside("/batches/new", query.first_page())) { "Do the same to all of these\u{2026}" }
                    @if ticks { button type="submit" form="chosen" { "Do the same to the ticked ones\u{2026}" } }
                }
            }
        },
    )
    .into_response())
}

/// The same list with runs in this state; without one, with open ones.
fn in_state(context: &RequestContext, state: Option<&str>) -> String {
    format!("{}{}", context.to("/runs"), context.query.first_page().with("state", state).link())
}

/// How many runs there are in each state: each a link to them.
fn states(context: &RequestContext, counts: &[(State, u64)], wanted: &RunFilter) -> Markup {
    let to = |state: Option<&str>| in_state(context, state);
    let of = |state: State| counts.iter().find(|(of, _)| *of == state).map_or(0, |(_, count)| *count);
    let open = saga_core::operator::open_states();
    let (all_open, all): (u64, u64) = (open.iter().map(|state| of(*state)).sum(), counts.iter().map(|(_, n)| n).sum());
    let here = |is_here: bool| is_here.then_some("true");
    html! {
        nav.counts aria-label="States" {
            a href=(to(None)) aria-current=[here(wanted.states == open)] { "open " b { (all_open) } }
            @for state in State::ALL {
                @let count = of(state);
                a href=(to(Some(state.name()))) aria-current=[here(wanted.states == [state])] .none[count == 0] {
                    (display::state(state)) " " b { (count) }
                }
            }
            a href=(to(Some(EVERY))) aria-current=[here(wanted.states.is_empty())] { "all " b { (all) } }
        }
    }
}

/// Runs as a table, one line each.
pub(crate) async fn table(context: &RequestContext, runs: &[Status], now: Timestamp) -> Result<Markup, PageError> {
    Ok(lines(context, runs, &context.operator.amounts_of(runs).await?, false, now))
}

/// There is a column of amounts only if a run has any. With `ticks`, each open run has a box.
fn lines(
    context: &RequestContext,
    runs: &[Status],
    worth: &BTreeMap<RunId, Amounts>,
    ticks: bool,
    now: Timestamp,
) -> Markup {
    html! {
        table.lines {
            thead { tr {
                @if ticks { th.box aria-label="Chosen" {} }
                th { "Started" } th { "Key" } th { "Saga" } th { "State" } th { "At step" } th { "Why it waits or failed" } th { "Updated" }
                @if !worth.is_empty() { th.sum { "Amounts" } }
            } }
            tbody { @for run in runs { tr data-row {
                @if ticks { td.box { @if !run.state.is_terminal() { input type="checkbox" name="run" value=(run.run) aria-label={ "Choose " (run.key) }; } } }
                (cells(context, run, now))
                @if !worth.is_empty() { td.sum { @if let Some(worth) = worth.get(&run.run) { (amounts::brief(worth)) } } }
            } } }
        }
    }
}

fn cells(context: &RequestContext, run: &Status, now: Timestamp) -> Markup {
    let why = stall_reason(run).or_else(|| run.error.clone());
    html! {
        td.age data-label="Started" { (display::age(run.created, now)) }
        td.what { a href=(context.to(format_args!("/runs/{}", run.run))) title=(run.key) { (run.key) } }
        td {
            (run.saga) small { " v" (run.version) }
            @if !run.tenant.is_empty() { small { " for " (run.tenant) } }
        }
        td { (display::state_of(run)) @if run.cancel_requested && !run.state.is_terminal() { small { " cancelling" } } }
        td data-label="At step" { (run.step.as_deref().unwrap_or_default()) }
        td.long title=[&why] { (why.as_deref().unwrap_or_default()) }
        td.age data-label="Updated" { (display::age(run.updated, now)) }
    }
}

/// The address of the list with only these runs.
pub(crate) fn of_saga(context: &RequestContext, saga: &str, version: u32) -> String {
    let query = Fields::default().with("saga", Some(saga)).with("version", Some(&version.to_string()));
    format!("{}{}", context.to("/runs"), query.link())
}
