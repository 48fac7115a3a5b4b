//! The chart of failures over time, and the open reviews grouped by cause.
//!
//! A run counts as failed if it is in review, quarantined or unwinding, or has ended without completing. Runs are
//! grouped by start time, so that each bar corresponds to a filter of the run list.

use super::filter::{self, ALL_STATES};
use crate::context::RequestContext;
use crate::error::{PageError, PageResult};
use crate::fields::Fields;
use crate::query::Query;
use crate::{calendar, components, display, layout};
use axum::response::IntoResponse;
use futures_util::{StreamExt, TryStreamExt, stream};
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{Span, ToSpan};
use maud::{Markup, html};
use saga_core::Timestamp;
use saga_core::decide::State;
use saga_core::journal::Reason;
use saga_core::store::limits::LONGEST_BATCH;
use saga_core::store::{ListedState, Page, ReviewFilter, RunQuery};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

const TITLE: &str = "Failures over time";

/// The states that count as failed, from the bottom of a bar to its top.
const FAILED: [ListedState; 6] = [
    ListedState::Stored(State::Abandoned),
    ListedState::Quarantined,
    ListedState::Stored(State::Review),
    ListedState::Stored(State::Unwinding),
    ListedState::Stored(State::Refused),
    ListedState::Stored(State::Cancelled),
];

/// The height of the tallest bar, in pixels.
const MAX_BAR_HEIGHT: u64 = 160;
const TOP_MARGIN: u64 = 20;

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
    let (query, now) = (&context.query.with("state", None), context.operator.client().now().await?);
    let mut parser = Query::new(query);
    let run_query = filter::runs(&mut parser, now);
    let daily =
        parser.value("by", "hour or day", |by| ["hour", "day"].contains(&by).then(|| by == "day")).unwrap_or_default();
    let run_query = match parser.finish(run_query) {
        Ok(run_query) => run_query,
        Err(invalid) => return Ok(invalid.page(&context, TITLE, &filter::form(&query.with("by", None)))),
    };
    let zone = query.get("zone").and_then(calendar::zone).unwrap_or(TimeZone::UTC);
    let bars = bars(&context, &run_query, &zone, daily, now).await?;
    let (failed, started): (u64, u64) = (bars.iter().map(Bar::sum).sum(), bars.iter().map(|bar| bar.started).sum());
    let summary = format!("{failed} of {started} runs failed or need a person.");
    let by = |by: &str| context.url(format_args!("/failures{}", query.with("by", Some(by)).query_string()));
    let bar_label = |bar: &Bar| bar.from.strftime(if daily { "%Y-%m-%d" } else { "%Y-%m-%d %H:%M" }).to_string();
    let content = html! {
        p.crumbs { a href={ (context.url("/runs")) (query.with("by", None).query_string()) } { "Runs" } }
        div.title { h1 { (TITLE) } p { "By start time, in " (query.get("zone").unwrap_or("UTC")) "." } }
        (components::collapsible_filter(query, &filter::form(query)))
        nav.counts aria-label="Period" {
            a href=(by("hour")) aria-current=[(!daily).then_some("true")] { "24 hours" }
            a href=(by("day")) aria-current=[daily.then_some("true")] { "30 days" }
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
        section #causes { (causes(&context, run_query.filter.saga).await?) }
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
        let created_before = Some(run_query.filter.created_before.map_or(end, |before| before.min(end)));
        let mut query = run_query.clone();
        query.filter.states.clear();
        (query.filter.created_from, query.filter.created_before) =
            (query.filter.created_from.max(Some(start)), created_before);
        bars.push(async move {
            let counts = context.operator.count_listed(query).await?;
            let count_in = |state| counts.iter().find(|(other, _)| *other == state).map_or(0, |(_, count)| *count);
            Ok::<_, PageError>(Bar {
                from,
                until,
                started: counts.iter().map(|(_, count)| count).sum(),
                failed: FAILED.map(count_in),
            })
        });
    }
    // Limit concurrency, so that one page does not exhaust the connection pool.
    stream::iter(bars).buffered(4).try_collect().await
}

