//! The scale of a timeline. Pure geometry, in percent of its width.
//!
//! A few very long periods without an event are compressed, so that milliseconds of work stay visible next to days of
//! waiting. Everything else shares one linear scale.
//!
//! A compressed period is called a *fold*.

use saga_core::Timestamp;
use saga_operator::text::duration;
use std::time::Duration;

const MAX_FOLDS: usize = 4;

/// A gap is compressed only if it is this many times longer than all uncompressed time.
const FOLD_RATIO: u32 = 4;

const MIN_FOLD: Duration = Duration::from_millis(500);

/// The minimum distance between two labels. It fits a label on a phone.
const MIN_TICK_DISTANCE: f64 = 19.0;

/// The minimum width of the time between two compressed periods.
const MIN_WIDTH: f64 = 2.0;

/// A period of the axis, either linear or compressed.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Segment {
    from: Timestamp,
    to: Timestamp,
    pub(super) is_folded: bool,
    pub(super) x: f64,
    pub(super) width: f64,
}

impl Segment {
    pub(super) fn length(&self) -> Duration {
        self.to.since(self.from)
    }
}

#[derive(Debug)]
pub(super) struct Axis {
    pub(super) start: Timestamp,
    pub(super) segments: Vec<Segment>,
}

impl Axis {
    /// Creates an axis that covers these instants.
    pub(super) fn of(mut instants: Vec<Timestamp>) -> Axis {
        instants.sort_unstable();
        let start = instants.first().copied().unwrap_or(Timestamp(0));
        let end = instants.last().copied().unwrap_or(start);
        // Choose the folds: as many of the longest gaps as possible, provided that the shortest of them is still much
        // longer than `rest`, the time that stays linear.
        let mut gaps: Vec<(Timestamp, Timestamp)> = instants.windows(2).map(|pair| (pair[0], pair[1])).collect();
        let length = |(from, to): &(Timestamp, Timestamp)| to.since(*from);
        gaps.sort_by_key(|gap| std::cmp::Reverse(length(gap)));
        let rest = |count: usize| end.since(start).saturating_sub(gaps[..count].iter().map(length).sum());
        let is_worth_folding = |count: &usize| length(&gaps[count - 1]) >= MIN_FOLD.max(rest(*count) * FOLD_RATIO);
        let count = (1..=gaps.len().min(MAX_FOLDS)).rev().find(is_worth_folding).unwrap_or(0);
        let linear = rest(count).as_secs_f64();
        gaps.truncate(count);
        gaps.sort_unstable();

        // Divide the width. Each fold gets 28%, and all folds together at most 64%, unless no linear time is left.
        let folds = count as f64;
        let folded_width =
            if linear == 0.0 && count > 0 { 100.0 - MIN_WIDTH * (folds + 1.0) } else { (folds * 28.0).min(64.0) };
        let linear_width = 100.0 - folded_width - MIN_WIDTH * (folds + 1.0);
        let mut segments = Vec::new();
        let mut x = 0.0_f64;
        let mut at = start;
        let mut add = |to: Timestamp, is_folded: bool| {
            let share = if linear == 0.0 { 1.0 } else { to.since(at).as_secs_f64() / linear };
            let width = if is_folded { folded_width / folds } else { MIN_WIDTH + linear_width * share };
            segments.push(Segment { from: at, to, is_folded, x, width });
            x += width;
            at = to;
        };
        for (from, to) in gaps {
            add(from, false);
            add(to, true);
        }
        add(end, false);
        Axis { start, segments }
    }

    pub(super) fn x(&self, at: Timestamp) -> f64 {
        let Some(segment) = self.segments.iter().find(|segment| at <= segment.to) else { return 100.0 };
        let length = segment.length().as_secs_f64();
        segment.x + if length == 0.0 { 0.0 } else { segment.width * at.since(segment.from).as_secs_f64() / length }
    }

    /// Returns the position and the label of each tick. A label is the time since the start.
    pub(super) fn ticks(&self) -> Vec<(f64, String)> {
        let mut candidates = Vec::new();
        for segment in self.segments.iter().filter(|segment| !segment.is_folded) {
            candidates.push(segment.from);
            let step = round_up(segment.length().mul_f64((MIN_TICK_DISTANCE / segment.width).min(2.0)));
            let multiples = (1..=5).map(|count| segment.from.plus(step * count));
            // After a fold, the offsets are so large that round steps would all get the same label.
            candidates.extend(multiples.filter(|at| *at <= segment.to && segment.from == self.start));
        }
        candidates.extend(self.segments.last().map(|last| last.to));
        let mut ticks: Vec<(f64, String)> = Vec::new();
        for at in candidates {
            let label = if at == self.start { "0".to_owned() } else { format!("+{}", offset(at.since(self.start))) };
            if ticks.last().is_none_or(|(x, last)| self.x(at) - x >= MIN_TICK_DISTANCE && *last != label) {
                ticks.push((self.x(at), label));
            }
        }
        ticks
    }
}

/// Formats a duration like [`duration`], but keeps the tenths of short ones.
pub(super) fn offset(length: Duration) -> String {
    match length.as_millis() {
        0 if !length.is_zero() => "<1 ms".to_owned(),
        millis @ 1_000..60_000 if millis % 1_000 >= 100 => format!("{}.{} s", millis / 1_000, millis % 1_000 / 100),
        _ => duration(length),
    }
}

/// Returns the shortest round duration that is at least `length`.
fn round_up(length: Duration) -> Duration {
    let milliseconds = [1, 2, 5, 10, 20, 50, 100, 200, 500].map(Duration::from_millis);
    let seconds = [1, 2, 5, 10, 20, 60, 120, 300, 600, 1_800, 3_600, 7_200, 21_600, 43_200].map(Duration::from_secs);
    let days = Duration::from_secs(length.as_secs().div_ceil(86_400) * 86_400);
    milliseconds.into_iter().chain(seconds).find(|round| *round >= length).unwrap_or(days)
}
