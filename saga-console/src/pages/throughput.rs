//! The runs that started in the last hour, and what has become of them.
//!
//! Every open tab reads this at each refresh, and an exact count reads each of its runs. A busy store therefore gets a
//! chart of a shorter time, whose counts are still exact.

use super::chart::{self, Column};
use crate::context::RequestContext;
use crate::error::PageResult;
use maud::{Markup, html};
use saga_core::Timestamp;
use saga_core::decide::State;
use saga_core::store::{Page, RunFilter, RunQuery};
use saga_core::time::{hours, minutes, seconds};
use saga_operator::text::{duration, run_count};
use std::time::Duration;

/// The most runs that the chart covers.
const MAX_RUNS: u64 = 10_000;

const PERIODS: u32 = 12;

/// The length of a period if the chart covers the whole hour.
const LONGEST_PERIOD: Duration = minutes(5);

const SHORTEST_PERIOD: Duration = seconds(1);

/// The possible lengths of a period, from the longest.
const PERIOD_LENGTHS: [Duration; 4] = [LONGEST_PERIOD, minutes(1), seconds(5), SHORTEST_PERIOD];

/// The CSS class and the label of each part of a bar, from the bottom.
const PARTS: [(&str, &str); 5] = [
    ("completed", "completed"),
    ("refused", "ended otherwise"),
    ("running", "in progress"),
    ("retrying", "retrying"),
    ("review", "review"),
];

/// The recent runs, by the time of their start.
pub(crate) struct Throughput {
    /// The length of each period. `None` if even the shortest chart would have too many runs.
    length: Option<Duration>,
    /// The number of runs in each of [`PARTS`], for each period from the oldest.
    periods: Vec<[u64; PARTS.len()]>,
}

/// `retrying` has the start time of each retrying run.
pub(crate) async fn read(context: &RequestContext, retrying: &[Timestamp], now: Timestamp) -> PageResult<Throughput> {
    let Some(length) = period_length(context, now).await? else {
        return Ok(Throughput { length: None, periods: Vec::new() });
    };
    let ago = |periods: u32| now.minus(length * periods);
    let mut periods = Vec::new();
    for period in (0..PERIODS).rev() {
        let created_from = Some(ago(period + 1));
        // The latest period has no end.
        let created_before = if period > 0 { Some(ago(period)) } else { None };
        let query = RunQuery::from(RunFilter { created_from, created_before, ..RunFilter::default() });
        let [mut completed, mut ended, mut open, mut review] = [0; 4];
        for (state, count) in context.operator.count_runs(query).await? {
            match state {
                State::Completed => completed += count,
                State::Review => review += count,
                state if state.is_terminal() => ended += count,
                _ => open += count,
            }
        }
        let is_in_period =
            |start: &&Timestamp| Some(**start) >= created_from && created_before.is_none_or(|end| **start < end);
        let retrying = (retrying.iter().filter(is_in_period).count() as u64).min(open);
        periods.push([completed, ended, open - retrying, retrying, review]);
    }
    Ok(Throughput { length: Some(length), periods })
}

/// Returns the longest period with which the chart has at most [`MAX_RUNS`] runs.
async fn period_length(context: &RequestContext, now: Timestamp) -> PageResult<Option<Duration>> {
    let last_hour = RunFilter { created_from: Some(now.minus(hours(1))), ..RunFilter::default() };
    // A list starts with the newest run, so the store reads no older run than this one.
    let page = Page { skip: MAX_RUNS, limit: 1 };
    let Some(one_too_many) = context.operator.client().store().list(last_hour, page).await?.pop() else {
        return Ok(Some(LONGEST_PERIOD));
    };
    Ok(PERIOD_LENGTHS.into_iter().find(|length| one_too_many.created < now.minus(*length * PERIODS)))
}

impl Throughput {
    fn covers_the_hour(&self) -> bool {
        self.length == Some(LONGEST_PERIOD)
    }

    fn started(&self) -> u64 {
        self.periods.iter().flatten().sum()
    }

    fn completed(&self) -> u64 {
        self.periods.iter().map(|[completed, ..]| completed).sum()
    }

    /// Returns the number of runs that have started in the last hour, and its caption.
    pub(crate) fn figure(&self) -> (String, String) {
        if self.covers_the_hour() {
            (self.started().to_string(), format!("in the last hour, {} completed", self.completed()))
        } else {
            (format!("{MAX_RUNS}+"), "in the last hour".to_owned())
        }
    }

    pub(crate) fn chart(&self) -> Markup {
        let Some(length) = self.length else {
            let shortest = duration(SHORTEST_PERIOD * PERIODS);
            return html! { p.empty { "More than " (MAX_RUNS) " runs have started in the last " (shortest) "." } };
        };
        let column = |(counts, period): (&[u64; PARTS.len()], u32)| {
            let age = format!("{} ago", duration(length * period));
            let part = |((class, label), count)| (class, count, format!("From {age}: {count} {label}"));
            let parts = PARTS.into_iter().zip(*counts).map(part).collect();
            let tick = if period.is_multiple_of(3) { Some(age) } else { None };
            Column { parts, tick }
        };
        let columns = Vec::from_iter(self.periods.iter().zip((1..=PERIODS).rev()).map(column));
        let covered = if self.covers_the_hour() { "hour".to_owned() } else { duration(length * PERIODS) };
        let summary =
            format!("{} started in the last {covered}, and {} completed.", run_count(self.started()), self.completed());
        html! {
            @if !self.covers_the_hour() {
                p {
                    "More than " (MAX_RUNS) " runs have started in the last hour, "
                    "so the chart covers only the last " (covered) "."
                }
            }
            @if self.started() == 0 { p.empty { "No run has started in the last " (covered) "." } }
            @else { div.drawing {
                p.legend {
                    b { "Runs started per " (duration(length)) }
                    @for (class, label) in PARTS { " " span class={ "state " (class) } { (label) } }
                }
                (chart::stacked_bars(&columns, 90, &summary))
            } }
        }
    }
}
