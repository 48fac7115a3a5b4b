//! The overview's charts: the runs that have started recently, and how many of them were open at each time.
//!
//! An outage colours the first chart while it lasts, and leaves a peak in the second. Every open tab reads this at each
//! refresh, so it reads only the newest runs: a busy store gets charts of a shorter time.

use super::chart::{self, Column};
use crate::context::RequestContext;
use crate::error::PageResult;
use maud::{Html, html};
use saga_core::decide::State;
use saga_core::store::limits::LONGEST_BATCH;
use saga_core::store::{Page, RunFilter, RunQuery, RunRow};
use saga_core::time::{hours, minutes, seconds};
use saga_core::{RunId, Timestamp};
use saga_operator::started_by;
use saga_operator::text::{counted, duration, run_count};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The most runs that are read, including children.
const MAX_RUNS: usize = 5_000;

const PERIODS: u32 = 120;
const PERIODS_PER_TICK: u32 = 30;

/// The length of a period if the charts cover the whole hour.
const LONGEST_PERIOD: Duration = seconds(30);

/// The other lengths of a period, from the shortest.
const SHORTER_PERIODS: [Duration; 4] = [seconds(1), seconds(2), seconds(4), seconds(10)];

/// The part of a bar that a run belongs to. Later parts are drawn higher, and need more attention.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Completed,
    EndedOtherwise,
    InProgress,
    Retrying,
    Review,
}

/// The CSS class and the label of each [`Part`].
const PARTS: [(&str, &str); 5] = [
    ("completed", "completed"),
    ("refused", "ended otherwise"),
    ("running", "in progress"),
    ("retrying", "retrying"),
    ("review", "review"),
];

/// A run that no other run has started.
struct RecentRun {
    started: Timestamp,
    ended: Option<Timestamp>,
    part: Part,
}

/// The newest runs of the last hour.
pub(crate) struct Throughput {
    /// The runs, newest first.
    runs: Vec<RecentRun>,
    /// The number of children and detached runs.
    children: usize,
    /// The time for which all runs were read. It is shorter than an hour in a busy store.
    covered: Duration,
    now: Timestamp,
}

pub(crate) async fn read(
    context: &RequestContext,
    retrying: &BTreeSet<RunId>,
    now: Timestamp,
) -> PageResult<Throughput> {
    let rows = newest_rows(context, now).await?;
    let covered = match rows.last() {
        Some(oldest) if rows.len() >= MAX_RUNS => now.since(oldest.created),
        _ => hours(1),
    };
    let mut runs = Vec::new();
    // An order only waits while its shipment retries, and must still show the outage. A child is newer than its
    // parent, so it comes first.
    let mut worst_of_children = BTreeMap::new();
    for row in &rows {
        let part = match row.state {
            State::Completed => Part::Completed,
            state if state.is_terminal() => Part::EndedOtherwise,
            State::Review => Part::Review,
            _ if retrying.contains(&row.run) => Part::Retrying,
            _ => worst_of_children.remove(&row.run).unwrap_or(Part::InProgress).max(Part::InProgress),
        };
        if let Some(parent) = started_by(&row.key) {
            let worst = worst_of_children.entry(parent).or_insert(part);
            *worst = part.max(*worst);
        } else {
            let ended = if row.state.is_terminal() { Some(row.updated) } else { None };
            runs.push(RecentRun { started: row.created, ended, part });
        }
    }
    Ok(Throughput { children: rows.len() - runs.len(), runs, covered, now })
}

/// Returns the runs of the last hour, newest first, and at most [`MAX_RUNS`].
async fn newest_rows(context: &RequestContext, now: Timestamp) -> PageResult<Vec<RunRow>> {
    let mut query = RunQuery::from(RunFilter { created_from: Some(now.minus(hours(1))), ..RunFilter::default() });
    let mut rows = Vec::new();
    while rows.len() < MAX_RUNS {
        let page = context.operator.client().store().query_runs(query.clone(), Page::first(LONGEST_BATCH)).await?;
        let is_last_page = page.len() < LONGEST_BATCH as usize;
        query.after = page.last().map(|row| (row.created, row.run));
        rows.extend(page);
        if is_last_page {
            break;
        }
    }
    Ok(rows)
}

/// The periods of a chart.
struct Axis {
    start: Timestamp,
    period: Duration,
}

