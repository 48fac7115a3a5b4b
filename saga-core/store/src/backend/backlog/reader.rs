//! How far the due runs of one definition have been read.
//!
//! The first claim reads all due runs, and later ones read those that have become due since. That misses a run whose
//! commit was slow, and one that changed its stage while it was due. A slow second pass, which repeats, finds those.

use super::queues::{DueRun, Position};
use saga_model::run::{RunId, Timestamp};
use std::time::Duration;
use uuid::Uuid;

/// The second pass pauses this long for each run that it has read, which bounds its cost per second.
const PAUSE_PER_RUN: Duration = Duration::from_millis(1);

/// The second pass does not pause after a scan that found at most this many runs.
const FEW: usize = 64;

/// The first pass follows the runs as they become due. The second rereads all due runs, one page per claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Pass {
    First,
    Second,
}

impl Pass {
    /// Returns the most runs in one scan.
    pub(super) fn page(self) -> u32 {
        match self {
            Pass::First => 10_000,
            Pass::Second => 1_000,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Reader {
    /// The start of the next scan of each pass. `None` stands for the oldest run.
    first: Option<Position>,
    second: Option<Position>,
    /// The time at which the second pass continues.
    second_at: Option<Timestamp>,
    /// The time of the last scan.
    read_at: Option<Timestamp>,
}

impl Reader {
    /// Returns the passes that a claim continues.
    pub(super) fn passes(&mut self, now: Timestamp) -> &'static [Pass] {
        // After the clock was set back, runs become due before the first pass.
        if self.read_at > Some(now) {
            *self = Reader::default();
        }
        if self.second_at.is_some_and(|at| at <= now) { &[Pass::First, Pass::Second] } else { &[Pass::First] }
    }

    pub(super) fn start(&self, pass: Pass) -> Option<Position> {
        if pass == Pass::First { self.first } else { self.second }
    }

    /// Records the result of a scan, and returns whether the claim should read the next page of that pass. The next
    /// claim reads the last `lookback` again.
    pub(super) fn record(&mut self, pass: Pass, runs: &[DueRun], now: Timestamp, lookback: Duration) -> bool {
        let is_full_page = runs.len() >= pass.page() as usize;
        let next_page = if is_full_page { runs.last().map(|run| run.position) } else { None };
        // Schedule the next page of the second pass: after each of its own pages, and after the very first scan.
        if pass == Pass::Second || self.second_at.is_none() {
            let read = u32::try_from(runs.len()).unwrap_or(u32::MAX).min(Pass::Second.page());
            self.second_at = Some(if runs.len() <= FEW { now } else { now.plus(PAUSE_PER_RUN * read) });
        }
        match pass {
            Pass::First => {
                let lookback_start = (now.minus(lookback).max(Timestamp(0)), RunId(Uuid::nil()));
                self.first = Some(next_page.unwrap_or(lookback_start));
            }
            Pass::Second => self.second = next_page,
        }
        self.read_at = Some(now);
        pass == Pass::First && next_page.is_some()
    }
}
