//! The list of runs, with counts by state.

use super::amounts;
use super::filter::{self, ALL_STATES};
use super::stall::Stall;
use crate::context::RequestContext;
use crate::error::PageResult;
use crate::fields::Fields;
use crate::query::Query;
use crate::{components, display, layout};
use axum::response::IntoResponse;
use maud::{Html, html};
use saga_core::decide::State;
use saga_core::operator::{BatchAction, OperatorAction, open_states};
use saga_core::store::ListedState;
use saga_core::{RunId, Status, Timestamp};
use saga_operator::text::{stall_or_error, status_first};

pub(crate) async fn list(context: RequestContext) -> PageResult {
    let query = &context.query;
    let now = context.operator.client().now().await?;
    let mut parser = Query::new(query);
    let run_query = filter::runs(&mut parser, now);
    let pagination = parser.pagination(|run| run.parse().ok());
    let (run_query, pagination) = match parser.finish((run_query, pagination)) {
        Ok(parsed) => parsed,
        Err(invalid) => return Ok(invalid.page(&context, "Runs", &filter::form(query))),
    };
    // Counting ended runs by their error code reads their journals, so do it only if the list includes ended runs.
    let wanted = &run_query.filter.states;
    let mut counted = run_query.clone().in_states([]);
    let lists_ended = wanted.is_empty() || wanted.iter().any(|state| state.is_terminal());
    let counts_ended = run_query.code.is_none() || lists_ended;
    if !counts_ended {
        counted.filter.states = open_states();
    }
    let counts = context.operator.bounded_counts(counted.clone()).await?;
    let retrying = context.operator.count_retrying(counted).await?;
    let operator = &context.operator;
    let all = || run_query.clone();
    let by_cursor = |run, limit| operator.query_runs_after(all(), run, limit);
    let mut runs = pagination.fetch(by_cursor, |page| operator.query_runs(all(), page)).await?;
    let page_links = components::paginate(&context, &mut runs, |run| run.run.to_string());
    let total = display::run_count(&counts, |_| true);
    let totals = amounts::totals(&context, &run_query, &counts).await?;
    let batch = OperatorAction::CreateBatch { action: BatchAction::Cancel, items: Vec::new() };
    let selectable = context.forbidden(&batch).is_none() && runs.iter().any(|run| allows_batch(run.state.into()));
    let related_url =
        |page: &str, query: Fields| context.url(format_args!("{page}{}", query.first_page().query_string()));
    let content = html! {
        div.title {
            h1 { "Runs" }
            p { "Newest first. The URL includes the filter, so you can share it." }
            nav.more-links aria-label="More about these runs" {
                a href=(related_url("/failures", query.with("state", None))) data-zone { "Failures over time" }
                a href=(related_url("/runs.csv", query.first_page())) { "Download as CSV" }
            }
        }
        (components::collapsible_filter(query, &filter::form(query)))
        div #counts data-live { (states(&context, &counts, &retrying, counts_ended)) (totals) }
        @if !runs.is_empty() {
            p.bulk {
                a.button href=(related_url("/batches/new", query.first_page())) { "Apply an action to all matching runs\u{2026}" }
                @if selectable { button type="submit" form="chosen" { "Apply an action to the selected runs\u{2026}" } }
            }
        }
        section #runs data-live {
            @if runs.is_empty() {
                p.empty {
                    "No runs match this filter."
                    @if !counts.is_empty() { " Matches in other states: " a href=(state_url(&context, Some(ALL_STATES))) { (total) } "." }
                }
            } @else {
                form #chosen action=(context.url("/batches/new")) {
                    // Without this marker, an empty selection would be read as an empty filter: all open runs.
                    input type="hidden" name="chosen" value="yes";
                    (render_table(&context, &runs, selectable, now).await?)
                }
            }
            (page_links)
        }
    };
    Ok(layout::page(&context, "Runs", &content).into_response())
}

/// A batch acts on open runs, or restarts failed ones.
fn allows_batch(state: ListedState) -> bool {
    !matches!(state, ListedState::Stored(State::Completed | State::Abandoned))
}

/// Returns the URL of this list filtered by `state`, or by the open states for `None`.
fn state_url(context: &RequestContext, state: Option<&str>) -> String {
    format!("{}{}", context.url("/runs"), context.query.first_page().with("state", state).query_string())
}