/// Returns the URL of the run list for one bar and state.
fn runs_url(context: &RequestContext, bar: &Bar, state: &str) -> String {
    let (from, until) = (calendar::format(bar.from), calendar::format(bar.until));
    let list =
        context.query.with("by", None).with("state", Some(state)).with("from", Some(&from)).with("until", Some(&until));
    context.url(format_args!("/runs{}", list.query_string()))
}

/// Draws the chart. Widths are percentages, so that it fits any window without scaling its text.
fn chart(bars: &[Bar], daily: bool, summary: &str, bar_label: impl Fn(&Bar) -> String) -> Markup {
    let max = bars.iter().map(Bar::sum).max().unwrap_or_default().max(1);
    let percent = |tenths: usize| format!("{:.2}%", tenths as f64 * 10.0 / bars.len() as f64);
    // The minimum height keeps one failure visible next to a thousand.
    let height = |count: u64| (count * MAX_BAR_HEIGHT / max).max(2);
    html! {
        svg.chart width="100%" height=(TOP_MARGIN + MAX_BAR_HEIGHT + 24) role="img" aria-label={ (summary) " The table below has the numbers." } {
            line x1="0" x2="100%" y1=(TOP_MARGIN) y2=(TOP_MARGIN) {}
            text x="0" y=(TOP_MARGIN - 5) { (max) }
            line x1="0" x2="100%" y1=(TOP_MARGIN + MAX_BAR_HEIGHT) y2=(TOP_MARGIN + MAX_BAR_HEIGHT) {}
            @for (position, bar) in bars.iter().enumerate() {
                @let parts = || FAILED.into_iter().zip(bar.failed).filter(|(_, count)| *count > 0);
                @for (index, (state, count)) in parts().enumerate() {
                    @let top: u64 = parts().take(index + 1).map(|(_, count)| height(count)).sum();
                    rect class=(state.name()) x=(percent(position * 10 + 1)) width=(percent(8)) y=((TOP_MARGIN + MAX_BAR_HEIGHT).saturating_sub(top)) height=(height(count)) {
                        title { (bar_label(bar)) ": " (count) " " (state.name()) ", of " (bar.started) " started" }
                    }
                }
                @if position % 6 == 0 {
                    text x=(percent(position * 10 + 1)) y=(TOP_MARGIN + MAX_BAR_HEIGHT + 17) { (bar.from.strftime(if daily { "%-d %b" } else { "%H:%M" })) }
                }
            }
        }
    }
}

/// Renders the open reviews grouped by step and reason. Reviews with one cause can often be settled in one batch.
async fn causes(context: &RequestContext, saga: Option<String>) -> PageResult<Markup> {
    let open = ReviewFilter { saga, ..ReviewFilter::default() };
    let rows = context.operator.client().store().questions(open, Page::first(LONGEST_BATCH)).await?;
    let mut causes = BTreeMap::new();
    for review in rows.iter().map(|row| &row.review).filter(|review| review.reason != Reason::AnswerWanted) {
        causes.entry((&review.saga, &review.step, review.reason.name())).or_insert((0_u32, review)).0 += 1;
    }
    let mut causes: Vec<_> = causes.into_values().collect();
    causes.sort_by_key(|(count, _)| Reverse(*count));
    Ok(html! {
        @if !causes.is_empty() {
            h2 { "Open reviews by cause" @if rows.len() >= LONGEST_BATCH as usize { " " small { "of the oldest " (LONGEST_BATCH) } } }
            p.hint { "Only the saga filter applies to this table." }
            table.lines {
                thead { tr { th { "Cause" } th { "Saga" } th { "Reviews" } th { "Message of the oldest" } } }
                tbody { @for (count, review) in causes { tr data-row {
                    @let list = Fields::default().with("saga", Some(&review.saga)).with("reason", Some(review.reason.name()));
                    td.what { a href={ (context.reviews_url()) (list.query_string()) } { (review.step.as_deref().unwrap_or("the run")) ": " (display::reason(review.reason)) } }
                    td { (review.saga) }
                    td.number data-label="Reviews" { (count) }
                    td.long title=(review.last.message) { (review.last.message) }
                } } }
            }
        }
    })
}
