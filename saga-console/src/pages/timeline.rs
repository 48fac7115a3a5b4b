//! The timeline of a run. Each row is a line of text and a small SVG, so that text keeps its size on a phone.

use super::time_axis::{Axis, offset};
use crate::context::RequestContext;
use crate::display;
use maud::{Html, html};
use saga_core::Timestamp;
use saga_operator::timeline::{Activity, Period, Row};
use std::collections::BTreeSet;

/// The numbers of first and last rows that are never collapsed.
const FIRST_ROWS: usize = 6;
const LAST_ROWS: usize = 24;

/// The number of open or failed rows that are shown in addition.
const NOTABLE_ROWS: usize = 12;

/// The maximum number of rows in one collapsed group. Earlier ones are omitted.
const MAX_COLLAPSED: usize = 500;

/// The maximum number of periods in one row. Earlier ones are omitted.
const MAX_PERIODS: usize = 100;

pub(crate) fn draw(context: &RequestContext, rows: &[Row], now: Timestamp) -> Html {
    let periods = || rows.iter().flat_map(|row| &row.periods);
    if periods().next().is_none() {
        return html! { p.empty { "Nothing has happened yet." } };
    }
    let axis = Axis::of(periods().flat_map(|period| [period.from, end(period, now)]).collect());
    let ticks = axis.ticks();
    let activities = periods().map(|period| period.activity).collect::<BTreeSet<_>>();
    let folds = || axis.segments.iter().filter(|segment| segment.is_folded);
    let grid = html! {
        @for fold in folds() { rect.fold x=(percent(fold.x)) width=(percent(fold.width)) height="100%" {} }
        @for (x, _) in &ticks { line x1=(percent(*x)) x2=(percent(*x)) y2="100%" {} }
    };
    let draw_rows = |rows: &[Row]| html! { @for row in rows { (draw_row(context, row, &axis, &grid, now)) } };
    html! {
        div.timeline {
            div.axis {
                small { "Since " (display::time(axis.start)) }
                svg aria-hidden="true" {
                    @for fold in folds() {
                        rect.fold x=(percent(fold.x)) width=(percent(fold.width)) y="16" height="18" {}
                        text.fold x=(percent(fold.x + fold.width / 2.0)) y="29" { (offset(fold.length())) }
                    }
                    @for (x, label) in &ticks {
                        line x1=(percent(*x)) x2=(percent(*x)) y1="16" y2="100%" {}
                        text.tick.first[*x < 5.0].last[*x > 92.0] x=(percent(*x)) y="11" { (label) }
                    }
                }
            }
            @for (is_shown, group) in groups(rows) {
                @if is_shown { (draw_rows(group)) } @else {
                    @let omitted = group.len().saturating_sub(MAX_COLLAPSED);
                    details {
                        summary { (group.len()) " more rows" }
                        @if omitted > 0 { p.hint { "The first " (omitted) " of them are only in the journal." } }
                        (draw_rows(&group[omitted..]))
                    }
                }
            }
            p.key {
                @for activity in activities { @let (class, name) = style(activity); span { i class=(class) {} (name) } }
                @if folds().next().is_some() { span { i.fold {} "compressed time" } }
            }
        }
    }
}

fn end(period: &Period, now: Timestamp) -> Timestamp {
    period.to.unwrap_or(now).max(period.from)
}

/// Splits the rows into groups, each with whether it is shown or collapsed.
fn groups(rows: &[Row]) -> Vec<(bool, &[Row])> {
    let has_failed = |row: &Row| row.periods.iter().any(|period| period.activity == Activity::Failure);
    let indices = |test: fn(&Row) -> bool| (0..rows.len()).filter(move |index| test(&rows[*index]));
    let notable: BTreeSet<usize> = indices(Row::is_open).chain(indices(has_failed)).take(NOTABLE_ROWS).collect();
    let is_near_an_end = |index: usize| index < FIRST_ROWS || index + LAST_ROWS >= rows.len();
    let is_shown = |index: usize| is_near_an_end(index) || notable.contains(&index);
    let mut groups = Vec::new();
    let mut first = 0;
    for next in 1..=rows.len() {
        let continues_group = next < rows.len() && is_shown(next) == is_shown(next - 1);
        if continues_group {
            continue;
        }
        // A group of fewer than four rows is not worth collapsing.
        groups.push((is_shown(first) || next - first < 4, &rows[first..next]));
        first = next;
    }
    groups
}

fn draw_row(context: &RequestContext, row: &Row, axis: &Axis, grid: &Html, now: Timestamp) -> Html {
    let length = |period: &Period| end(period, now).since(period.from);
    let describe = |period: &Period| match (length(period), period.text.as_str()) {
        (length, text) if length.is_zero() => text.to_owned(),
        (length, text) => format!("{text}, {}", offset(length)),
    };
    html! {
        div class={ "lane depth-" (row.depth.min(3)) @if row.is_open() { " open" } } {
            div.about {
                @match row.child {
                    Some(child) => a href=(context.run_url(child)) { (row.label) },
                    None => span { (row.label) },
                }
                " " small { @if let Some(last) = row.periods.last() { (describe(last)) } }
            }
            svg aria-hidden="true" {
                (grid)
                @for period in &row.periods[row.periods.len().saturating_sub(MAX_PERIODS)..] {
                    @let from = axis.x(period.from);
                    @let to = axis.x(end(period, now));
                    rect class={ "bar " (style(period.activity).0) } x=(percent(from)) width=(percent((to - from).max(0.3)))
                        y="30%" height="40%" rx="2" { title { (describe(period)) } }
                }
                @if row.is_open() { circle.now cx=(percent(axis.x(now))) cy="50%" r="4" {} }
            }
        }
    }
}

/// Returns the CSS class and the name of an activity.
fn style(activity: Activity) -> (&'static str, &'static str) {
    match activity {
        Activity::Attempt => ("attempt", "attempt"),
        Activity::Failure => ("failed", "failed attempt"),
        Activity::Backoff => ("backoff", "backoff"),
        Activity::Undo => ("undo", "undo"),
        Activity::Wait => ("wait", "wait"),
        Activity::Child => ("child", "child run"),
        Activity::Review => ("in-review", "review"),
        Activity::Pause => ("pause", "pause"),
    }
}

fn percent(value: f64) -> String {
    format!("{value:.2}%")
}
