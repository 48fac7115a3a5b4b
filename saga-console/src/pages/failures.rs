//! Failures over time, and the open reviews by cause. Decides what counts as failed: a run that is in review or
//! undoing, or has ended without completing. A run counts where it started, so that each bar is a list of runs.

use super::filter::{self, EVERY};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::fields::Fields;
use crate::query::Query;
use crate::{calendar, components, display, layout};
use axum::Extension;
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt, TryStreamExt, stream};
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{Span, ToSpan};
use maud::{Markup, html};
use saga_core::Timestamp;
use saga_core::decide::State;
use saga_core::journal::Reason;
use saga_core::store::limits::LONGEST_BATCH;
use saga_core::store::{Page, ReviewFilter, RunFilter};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

const TITLE: &str = "Failures over time";

/// From the bottom of a bar to its top.
const FAILED: [State; 5] = [State::Abandoned, State::Review, State::Unwinding, State::Refused, State::Cancelled];

/// The height of the highest bar, and the room above it.
const HIGH: u64 = 160;
const TOP: u64 = 20;

/// The runs that started in one hour or on one day.
struct Bar {
    from: DateTime,
    until: DateTime,
    started: u64,
    /// In the order of [`FAILED`].
    failed: [u64; 5],
}

impl Bar {
    fn sum(&self) -> u64 {
        self.failed.iter().sum()
    }
}

pub(crate) async fn show(Extension(context): Extension<RequestContext>) -> Result<Response, PageError> {
    // All states are counted.
    let (query, now) = (&context.query.with("state", None), context.operator.client().now().await?);
    let mut read = Query::of(query);
    let wanted = filter::runs(&mut read, now);
    let daily =
        read.value("by", "hour or day", |by| ["hour", "day"].contains(&by).then(|| by == "day")).unwrap_or_default();
    let wanted = match read.done(wanted) {
        Ok(wanted) => wanted,
        Err(misread) => return Ok(misread.page(&context, TITLE, &filter::form(&query.with("by", None)))),
    };
    let zone = query.get("zone").and_then(calendar::zone).unwrap_or(TimeZone::UTC);
    let bars = bars(&context, &wanted, &zone, daily, now).await?;
    let (failed, started): (u64, u64) = (bars.iter().map(Bar::sum).sum(), bars.iter().map(|bar| bar.started).sum());
    let summary = format!("{failed} of {started} runs failed or need a person.");
    let by = |by: &str| context.to(format_args!("/failures{}", query.with("by", Some(by)).link()));
    let when = |bar: &Bar| bar.from.strftime(if daily { "%Y-%m-%d" } else { "%Y-%m-%d %H:%M" }).to_string();
    let content = html! {
        p.crumbs { a href={ (context.to("/runs")) (query.with("by", None).link()) } { "Runs" } }
        div.title { h1 { (TITLE) } p { "By when the runs started, in " (query.get("zone").unwrap_or("UTC")) "." } }
        (components::folded(query, &filter::form(query)))
        nav.counts aria-label="Period" {
            a href=(by("hour")) aria-current=[(!daily).then_some("true")] { "24 hours" }
            a href=(by("day")) aria-current=[daily.then_some("true")] { "30 days" }
        }
        section #chart {
            div.drawing {
                p.legend { b { (summary) } @for state in FAILED { " " (display::state(state)) } }
                (chart(&bars, daily, &summary, when))
            }
            @if failed > 0 { details #numbers {
                summary { "The same as a table, with links to the runs" }
                table.lines {
                    thead { tr { th { "From" } th.sum { "Started" } @for state in FAILED { th.sum { (state.name()) } } } }
                    tbody { @for bar in bars.iter().filter(|bar| bar.sum() > 0) { tr {
                        td.what { (when(bar)) }
                        td.sum data-label="started" { a href=(runs(&context, bar, EVERY)) { (bar.started) } }
                        @for (state, count) in FAILED.into_iter().zip(bar.failed) {
                            td.sum data-label=(state.name()) { @if count > 0 { a href=(runs(&context, bar, state.name())) { (count) } } }
                        }
                    } } }
                }
            } }
        }
        section #causes { (causes(&context, wanted.saga).await?) }
    };
    Ok(layout::page(&context, TITLE, &content).into_response())
}

