//! The runs that started in the last hour, and what has become of them.

use super::chart::{self, Column};
use crate::context::RequestContext;
use crate::error::PageResult;
use maud::{Markup, html};
use saga_core::Timestamp;
use saga_core::decide::State;
use saga_core::store::{RunFilter, RunQuery};
use saga_core::time::minutes;
use saga_operator::text::run_count;

const PERIODS: u32 = 12;
const PERIOD_MINUTES: u32 = 5;

/// The CSS class and the label of each part of a bar, from the bottom.
const PARTS: [(&str, &str); 5] = [
    ("completed", "completed"),
    ("refused", "ended otherwise"),
    ("running", "in progress"),
    ("retrying", "retrying"),
    ("review", "review"),
];

/// The number of runs in each of [`PARTS`], for each period from the oldest.
pub(crate) struct Throughput(Vec<[u64; PARTS.len()]>);

/// `retrying` has the start time of each retrying run.
pub(crate) async fn read(context: &RequestContext, retrying: &[Timestamp], now: Timestamp) -> PageResult<Throughput> {
    let ago = |periods| now.minus(minutes(periods * PERIOD_MINUTES));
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
    Ok(Throughput(periods))
}

impl Throughput {
    pub(crate) fn started(&self) -> u64 {
        self.0.iter().flatten().sum()
    }

    pub(crate) fn completed(&self) -> u64 {
        self.0.iter().map(|[completed, ..]| completed).sum()
    }

    pub(crate) fn chart(&self) -> Markup {
        let column = |(counts, period): (&[u64; PARTS.len()], u32)| {
            let age = format!("{} min ago", period * PERIOD_MINUTES);
            let part = |((class, label), count)| (class, count, format!("From {age}: {count} {label}"));
            let parts = PARTS.into_iter().zip(*counts).map(part).collect();
            let tick = if period.is_multiple_of(3) { Some(age) } else { None };
            Column { parts, tick }
        };
        let columns = Vec::from_iter(self.0.iter().zip((1..=PERIODS).rev()).map(column));
        let summary =
            format!("{} started in the last hour, and {} completed.", run_count(self.started()), self.completed());
        html! {
            @if self.started() == 0 { p.empty { "No run has started in the last hour." } }
            @else { div.drawing {
                p.legend {
                    b { "Runs started per " (PERIOD_MINUTES) " minutes" }
                    @for (class, label) in PARTS { " " span class={ "state " (class) } { (label) } }
                }
                (chart::stacked_bars(&columns, 90, &summary))
            } }
        }
    }
}
