//! The chart of failures over time, and the current failures by cause.
//!
//! A run counts as failed if it is retrying, in review, quarantined or unwinding, or has ended without completing.
//! Runs are grouped by start time, so that each bar corresponds to a filter of the run list.

use super::chart::{Column, stacked_bars};
use super::filter::{self, ALL_STATES};
use super::{causes, runbooks};
use crate::context::RequestContext;
use crate::error::{PageError, PageResult};
use crate::query::Query;
use crate::{calendar, components, display, layout};
use axum::response::IntoResponse;
use futures_util::{StreamExt, TryStreamExt, stream};
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{Span, ToSpan};
use maud::{Html, html};
use saga_core::Timestamp;
use saga_core::decide::State;
use saga_core::store::{ListedState, RunQuery};
use saga_operator::text::run_count;
use std::time::Duration;

const TITLE: &str = "Failures over time";

/// The states that count as failed, from the bottom of a bar to its top.
const FAILED: [ListedState; 7] = [
    ListedState::Stored(State::Abandoned),
    ListedState::Quarantined,
    ListedState::Stored(State::Review),
    ListedState::Retrying,
    ListedState::Stored(State::Unwinding),
    ListedState::Stored(State::Refused),
    ListedState::Stored(State::Cancelled),
];

/// The height of the tallest bar, in pixels.
const MAX_BAR_HEIGHT: u64 = 160;

/// The runs that started in one hour or on one day.
struct Bar {
    from: DateTime,
    until: DateTime,
    started: u64,
    /// The number of runs in each state of [`FAILED`].
    failed: [u64; FAILED.len()],
}

impl Bar {
    fn sum(&self) -> u64 {
        self.failed.iter().sum()
    }
}

pub(crate) async fn show(context: RequestContext) -> PageResult {
    // The chart covers all states, so drop the state filter.
    let query = &context.query.with("state", None);
    let now = context.operator.client().now().await?;
    let mut parser = Query::new(query);
    let run_query = filter::runs(&mut parser, now);
    let is_daily = |by: &str| match by {
        "hour" => Some(false),
        "day" => Some(true),
        _ => None,
    };
    let daily = parser.value("by", "hour or day", is_daily).unwrap_or_default();
    let run_query = match parser.finish(run_query) {
        Ok(run_query) => run_query,
        Err(invalid) => return Ok(invalid.page(&context, TITLE, &filter::form(&query.with("by", None)))),
    };
    let zone = query.get("zone").and_then(calendar::zone).unwrap_or(TimeZone::UTC);
    let bars = bars(&context, &run_query, &zone, daily, now).await?;
    let failed: u64 = bars.iter().map(Bar::sum).sum();
    let started: u64 = bars.iter().map(|bar| bar.started).sum();
    let summary = format!("{failed} of {} failed or need a person.", run_count(started));
    let by = |by: &str| context.url(format_args!("/failures{}", query.with("by", Some(by)).query_string()));
    let bar_label = |bar: &Bar| bar.from.strftime(if daily { "%Y-%m-%d" } else { "%Y-%m-%d %H:%M" }).to_string();
    let tenant = run_query.filter.tenant;
    let causes = context.operator.causes(run_query.filter.saga, tenant.clone()).await?;
    let content = html! {
        p.crumbs { a href={ (context.url("/runs")) (query.with("by", None).query_string()) } { "Runs" } }
        div.title { h1 { (TITLE) } p { "By start time, in " (query.get("zone").unwrap_or("UTC")) "." } (runbooks::OUTAGE.link(&context)) }
        (components::collapsible_filter(query, &filter::form(query)))
        nav.counts aria-label="Period" {
            a href=(by("hour")) aria-current=[components::aria_current(!daily)] { "24 hours" }
            a href=(by("day")) aria-current=[components::aria_current(daily)] { "30 days" }
        }
        section #chart {
            div.drawing {
                p.legend { b { (summary) } @for state in FAILED { " " (display::state(state)) } }
                (chart(&bars, daily, &summary, bar_label))
            }
            @if failed > 0 { details #numbers {
                summary { "Show as a table, with links to the runs" }
                table.lines {
                    thead { tr { th { "From" } th.sum { "Started" } @for state in FAILED { th.sum { (state.name()) } } } }
                    tbody { @for bar in bars.iter().filter(|bar| bar.sum() > 0) { tr {
                        td.what { (bar_label(bar)) }
                        td.sum data-label="started" { a href=(runs_url(&context, bar, ALL_STATES)) { (bar.started) } }
                        @for (state, count) in FAILED.into_iter().zip(bar.failed) {
                            td.sum data-label=(state.name()) { @if count > 0 { a href=(runs_url(&context, bar, state.name())) { (count) } } }
                        }
                    } } }
                }
            } }
        }
        section #causes {
            h2 { "What is failing" }
            p.hint { "Only the saga and tenant filters apply to this table." }
            (causes::other_reviews(&context, query.get("saga"), tenant.as_deref()).await?)
            (causes::table(&context, &causes, tenant.as_deref(), now))
        }
    };
    Ok(layout::page(&context, TITLE, &content).into_response())
}