/// The last bar is that of now, or of the end of the filter's period.
async fn bars(
    context: &RequestContext,
    wanted: &RunFilter,
    zone: &TimeZone,
    daily: bool,
    now: Timestamp,
) -> Result<Vec<Bar>, PageError> {
    let end = wanted.created_before.map_or(now, |before| before.minus(Duration::from_micros(1)).min(now));
    let (count, step): (i64, Span) = if daily { (30, 1.day()) } else { (24, 1.hour()) };
    let last = calendar::clock(end, zone).map(|clock| clock.date().at(if daily { 0 } else { clock.hour() }, 0, 0, 0));
    let period = |before: i64| {
        let from = last?.checked_sub(step * before).ok()?;
        let until = from.checked_add(step).ok()?;
        Some((from, until, calendar::instant(from, zone)?, calendar::instant(until, zone)?))
    };
    let mut bars = Vec::new();
    for (from, until, start, end) in (0..count).rev().filter_map(period) {
        let created_before = Some(wanted.created_before.map_or(end, |before| before.min(end)));
        let filter = RunFilter {
            states: Vec::new(),
            created_from: wanted.created_from.max(Some(start)),
            created_before,
            ..wanted.clone()
        };
        bars.push(async move {
            let counts = context.operator.count(filter).await?;
            let of = |state| counts.iter().find(|(of, _)| *of == state).map_or(0, |(_, count)| *count);
            Ok::<_, PageError>(Bar {
                from,
                until,
                started: counts.iter().map(|(_, count)| count).sum(),
                failed: FAILED.map(of),
            })
        });
    }
    // A few at a time, so that one page does not take all connections of the pool.
    stream::iter(bars).buffered(4).try_collect().await
}

/// The address of the runs of a bar.
fn runs(context: &RequestContext, bar: &Bar, state: &str) -> String {
    let (from, until) = (calendar::text(bar.from), calendar::text(bar.until));
    let list =
        context.query.with("by", None).with("state", Some(state)).with("from", Some(&from)).with("until", Some(&until));
    context.to(format_args!("/runs{}", list.link()))
}

/// Widths are percentages, so that the chart fits any window and its texts keep their size.
fn chart(bars: &[Bar], daily: bool, summary: &str, when: impl Fn(&Bar) -> String) -> Markup {
    let most = bars.iter().map(Bar::sum).max().unwrap_or_default().max(1);
    let across = |tenths: usize| format!("{:.2}%", tenths as f64 * 10.0 / bars.len() as f64);
    // One failure is seen beside a thousand.
    let height = |count: u64| (count * HIGH / most).max(2);
    html! {
        svg.chart width="100%" height=(TOP + HIGH + 24) role="img" aria-label={ (summary) " The table below has the numbers." } {
            line x1="0" x2="100%" y1=(TOP) y2=(TOP) {}
            text x="0" y=(TOP - 5) { (most) }
            line x1="0" x2="100%" y1=(TOP + HIGH) y2=(TOP + HIGH) {}
            @for (place, bar) in bars.iter().enumerate() {
                @let parts = || FAILED.into_iter().zip(bar.failed).filter(|(_, count)| *count > 0);
                @for (index, (state, count)) in parts().enumerate() {
                    @let top: u64 = parts().take(index + 1).map(|(_, count)| height(count)).sum();
                    rect class=(state.name()) x=(across(place * 10 + 1)) width=(across(8)) y=((TOP + HIGH).saturating_sub(top)) height=(height(count)) {
                        title { (when(bar)) ": " (count) " " (state.name()) ", of " (bar.started) " started" }
                    }
                }
                @if place % 6 == 0 {
                    text x=(across(place * 10 + 1)) y=(TOP + HIGH + 17) { (bar.from.strftime(if daily { "%-d %b" } else { "%H:%M" })) }
                }
            }
        }
    }
}

/// The open reviews, by step and reason: many with one cause can be settled in one batch.
async fn causes(context: &RequestContext, saga: Option<String>) -> Result<Markup, PageError> {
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
            table.lines {
                thead { tr { th { "Cause" } th { "Saga" } th { "Reviews" } th { "What the oldest says" } } }
                tbody { @for (count, review) in causes { tr data-row {
                    @let list = Fields::default().with("saga", Some(&review.saga)).with("reason", Some(review.reason.name()));
                    td.what { a href={ (context.to("/questions")) (list.link()) } { (review.step.as_deref().unwrap_or("the run")) ": " (display::reason(review.reason)) } }
                    td { (review.saga) }
                    td.number data-label="Reviews" { (count) }
                    td.long title=(review.last.message) { (review.last.message) }
                } } }
            }
        }
    })
}
