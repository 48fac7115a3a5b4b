//! Backoff for polling, so that days of virtual time pass in a few steps.
//!
//! Runs that wait for an `exclusive` key and workers that wait at a limit poll frequently. The simulator spaces those
//! polls out exponentially while nothing changes, and resets the interval after any change.

use saga_model::run::{RunId, Timestamp};
use saga_store::{Append, Due, LeaseAction};
use std::collections::HashMap;
use std::time::Duration;

/// Longer than any rate limit's period. A run that has polled this long without progress is blocked by another run.
pub(crate) const HORIZON: Duration = Duration::from_secs(2 * 86_400);

/// The next poll of a run is delayed by this multiple of the time for which nothing has changed.
const POLL_BACKOFF: u32 = 15;

/// Register reads are not throttled for this long after a change.
const UNTHROTTLED: Duration = Duration::from_millis(50);

/// Skipping polls ends this long before a timer or a rate expires. The engine then has to wake the run in time itself,
/// so a lost wakeup is not hidden. It is longer than a waiting run keeps its lease.
const LEAD: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(crate) struct Pace {
    /// The number of changes so far. Each event and each commit with entries is a change.
    pub(crate) changes: u64,
    changed: Timestamp,
    claimed: Timestamp,
    /// The due time of each released run.
    released: HashMap<RunId, Timestamp>,
    /// When each run last polled without progress. Cleared on every change.
    polled: HashMap<RunId, Timestamp>,
    /// The times at which attempts stop counting against a rate limit.
    rates: Vec<Timestamp>,
}

impl Pace {
    pub(crate) fn new(now: Timestamp) -> Pace {
        Pace {
            changes: 0,
            changed: now,
            claimed: now,
            released: HashMap::new(),
            polled: HashMap::new(),
            rates: Vec::new(),
        }
    }

    pub(crate) fn change(&mut self, now: Timestamp) {
        self.changes += 1;
        self.changed = self.changed.max(now);
        self.polled.clear();
    }

    pub(crate) fn claim(&mut self, now: Timestamp) {
        self.claimed = now;
    }

    /// Keeps the time until `end` from counting as a lack of progress.
    pub(crate) fn add_outage(&mut self, end: Timestamp) {
        self.changed = self.changed.max(end);
    }

    pub(crate) fn add_rate_expiry(&mut self, at: Timestamp) {
        self.rates.push(at);
    }

    /// Whether the append is an empty poll: a worker claimed the due run, found nothing to do, and is releasing it.
    pub(crate) fn is_poll(&self, append: &Append) -> bool {
        append.entries.is_empty() && self.released.get(&append.run).is_some_and(|due| *due <= self.claimed)
    }

    pub(crate) fn appended(&mut self, append: &Append, now: Timestamp) {
        if self.is_poll(append) {
            self.polled.insert(append.run, now);
        } else if !append.entries.is_empty() {
            self.change(now);
        }
        match append.then {
            LeaseAction::Release(Due::At(due)) => {
                self.released.insert(append.run, due);
            }
            LeaseAction::Release(Due::After(delay)) => {
                self.released.insert(append.run, now.plus(delay));
            }
            // A poll can store the reason for its wait before it releases the run. The due time stays, so that the
            // release counts as a poll too.
            LeaseAction::Keep if self.is_poll(append) => {}
            _ => {
                self.released.remove(&append.run);
            }
        }
    }

    pub(crate) fn is_polling(&self, run: RunId) -> bool {
        self.polled.contains_key(&run)
    }

    /// Returns the time since the last change, or since the last expiry of a rate if that is later.
    fn quiet_for(&self, now: Timestamp) -> Duration {
        let past_expiries = self.rates.iter().copied().filter(|at| *at <= now);
        let last_change = past_expiries.fold(self.changed, Timestamp::max);
        now.since(last_change)
    }

    /// Returns the time since the last change or claim.
    pub(crate) fn idle_for(&self, now: Timestamp) -> Duration {
        self.quiet_for(now).min(now.since(self.claimed))
    }

    /// Returns when to claim a run, given its stored due time and its timers, or `None` if it would poll forever.
    pub(crate) fn due(&self, run: RunId, due: Timestamp, timers: impl Iterator<Item = Timestamp>) -> Option<Timestamp> {
        let Some(&polled) = self.polled.get(&run) else { return Some(due) };
        // A message may have made the run due since its last poll. That time must be kept.
        if self.released.get(&run) != Some(&due) {
            return Some(due);
        }
        let quiet = self.quiet_for(polled);
        let next_poll = if quiet < HORIZON { Some(polled.plus(quiet * POLL_BACKOFF)) } else { None };
        let expiries = timers.chain(self.rates.iter().copied()).filter(|at| *at > polled);
        let next = expiries.map(|at| at.minus(LEAD)).chain(next_poll).min();
        next.map(|next| next.max(due))
    }

    /// Returns how long to delay a register read, unless something changes first.
    pub(crate) fn throttle(&self, now: Timestamp) -> Option<Duration> {
        // Each delay is as long as the idle time so far, so the interval between reads doubles.
        let quiet = self.idle_for(now);
        let next_rate = self.rates.iter().filter(|at| **at > now).min().map(|at| at.since(now));
        if quiet > UNTHROTTLED { Some(next_rate.map_or(quiet, |next| next.min(quiet))) } else { None }
    }
}
