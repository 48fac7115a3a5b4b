//! The SVG timeline of a run, with a row per step and a bar per attempt.
//!
//! Long idle periods are folded to a fixed width, so that seconds of work stay visible next to days of waiting.

use maud::{Markup, html};
use saga_core::Timestamp;
use saga_core::journal::Phase;
use saga_core::operator::{AttemptView, RunPage};
use saga_operator::text::duration;
use std::time::Duration;

const NAME_WIDTH: i32 = 130;
const ACTIVE_WIDTH: i32 = 460;
const FOLD_WIDTH: i32 = 78;
const ROW_HEIGHT: i32 = 24;
const TOP_MARGIN: i32 = 22;

/// Idle time longer than this is folded.
const MAX_IDLE: Duration = Duration::from_secs(2);

/// The maximum number of rows. A longer run shows only its last steps.
const MAX_ROWS: usize = 60;

/// An interval on the time axis, either drawn to scale or folded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Interval {
    from: Timestamp,
    to: Timestamp,
    folded: bool,
    x: i32,
    width: i32,
}

pub(crate) fn draw(page: &RunPage, now: Timestamp) -> Markup {
    let steps = page.steps.get(page.steps.len().saturating_sub(MAX_ROWS)..).unwrap_or_default();
    let end = |attempt: &AttemptView| attempt.ended.unwrap_or(now);
    let work: Vec<(Timestamp, Timestamp)> =
        steps.iter().flat_map(|step| &step.tries).map(|attempt| (attempt.began, end(attempt))).collect();
    if work.is_empty() {
        return html! { p.empty { "There are no attempts yet." } };
    }
    let events: Vec<Timestamp> = page.moments.iter().map(|entry| entry.at).collect();
    let intervals = intervals(&work, &events);
    let width = intervals.last().map_or(NAME_WIDTH, |last| last.x + last.width) + 8;
    let height = TOP_MARGIN + ROW_HEIGHT * i32::try_from(steps.len()).unwrap_or_default() + 4;
    html! {
        div.drawing tabindex="0" role="group" aria-label="Timeline" {
            svg.time width=(width) height=(height) viewBox={ "0 0 " (width) " " (height) }
                role="img" aria-label="Attempts over time; idle time is folded" {
                @for fold in intervals.iter().filter(|interval| interval.folded) {
                    rect.fold x=(fold.x) y="0" width=(fold.width) height=(height) {}
                    text.fold x=(fold.x + fold.width / 2) y="14" { (duration(fold.to.since(fold.from))) }
                }
                @for (row, step) in steps.iter().enumerate() {
                    @let y = TOP_MARGIN + ROW_HEIGHT * i32::try_from(row).unwrap_or_default();
                    line.row x1="0" x2=(width) y1=(y) y2=(y) {}
                    text.name x="2" y=(y + 16) { title { (step.view.step) } (truncate(&step.view.step)) }
                    @for attempt in &step.tries {
                        @let (from, to) = (x_position(&intervals, attempt.began), x_position(&intervals, end(attempt)));
                        rect class={ "bar " (colour(attempt)) } x=(from) y=(y + 5) width=((to - from).max(4)) height=(ROW_HEIGHT - 10) rx="2" {
                            title {
                                (phase_label(attempt.phase)) (attempt.attempt) ": " (attempt.outcome) ", "
                                (duration(end(attempt).since(attempt.began)))
                            }
                        }
                    }
                }
            }
        }
    }
}

fn phase_label(phase: Phase) -> &'static str {
    match phase {
        Phase::Forward => "attempt ",
        Phase::Check => "check ",
        Phase::Undo => "undo ",
    }
}

fn colour(attempt: &AttemptView) -> &'static str {
    match (attempt.phase, &attempt.failure) {
        (_, Some(_)) => "review",
        (Phase::Undo, None) => "cancelled",
        (_, None) if attempt.ended.is_none() => "running",
        (_, None) => "completed",
    }
}

fn truncate(text: &str) -> String {
    if text.chars().count() <= 17 {
        text.to_owned()
    } else {
        format!("{}\u{2026}", text.chars().take(16).collect::<String>())
    }
}

/// Splits the time from the first event to the last into active intervals, drawn to scale, and folded idle ones.
fn intervals(work: &[(Timestamp, Timestamp)], events: &[Timestamp]) -> Vec<Interval> {
    let mut instants: Vec<Timestamp> =
        work.iter().flat_map(|(from, to)| [*from, *to]).chain(events.iter().copied()).collect();
    instants.sort_unstable();
    instants.dedup();
    let mut intervals: Vec<Interval> = Vec::new();
    for pair in instants.windows(2) {
        let (from, to) = (pair[0], pair[1]);
        let folded = to.since(from) > MAX_IDLE && !work.iter().any(|(began, ended)| *began <= from && *ended >= to);
        match intervals.last_mut() {
            Some(last) if last.folded == folded => last.to = to,
            _ => intervals.push(Interval { from, to, folded, x: 0, width: FOLD_WIDTH }),
        }
    }
    let length = |interval: &Interval| i64::try_from(interval.to.since(interval.from).as_micros()).unwrap_or(i64::MAX);
    let total =
        intervals.iter().filter(|interval| !interval.folded).map(length).fold(0_i64, i64::saturating_add).max(1);
    let mut x = NAME_WIDTH;
    for interval in &mut intervals {
        if !interval.folded {
            let scaled = i128::from(length(interval)) * i128::from(ACTIVE_WIDTH) / i128::from(total);
            interval.width = i32::try_from(scaled).unwrap_or(ACTIVE_WIDTH).max(6);
        }
        interval.x = x;
        x += interval.width;
    }
    intervals
}

/// Returns the `x` coordinate of a timestamp.
fn x_position(intervals: &[Interval], at: Timestamp) -> i32 {
    let Some(interval) = intervals.iter().find(|interval| at <= interval.to) else {
        return intervals.last().map_or(NAME_WIDTH, |last| last.x + last.width);
    };
    let length = interval.to.since(interval.from).as_micros().max(1);
    let within = at.since(interval.from).as_micros() * u128::try_from(interval.width).unwrap_or_default() / length;
    interval.x + i32::try_from(within).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_time_is_folded_and_active_time_keeps_its_scale() {
        let second = |number: i64| Timestamp(number * 1_000_000);
        let work = [(second(0), second(1)), (second(1), second(4)), (second(40_000), second(40_004))];
        let intervals = intervals(&work, &[second(0), second(20_000)]);
        assert_eq!(intervals.iter().map(|interval| interval.folded).collect::<Vec<_>>(), [false, true, false]);
        assert_eq!(
            (intervals[0].width, intervals[1].width, intervals[2].width),
            (ACTIVE_WIDTH / 2, FOLD_WIDTH, ACTIVE_WIDTH / 2)
        );
        let at = |number| x_position(&intervals, second(number)) - NAME_WIDTH;
        assert_eq!(
            (at(0), at(1), at(4), at(40_000)),
            (0, ACTIVE_WIDTH / 8, ACTIVE_WIDTH / 2, ACTIVE_WIDTH / 2 + FOLD_WIDTH)
        );
    }
}