impl Axis {
    /// Returns the finest axis that reaches back to `oldest`, or else the one for the whole hour.
    fn covering(oldest: Timestamp, now: Timestamp) -> Axis {
        for period in SHORTER_PERIODS {
            let axis = Axis::new(period, now);
            if axis.start <= oldest {
                return axis;
            }
        }
        Axis::new(LONGEST_PERIOD, now)
    }

    /// Periods start at multiples of their length, so that a bar keeps its runs from one refresh to the next.
    fn new(period: Duration, now: Timestamp) -> Axis {
        let into_latest = Duration::from_micros((now.since(Timestamp(0)).as_micros() % period.as_micros()) as u64);
        Axis { start: now.minus(into_latest + period * (PERIODS - 1)), period }
    }

    /// Returns the index of the period that contains a time, or of the nearest one.
    fn index(&self, at: Timestamp) -> usize {
        (at.since(self.start).as_micros() / self.period.as_micros()).min(u128::from(PERIODS - 1)) as usize
    }

    /// Builds the bars from each period's parts, which have a CSS class, a label and a count.
    fn columns(&self, parts_of: impl Fn(usize) -> Vec<(&'static str, &'static str, u64)>) -> Vec<Column> {
        let mut columns = Vec::new();
        for index in 0..PERIODS {
            let age = self.period * (PERIODS - index);
            // `duration` would label both 90 s and 60 s as "1 min".
            let age =
                if age < minutes(2) { format!("{} s ago", age.as_secs()) } else { format!("{} ago", duration(age)) };
            let part = |(class, label, count)| (class, count, format!("{age}: {count} {label}"));
            let parts = parts_of(index as usize).into_iter().map(part).collect();
            let tick = if index.is_multiple_of(PERIODS_PER_TICK) { Some(age) } else { None };
            columns.push(Column { parts, tick });
        }
        columns
    }
}

impl Throughput {
    fn covers_the_hour(&self) -> bool {
        self.covered >= hours(1)
    }

    fn covered_in_words(&self) -> String {
        if self.covers_the_hour() { "hour".to_owned() } else { duration(self.covered.max(seconds(1))) }
    }

    /// Returns the number of runs that have started, and its caption.
    pub(crate) fn figure(&self) -> (String, String) {
        let time = format!("in the last {}", self.covered_in_words());
        let caption =
            if self.children == 0 { time } else { format!("{time}, plus {}", counted(self.children, "child run")) };
        (self.runs.len().to_string(), caption)
    }

    pub(crate) fn charts(&self) -> Html {
        let covered = self.covered_in_words();
        let Some(oldest) = self.runs.last() else {
            let what = if self.children == 0 { "No run has" } else { "Only child runs have" };
            return html! { p.empty { (what) " started in the last " (covered) "." } };
        };
        let axis = Axis::covering(oldest.started, self.now);
        let mut started = [[0; PARTS.len()]; PERIODS as usize];
        // A run counts as open in each period at whose end it was open.
        let mut open = [0; PERIODS as usize];
        for run in &self.runs {
            let first = axis.index(run.started);
            started[first][run.part as usize] += 1;
            let end = run.ended.map_or(open.len(), |ended| axis.index(ended));
            open.iter_mut().take(end).skip(first).for_each(|count| *count += 1);
        }
        let started_columns = axis.columns(|index| {
            PARTS.into_iter().zip(started[index]).map(|((class, label), count)| (class, label, count)).collect()
        });
        let open_columns = axis.columns(|index| vec![("running", "open", open[index])]);
        let completed = self.runs.iter().filter(|run| run.part == Part::Completed).count();
        let summary =
            format!("{} started in the last {covered}, and {completed} completed.", run_count(self.runs.len()));
        let peak = open.into_iter().max().unwrap_or_default();
        let open_summary = format!("Up to {peak} of them were open at a time.");
        html! {
            @if !self.covers_the_hour() {
                p.hint { "The charts have only the newest " (MAX_RUNS) " runs, which cover the last " (covered) "." }
            }
            div.drawing {
                p.legend {
                    b { "Runs started per " (duration(axis.period)) ", by their state now" }
                    @for (class, label) in PARTS { " " span class={ "state " (class) } { (label) } }
                }
                (chart::stacked_bars(&started_columns, 70, &summary))
                p.legend { b { "Of those, open at the time" } " " small { "A peak shows that runs were held up." } }
                (chart::stacked_bars(&open_columns, 70, &open_summary))
            }
        }
    }
}
