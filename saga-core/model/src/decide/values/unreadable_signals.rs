//! The non-blocking review about a program's signal that the saga cannot deserialize.
//!
//! The signal stays in the inbox, the run continues without it, and a review tells the owner. A broken sender could
//! open thousands of them, so only the first 31 signals of a burst get a review each. A later one gets a review only if
//! it did not arrive while the burst's shared review was open.

use crate::contract::Class;
use crate::exchange::{Code, FailureReport};
use crate::journal::{ReviewKind, Run};
use crate::run::Timestamp;
use std::time::Duration;

/// From this position in a burst on, a review also covers the signals that arrive while it is open.
const FIRST_SHARED_REVIEW: u32 = 32;

/// A burst ends after this time without an unreadable signal.
const QUIET_TIME: Duration = Duration::from_secs(3_600);

/// A burst also ends at this age, so that a steady stream keeps reaching the owner.
const LONGEST_BURST: Duration = Duration::from_secs(86_400);

/// A signal that stays in the inbox, because only other code may be able to read it.
#[derive(Debug, Clone, Copy)]
pub struct UnreadableSignal<'a> {
    /// The name of the signal.
    pub name: &'a str,
    /// Its inbox number.
    pub item: u64,
    /// Its position in its [`Burst`], starting at 1.
    pub position: u32,
    /// Its sender.
    pub by: &'a str,
    /// The time of its arrival.
    pub arrived: Timestamp,
}

impl UnreadableSignal<'_> {
    /// Returns whether the signal shares a review with others.
    pub fn shares_review(self) -> bool {
        self.position >= FIRST_SHARED_REVIEW
    }

    /// Returns whether the burst's shared review covers the signal, given the time until which that review was open.
    pub fn is_covered(self, open_until: Timestamp) -> bool {
        self.shares_review() && self.arrived < open_until
    }

    /// Returns the review that the signal gets unless it is covered.
    pub fn review(self, run: &Run) -> SignalReview {
        let UnreadableSignal { name, item, by, arrived, .. } = self;
        let sender = if by.is_empty() { "a program" } else { by };
        let flood = if self.shares_review() {
            ". The run gets many unreadable signals: this review covers all that arrive until it is closed"
        } else {
            ""
        };
        let message = format!(
            "a signal `{name}` arrived that the saga cannot read, so the run continues without it. It was sent to run \
             {} by {sender} at {arrived}. Either send a valid signal, or deploy code that reads this one and then pause \
             and resume the run. If the run no longer waits, check its outcome{flood}",
            run.first_turn().unwrap_or(run.id),
        );
        let report = Code::UnreadableSignal.report(Class::Unknown, message);
        SignalReview { number: ReviewKind::number_for_unreadable(item), report, since: arrived }
    }
}

/// Counts the unreadable signals of an inbox that arrived close together. It uses only their arrival times, so every
/// worker and turn gets the same positions.
#[derive(Debug, Default)]
pub struct Burst {
    /// The first and the latest arrival.
    arrivals: Option<(Timestamp, Timestamp)>,
    count: u32,
    /// The latest review of this burst that covers later signals.
    pub shared: Option<SignalReview>,
}

/// Identifies the review of a signal in all turns of an endless saga.
#[derive(Debug, Clone)]
pub struct SignalReview {
    /// Its number, which other runs use too.
    pub number: u32,
    /// Its report, which differs from those of other runs.
    pub report: FailureReport,
    /// The arrival of the signal. The review cannot have opened earlier.
    pub since: Timestamp,
}

impl Burst {
    /// Counts the next signal, and returns its position.
    pub fn record(&mut self, arrived: Timestamp) -> u32 {
        if let Some((first, latest)) = self.arrivals
            && arrived.since(latest) < QUIET_TIME
            && arrived.since(first) < LONGEST_BURST
        {
            self.arrivals = Some((first, arrived));
            self.count += 1;
        } else {
            *self = Burst { arrivals: Some((arrived, arrived)), count: 1, shared: None };
        }
        self.count
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn positions(minutes: impl Iterator<Item = u64>) -> Vec<u32> {
        let mut burst = Burst::default();
        minutes.map(|minute| burst.record(Timestamp(0).plus(Duration::from_secs(minute * 60)))).collect()
    }

    #[test]
    fn the_count_restarts_after_a_quiet_hour() {
        assert_eq!(positions((1..=70).chain([130, 131]))[69..], [70, 1, 2]);
    }

    #[test]
    fn the_count_of_a_steady_stream_restarts_after_a_day() {
        assert_eq!(positions(0..=1_441)[1_439..], [1_440, 1, 2]);
    }
}