/// Counts the runs for each bar. The last bar contains the current time, or the end of the filter's period if that is
/// earlier.
async fn bars(
    context: &RequestContext,
    run_query: &RunQuery,
    zone: &TimeZone,
    daily: bool,
    now: Timestamp,
) -> PageResult<Vec<Bar>> {
    let end = run_query.filter.created_before.map_or(now, |before| before.minus(Duration::from_micros(1)).min(now));
    let (count, step): (i64, Span) = if daily { (30, 1.day()) } else { (24, 1.hour()) };
    let last =
        calendar::to_local(end, zone).map(|clock| clock.date().at(if daily { 0 } else { clock.hour() }, 0, 0, 0));
    let period = |before: i64| {
        let from = last?.checked_sub(step * before).ok()?;
        let until = from.checked_add(step).ok()?;
        Some((from, until, calendar::to_timestamp(from, zone)?, calendar::to_timestamp(until, zone)?))
    };
    let mut bars = Vec::new();
    for (from, until, start, end) in (0..count).rev().filter_map(period) {
        // Narrow the filter's own period to that of the bar.
        let mut query = run_query.clone();
        query.filter.states.clear();
        query.filter.created_from = run_query.filter.created_from.max(Some(start));
        query.filter.created_before = Some(run_query.filter.created_before.map_or(end, |before| before.min(end)));
        bars.push(count_bar(context, query, from, until));
    }
    // Limit concurrency, so that one page does not exhaust the connection pool.
    stream::iter(bars).buffered(4).try_collect().await
}

/// Counts the runs that match `query`, as the bar for the period between `from` and `until`.
async fn count_bar(
    context: &RequestContext,
    query: RunQuery,
    from: DateTime,
    until: DateTime,
) -> Result<Bar, PageError> {
    let counts = context.operator.count_listed(query.clone()).await?;
    let has_open = counts.iter().any(|(state, _)| !state.is_terminal());
    let retrying = if has_open { context.operator.count_retrying(query).await? } else { Vec::new() };
    let count_in = |state: ListedState| -> u64 {
        if state == ListedState::Retrying {
            return retrying.iter().map(|(_, count)| count).sum();
        }
        // `counts` includes the retrying runs. For example, a run that retries an undo is counted there as unwinding,
        // and must not appear twice in the bar.
        let all = counts.iter().find(|(other, _)| *other == state).map_or(0, |(_, count)| *count);
        let retrying_in_state = retrying.iter().filter(|(stored, _)| state == ListedState::from(*stored));
        all.saturating_sub(retrying_in_state.map(|(_, count)| count).sum())
    };
    Ok(Bar { from, until, started: counts.iter().map(|(_, count)| count).sum(), failed: FAILED.map(count_in) })
}

/// Returns the URL of the run list for one bar and state.
fn runs_url(context: &RequestContext, bar: &Bar, state: &str) -> String {
    let from = calendar::format(bar.from);
    let until = calendar::format(bar.until);
    let list =
        context.query.with("by", None).with("state", Some(state)).with("from", Some(&from)).with("until", Some(&until));
    context.url(format_args!("/runs{}", list.query_string()))
}

fn chart(bars: &[Bar], daily: bool, summary: &str, bar_label: impl Fn(&Bar) -> String) -> Html {
    let column = |(position, bar): (usize, &Bar)| {
        let part = |(state, count): (ListedState, u64)| {
            (state.name(), count, format!("{}: {count} {state}, of {} started", bar_label(bar), bar.started))
        };
        let tick = bar.from.strftime(if daily { "%-d %b" } else { "%H:%M" }).to_string();
        Column {
            parts: FAILED.into_iter().zip(bar.failed).map(part).collect(),
            tick: if position % 6 == 0 { Some(tick) } else { None },
        }
    };
    let columns = Vec::from_iter(bars.iter().enumerate().map(column));
    stacked_bars(&columns, MAX_BAR_HEIGHT, &format!("{summary} The table below has the numbers."))
}