/// Renders the number of runs in each state that has any, as links. `retrying` has the retrying runs by their stored
/// states, which count them too.
fn states(
    context: &RequestContext,
    counts: &[(ListedState, u64)],
    retrying: &[(State, u64)],
    counts_ended: bool,
) -> Html {
    let count = |is_counted: &dyn Fn(ListedState) -> bool| display::run_count(counts, is_counted);
    let is_current = |state: Option<&str>| context.query.all("state").eq(state);
    let chip = |state: Option<&str>, label: Html, count: String, retrying: u64| {
        html! {
            a href=(state_url(context, state)) aria-current=[components::aria_current(is_current(state))] .none[count == "0"] {
                (label) " " b { (count) }
                @if retrying > 0 { " " small { "including " (retrying) " retrying" } }
            }
        }
    };
    let mut chips = Vec::new();
    for state in ListedState::selectable() {
        let (count, also_retrying) = if state == ListedState::Retrying {
            (retrying.iter().map(|(_, count)| count).sum::<u64>().to_string(), 0)
        } else {
            let of_state = retrying.iter().find(|(stored, _)| state == ListedState::from(*stored));
            (count(&|other| other == state), of_state.map_or(0, |(_, count)| *count))
        };
        // In an outage, all running runs are retrying. "running 146" beside "retrying 146" would read like 292 runs.
        let has_runs_of_its_own = count != also_retrying.to_string();
        if has_runs_of_its_own || is_current(Some(state.name())) {
            chips.push(chip(Some(state.name()), display::state(state), count, also_retrying));
        }
    }
    html! {
        nav.counts aria-label="States" {
            (chip(None, html! { "open" }, count(&|state| !state.is_terminal()), 0))
            @for chip in chips { (chip) }
            (chip(Some(ALL_STATES), html! { "all" }, if counts_ended { count(&|_| true) } else { String::new() }, 0))
        }
    }
}

/// Renders a table with one row per run.
pub(crate) async fn table(context: &RequestContext, runs: &[Status], now: Timestamp) -> PageResult<Html> {
    render_table(context, runs, false, now).await
}

/// Renders the table. The amounts column appears only if a run has amounts. With `selectable`, the runs that a batch
/// can include get a checkbox.
async fn render_table(context: &RequestContext, runs: &[Status], selectable: bool, now: Timestamp) -> PageResult<Html> {
    let operator = &context.operator;
    let run_amounts = operator.amounts_of(runs).await?;
    let mut child_errors = operator.child_errors(runs).await?;
    let restarts = operator.restarts_of(runs).await?;
    let names = operator.run_names(runs.iter().map(|run| run.key.as_str()).collect()).await?;
    Ok(html! {
        table.lines {
            thead { tr {
                @if selectable { th.box { span.unseen { "Selected" } } }
                th { "Started" } th { "Run key" } th { "Saga" } th { "State" } th { "At step" } th { "Why it waits or failed" } th { "Updated" }
                @if !run_amounts.is_empty() { th.sum { "Amounts" } }
            } }
            tbody { @for run in runs { tr data-row {
                @if selectable { td.box { @if allows_batch(run.state.into()) { input type="checkbox" name="run" value=(run.run) aria-label={ "Select " (run.key) }; } } }
                (cells(context, run, &names.of(&run.tenant, &run.key), child_errors.remove(&run.run), restarts.get(&run.run), now))
                @if !run_amounts.is_empty() { td.sum { @if let Some(run_amounts) = run_amounts.get(&run.run) { (amounts::nonzero_sums(run_amounts)) } } }
            } } }
        }
    })
}

fn cells(
    context: &RequestContext,
    run: &Status,
    name: &str,
    child_error: Option<String>,
    restart: Option<&RunId>,
    now: Timestamp,
) -> Html {
    let stall = match &child_error {
        Some(error) => Some(Stall::of_child(error)),
        None => Stall::of(run),
    };
    let reason = child_error.or_else(|| stall_or_error(run)).map(|reason| status_first(&reason));
    html! {
        td.age data-label="Started" { (display::ago(run.created, now)) }
        td.what.folded { a href=(context.run_url(run.run)) title=(name) { (name) } }
        td.saga {
            (run.saga) small { " v" (run.version) }
            (display::tenant(&run.tenant))
        }
        td { (display::run_state(run)) @if run.cancel_requested && !run.state.is_terminal() { small { " cancelling" } } (super::restart::link(context, restart)) }
        td data-label="At step" { (run.step.as_deref().unwrap_or_default()) }
        td.long.stall title=[&reason] {
            @if let Some(stall) = stall { (stall.render()) }
            @else if let Some(error) = &reason { span.two-lines { (display::message(error)) } }
        }
        td.age data-label="Updated" { (display::ago(run.updated, now)) }
    }
}

/// Returns the URL of the list for one version of a saga.
pub(crate) fn saga_url(context: &RequestContext, saga: &str, version: u32) -> String {
    let query = Fields::default().with("saga", Some(saga)).with("version", Some(&version.to_string()));
    format!("{}{}", context.url("/runs"), query.query_string())
}
